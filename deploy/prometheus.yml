# An example configuration, in which a node scrapes itself. The format is that of Prometheus.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  # Alerts for machines that run a node exporter.
  # - deploy/rules/hosts.yml

scrape_configs:
  - job_name: torchring
    static_configs:
      # In a cluster, list every node by its host name.
      - targets: [localhost:9090]
