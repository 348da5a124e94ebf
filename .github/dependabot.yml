version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /build/node]
    schedule:
      interval: weekly
    groups:
      minor:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
  - package-ecosystem: docker
    directories: [/, /docker/proxy]
    schedule:
      interval: monthly
