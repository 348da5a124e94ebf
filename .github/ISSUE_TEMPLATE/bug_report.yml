name: Bug report
description: Torchring loses data, pages wrongly, fails, or differs from Prometheus.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Report a vulnerability privately, as SECURITY.md describes. Remove secrets from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Give the steps that reproduce it. If Prometheus or Alertmanager behaves differently, name its version.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Output of `torchring cluster status`
      description: It shows the version and the problems of each node. If no node starts, paste the output of `torchring --version`.
      render: text
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Setup
      description: How you installed Torchring, the flags of a node, and the relevant part of the configuration.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      render: text
