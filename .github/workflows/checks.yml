name: Checks
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: true
jobs:
  checks:
    runs-on: ubuntu-latest
    # As root in Debian, where the script can install the browser and the real programs.
    container:
      image: node:24-bookworm
      options: --init --privileged
    timeout-minutes: 70
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          repository: prometheus/prometheus
          ref: d15adb9ad7e5d9fbde3a9a8f30200593a5a14d86
          path: .cache/prometheus
          sparse-checkout: |
            config/testdata
            model/rulefmt/testdata
            promql/promqltest/testdata
      - uses: actions/checkout@v4
        with:
          repository: prometheus/alertmanager
          ref: 68fb2d5759b3a92c0bb2a1a13d4ef7ff5b06256d
          path: .cache/alertmanager
          sparse-checkout: config/testdata
      - run: .ci/run
        env:
          TORCHRING_PROMQLTEST_DIR: .cache/prometheus
          TORCHRING_CONFIG_CASES_DIR: .cache/prometheus:.cache/alertmanager
