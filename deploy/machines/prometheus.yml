# For docker-compose.machine.yml. Keep this directory the same on all machines; each node reloads it when it changes.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

scrape_configs:
  # Any node lists all members, so a new machine needs no change here.
  - job_name: torchring
    http_sd_configs:
      - url: http://127.0.0.1:9090/api/v1/cluster/targets
        refresh_interval: 15s

  # Add your own jobs here. Name targets by their machines: any node may scrape them.
