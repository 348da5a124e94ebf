name: Feature request
description: Something that you need and Torchring lacks.
labels: [enhancement]
body:
  - type: textarea
    id: need
    attributes:
      label: What do you want to do?
      description: Describe the task, and how you do it today.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Output of `torchring cluster status`
      description: If you run Torchring already, this shows the version and the size of your cluster.
      render: text
