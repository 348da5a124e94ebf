# The nodes reload this file, the rule files and alertmanager.yml within a few seconds of a change.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - rules/*.yml
  - rules/*.yaml
  # A link to ../rules/watchdog.yml while TORCHRING_HEARTBEAT_URL is set.
  - /cluster/heartbeat/*.yml

scrape_configs:
  # The name "node" resolves to the addresses of all running nodes.
  - job_name: torchring
    # With an access file, this job needs the token of a viewer:
    # authorization: { credentials_file: scrape-token }
    dns_sd_configs:
      - names: [node]
        type: A
        port: 9090
        refresh_interval: 5s

  # The inbox of the demo profile lists the demo's targets in this file while it runs.
  - job_name: demo
    file_sd_configs:
      - files: [/targets/demo.json]

  # Add your own jobs here. A service on the Docker host is at host.docker.internal.
