# Needs the repository variables REGISTRY and IMAGE, and the secrets REGISTRY_USER and REGISTRY_TOKEN.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  checks:
    uses: ./.github/workflows/checks.yml
  packages:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci
      # Builds the archive and the .deb, and tries them in containers.
      - run: npm test -- packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.runner }}
          path: dist/packages/torchring*
          if-no-files-found: error
  release:
    needs: [checks, packages]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: azure/setup-helm@v5
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ${{ vars.REGISTRY }}
          username: ${{ secrets.REGISTRY_USER }}
          password: ${{ secrets.REGISTRY_TOKEN }}
      - run: npm ci
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: dist/packages
          merge-multiple: true
      - run: .ci/release "$GITHUB_REF_NAME" "$IMAGE"
        env:
          IMAGE: ${{ vars.REGISTRY }}/${{ vars.IMAGE }}
      - run: gh release create "$GITHUB_REF_NAME" --notes-file .cache/release/notes.md .cache/release/files/*
        env:
          GH_TOKEN: ${{ github.token }}
