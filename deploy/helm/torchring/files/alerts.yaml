# DOWN_FOR, WORKLOAD_FOR, USAGE_FOR and USAGE_PERCENT are replaced with the values under defaultRules.
rules:
  - alert: KubernetesNodeDown
    expr: max by (node) (up{job="kubelet"}) == 0
    for: DOWN_FOR
    labels: { severity: critical }
    annotations:
      summary: The kubelet on {{ $labels.node }} cannot be scraped.
  - alert: TargetDown
    expr: up{job!~"kubelet|kube-state-metrics"} == 0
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
    expr: 100 * kubelet_volume_stats_used_bytes / (kubelet_volume_stats_used_bytes + kubelet_volume_stats_available_bytes) > USAGE_PERCENT
    for: USAGE_FOR
    labels: { severity: warning }
    annotations:
      summary: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is {{ printf "%.0f" $value }}% full.
  - alert: KubeStateMetricsDown
    expr: absent(kube_node_info) or max(torchring_kube_state_stale) == 1
    for: DOWN_FOR
    labels: { severity: critical }
    annotations:
      summary: The state of Kubernetes objects is missing or out of date, so alerts about pods cannot fire.
  - alert: KubernetesNodeNotReady
    expr: >-
      max by (node) (kube_node_status_condition{condition="Ready", status="true"}) == 0
      unless on (node) max by (node) (up{job="kubelet"}) == 0
    for: DOWN_FOR
    labels: { severity: critical }
    annotations:
      summary: Node {{ $labels.node }} is not ready.
  - alert: PodCrashLooping
    # Not the reason CrashLoopBackOff: a kubelet can report such a container as terminated for most of its wait.
    expr: >-
      max by (namespace, pod, container) (
        changes(kube_pod_container_status_restarts_total[15m]) >= 2
        and min_over_time(kube_pod_container_status_ready[3m]) == 0
        or changes(kube_pod_init_container_status_restarts_total[15m]) >= 2
        and min_over_time(kube_pod_init_container_status_ready[3m]) == 0)
      and on (namespace, pod) kube_pod_info
      unless on (namespace, pod, container)
        max_over_time(kube_pod_container_status_last_terminated_reason{reason="OOMKilled"}[10m])
    for: WORKLOAD_FOR
    labels: { severity: warning }
    annotations:
      summary: Container {{ $labels.container }} of {{ $labels.namespace }}/{{ $labels.pod }} keeps crashing.
  - alert: ContainerOOMKilled
    expr: >-
      max by (namespace, pod, container) (
        max_over_time(kube_pod_container_status_last_terminated_reason{reason="OOMKilled"}[10m]))
      and on (namespace, pod, container) time() - kube_pod_container_status_last_terminated_timestamp < 600
    labels: { severity: warning }
    annotations:
      summary: Container {{ $labels.container }} of {{ $labels.namespace }}/{{ $labels.pod }} ran out of memory.
  - alert: PodUnschedulable
    expr: max by (namespace, pod) (kube_pod_status_unschedulable)
    for: WORKLOAD_FOR
    labels: { severity: warning }
    annotations:
      summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} cannot be scheduled.
  - alert: PodNotReady
    # Leaves out the causes that have an alert of their own.
    expr: >-
      max by (namespace, pod) (kube_pod_status_ready{condition="true"}) == 0
      unless on (namespace, pod) (
        kube_pod_status_phase{phase=~"Succeeded|Failed"} == 1
        or kube_pod_deletion_timestamp
        or changes(kube_pod_container_status_restarts_total[15m]) >= 2
        or changes(kube_pod_init_container_status_restarts_total[15m]) >= 2
        or (kube_pod_info and on (node) kube_node_status_condition{condition="Ready", status="true"} == 0))
    for: WORKLOAD_FOR
    labels: { severity: warning }
    annotations:
      summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} is not ready.
  - alert: RolloutStuck
    expr: >-
      max by (namespace, deployment) (kube_deployment_status_condition{condition="Progressing", status="false"}) == 1
      or max by (namespace, statefulset) (
        kube_statefulset_status_replicas_updated < kube_statefulset_replicas
        and changes(kube_statefulset_status_replicas_updated[10m]) == 0)
      or max by (namespace, daemonset) (
        kube_daemonset_status_updated_number_scheduled < kube_daemonset_status_desired_number_scheduled
        and changes(kube_daemonset_status_updated_number_scheduled[10m]) == 0)
    for: WORKLOAD_FOR
    labels: { severity: warning }
    annotations:
      summary: >-
        The rollout of {{ $labels.namespace }}/{{ or $labels.deployment $labels.statefulset $labels.daemonset }} is stuck.
  - alert: JobFailed
    expr: max by (namespace, job_name) (kube_job_failed{condition="true"}) == 1
    labels: { severity: warning }
    annotations:
      summary: Job {{ $labels.namespace }}/{{ $labels.job_name }} failed.
