name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suite:
    strategy:
      fail-fast: false
      matrix:
        suite:
          - quick
          - core
          - modules
          - simulations
          - releases
          - peers
          - stress
          - exclusive
          - cluster
          - storage
          - web
          - features
          - protocols
          - nodes
          - days
          - real-day
          - sick
          - alerting-simulation
          - mutations
          - leader-kills
          - kill
          - replication
          - alerting
          - pushgateway
          - remote
          - scale
          - week
          - fuzz-promql
          - fuzz-histograms
          - fuzz-http
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      options: --init --privileged
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
      - run: .ci/install
      - run: npm test -- ${{ matrix.suite }} --fresh-seeds
  integration:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci
      - run: npm test -- integration
      - run: npm test -- packages
      - run: sudo apt-get update && sudo apt-get install -y debootstrap debian-archive-keyring systemd-container
      - run: sudo env "PATH=$PATH" npm test -- systemd
