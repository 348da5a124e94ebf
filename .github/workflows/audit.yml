name: Audit
on:
  push:
    branches: [main]
  pull_request:
  # Advisories also appear while nothing changes.
  schedule:
    - cron: "47 2 * * *"
permissions:
  contents: read
jobs:
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci
      - run: npm run audit
