# DOWN_FOR, USAGE_FOR and USAGE_PERCENT are replaced with the values under defaultRules.
rules:
  - alert: KubernetesNodeDown
    expr: max by (node) (up{job="kubelet"}) == 0
    for: DOWN_FOR
    labels: { severity: critical }
    annotations:
      summary: The kubelet on {{ $labels.node }} cannot be scraped.
  - alert: TargetDown
    expr: up{job!="kubelet"} == 0
    for: DOWN_FOR
    labels: { severity: warning }
    annotations:
      summary: Target {{ $labels.instance }} of job {{ $labels.job }} cannot be scraped.
  - alert: NodeHighCPU
    expr: >-
      100 * sum by (node) (rate(container_cpu_usage_seconds_total{id="/"}[5m]))
      / max by (node) (machine_cpu_cores) > USAGE_PERCENT
    for: USAGE_FOR
    labels: { severity: warning }
    annotations:
      summary: Node {{ $labels.node }} uses {{ printf "%.0f" $value }}% of its CPU.
  - alert: NodeHighMemory
    expr: >-
      100 * max by (node) (container_memory_working_set_bytes{id="/"})
      / max by (node) (machine_memory_bytes) > USAGE_PERCENT
    for: USAGE_FOR
    labels: { severity: warning }
    annotations:
      summary: Node {{ $labels.node }} uses {{ printf "%.0f" $value }}% of its memory.
  - alert: ContainerHighMemory
    expr: >-
      100 * max by (namespace, pod, container) (container_memory_working_set_bytes{container!=""})
      / max by (namespace, pod, container) (container_spec_memory_limit_bytes > 0) > USAGE_PERCENT
    for: USAGE_FOR
    labels: { severity: warning }
    annotations:
      summary: Container {{ $labels.container }} of {{ $labels.namespace }}/{{ $labels.pod }} is near its memory limit.
  - alert: PersistentVolumeAlmostFull
    expr: 100 * kubelet_volume_stats_used_bytes / kubelet_volume_stats_capacity_bytes > USAGE_PERCENT
    for: USAGE_FOR
    labels: { severity: warning }
    annotations:
      summary: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is {{ printf "%.0f" $value }}% full.
