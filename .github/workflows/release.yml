# Needs the repository variables REGISTRY and IMAGE, and the secrets REGISTRY_USER and REGISTRY_TOKEN.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: azure/setup-helm@v4
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ${{ vars.REGISTRY }}
          username: ${{ secrets.REGISTRY_USER }}
          password: ${{ secrets.REGISTRY_TOKEN }}
      - run: npm ci
      - run: .ci/release "$GITHUB_REF_NAME" "$IMAGE"
        env:
          IMAGE: ${{ vars.REGISTRY }}/${{ vars.IMAGE }}
      - run: gh release create "$GITHUB_REF_NAME" --notes-file .cache/release/notes.md .cache/release/files/*
        env:
          GH_TOKEN: ${{ github.token }}
