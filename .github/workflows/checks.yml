name: Checks
on:
  push:
    branches: [main]
  pull_request:
  # The release workflow requires these checks.
  workflow_call:
permissions:
  contents: read
concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: true
jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        script:
          - run
          - full seeds
          - full days
          - full real-day
          - full models
          - full mutations
          - full simulations
          - full modules
          - full releases
          - full peers
          - full cluster
          - full storage
          - full web
          - full features
          - full stress
          - full exclusive
          - full containers
          - full compose
          - full stack
          - full stack-pair
          - full platforms
    # Not in a container: the image and the chart need the runner's Docker.
    runs-on: ubuntu-latest
    # A job has 20 minutes after installing.
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # For .ci/services.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: sudo git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          repository: prometheus/prometheus
          ref: d15adb9ad7e5d9fbde3a9a8f30200593a5a14d86
          path: .cache/prometheus
          sparse-checkout: |
            config/testdata
            model/rulefmt/testdata
            web/api/v1/testdata
      - uses: actions/checkout@v6
        with:
          repository: prometheus/prometheus
          ref: 62fc2b1837608d83053f563e3159e87fc01ddba9
          path: .cache/promqltest
          sparse-checkout: promql/promqltest/testdata
      - uses: actions/checkout@v6
        with:
          repository: prometheus/alertmanager
          ref: 68fb2d5759b3a92c0bb2a1a13d4ef7ff5b06256d
          path: .cache/alertmanager
          sparse-checkout: |
            api/v2
            config/testdata
      - uses: actions/checkout@v6
        with:
          repository: prometheus-operator/kube-prometheus
          ref: 4d719f1dea8853540b3823ab1fbe6be74a9953b3
          path: .cache/kube-prometheus
          sparse-checkout: manifests
      # The newest chart, which installs the newest operator and Prometheus.
      - if: startsWith(matrix.script, 'full stack')
        run: helm pull kube-prometheus-stack --repo https://prometheus-community.github.io/helm-charts --untar --untardir .cache
      # As root, which can install the real programs and create network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/${{ matrix.script }}
        env:
          TORCHRING_KUBE_UP: ${{ github.workspace }}/.ci/kind
          TORCHRING_STACK_CHART: .cache/kube-prometheus-stack
          TORCHRING_REQUIRE_CONTAINERS: "yes"
          TORCHRING_PROMQLTEST_DIR: .cache/promqltest
          TORCHRING_CONFIG_CASES_DIR: .cache/prometheus:.cache/alertmanager
          TORCHRING_KUBE_PROMETHEUS_DIR: .cache/kube-prometheus/manifests
