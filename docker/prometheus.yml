# The image's default configuration. Mount your own over it, or list further targets in /etc/torchring/targets.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

scrape_configs:
  - job_name: torchring
    static_configs:
      - targets: [localhost:9090]
    file_sd_configs:
      - files: [/etc/torchring/targets/*.json]
        refresh_interval: 30s
