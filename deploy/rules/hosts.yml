# Alerts about machines, from node_exporter or "torchring exporter node".
groups:
  - name: hosts
    rules:
      - alert: HostDown
        expr: up{job="node"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The node exporter at {{ $labels.instance }} cannot be scraped."
      # A ratio of two rates, which is also right while the window is not yet full of samples.
      - alert: HostHighCpu
        expr: >-
          sum by (instance) (rate(node_cpu_seconds_total{mode!~"idle|iowait"}[5m]))
          / sum by (instance) (rate(node_cpu_seconds_total[5m])) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its CPU."
      - alert: HostLowMemory
        expr: node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes < 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its memory available."
      - alert: HostFileSystemAlmostFull
        expr: >-
          node_filesystem_avail_bytes{fstype!~"tmpfs|ramfs|squashfs"}
          / (node_filesystem_size_bytes - node_filesystem_free_bytes + node_filesystem_avail_bytes) < 0.1
          and node_filesystem_readonly == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} of its space left."
