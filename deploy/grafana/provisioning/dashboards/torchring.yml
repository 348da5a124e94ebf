apiVersion: 1
providers:
  - name: Torchring
    type: file
    folder: Torchring
    options:
      path: /etc/torchring/dashboards
