# Alerts about Torchring itself, for nodes that are scraped as job "torchring". docs/troubleshoot/alerts.md has an entry for each.
# The compose cluster and the Helm chart both load this file.
groups:
  - name: torchring
    rules:
      # Not "up == 0": DNS discovery drops a node that is down.
      - alert: TorchringNodeDown
        expr: max by (job, code, member) (torchring_cluster_problem{code="node_down"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Torchring node {{ $labels.member }} is down.
          description: &remedy >-
            {{ with printf "torchring_problem_info{code=%q}" $labels.code | query }}{{ . | first | label "remedy" }}{{ end }}
          runbook: docs/troubleshoot/nodes.md#a-node-is-down
      - alert: TorchringNodeSlow
        # The evidence is no label of the alert, because a change would page again.
        expr: max by (job, member) (torchring_slow_node_info)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Torchring node {{ $labels.member }} has a slow disk, worker or network.
          description: >-
            {{ with printf "torchring_slow_node_info{member=%q}" $labels.member | query }}{{ . | first | label "evidence" }}.
            {{ . | first | label "remedy" }}{{ end }}
          runbook: docs/troubleshoot/nodes.md#a-node-is-slow
      - alert: TorchringOverloaded
        # The source is no label of the alert, because a change would page again.
        expr: max by (job, code) (torchring_node_problem{code="overloaded"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Torchring is overloaded.
          description: >-
            {{ range query "topk by (work) (1, count by (work, source) (torchring_overload_info))" | sortByLabel "work" }}Of the
            {{ .Labels.work }}, {{ .Labels.source }} takes most. {{ end }}{{ with query "torchring_problem_info{code='overloaded'}" }}{{ . | first | label "remedy" }}{{ end }}
          runbook: docs/operate/overload.md#finding-the-source
      - alert: TorchringCertificateExpiring
        # Once it has expired, TorchringError fires.
        expr: max by (job, instance) (torchring_node_problem{code="certificate_expiring"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A certificate of Torchring node {{ $labels.instance }} expires soon.
          runbook: docs/troubleshoot/nodes.md#a-certificate-expires
      - alert: TorchringNoLeader
        expr: count by (job) (torchring_raft_has_leader == 0 unless on (job, instance) torchring_cluster_problem{code="node_demoted"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Torchring nodes that cannot reach a Raft leader: {{ $value }}."
          runbook: docs/troubleshoot/nodes.md#no-leader
      - alert: TorchringTwoNodes
        expr: max by (job) (torchring_cluster_members{state="alive"}) == 2
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Torchring runs on two nodes, and loses its quorum if either crashes.
          runbook: docs/troubleshoot/nodes.md#only-two-nodes-are-running
      - alert: TorchringReplicasOutOfSync
        # A join or a drain keeps every shard fully replicated, and may take hours. It alerts only if no data moves.
        expr: |
          sum by (job) (torchring_replication_late_replicas) > 0
          unless (
            sum by (job) (torchring_replication_late_replicas) == sum by (job) (torchring_replication_balancing_replicas)
            and sum by (job) (increase(torchring_replication_sync_bytes_total[10m])) > 0
          )
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Shard replicas that are not in sync: {{ $value }}."
          runbook: docs/troubleshoot/nodes.md#replicas-are-out-of-sync
      - alert: TorchringError
        # Codes that have an alert of their own are left out, here and in TorchringWarning.
        expr: |
          max by (job, instance, code) (torchring_node_problem{severity="error", code!~"notifications_failing|bucket_unavailable|node_stalled"})
          or (max by (job, instance, code) (torchring_node_problem{code="node_stalled"}) unless on (job) (torchring_slow_node_info or torchring_cluster_problem{code="cpu_short"}))
          or max by (job, member, code) (torchring_cluster_problem{severity="error", code!~"node_down|no_leader|no_quorum|node_demoted|disk_slow|node_slow|network_slow"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Torchring reports {{ $labels.code }}{{ with or $labels.instance $labels.member }} for node {{ . }}{{ end }}.
          description: *remedy
          runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem
      - alert: TorchringWarning
        expr: |
          max by (job, code) (torchring_node_problem{severity="warning", code!~"reload_failed|rules_failing|bucket_unavailable|split_in_progress|takeover_running|certificate_expiring|overloaded"})
          or max by (job, code) (torchring_cluster_problem{severity="warning", code!="shards_under_replicated"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Torchring reports {{ $labels.code }}.
          description: *remedy
          runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem
      - alert: TorchringReloadFailed
        expr: count by (job) (prometheus_config_last_reload_successful{job="torchring"} == 0)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Torchring nodes that rejected their configuration and cannot restart with it: {{ $value }}."
          runbook: docs/troubleshoot/alerts.md#a-reload-failed
      - alert: TorchringDiskFillingUp
        # The WAL grows for hours before it is compressed, so the trend needs six hours of history.
        expr: |
          torchring_tsdb_disk_free_bytes < 1024 ^ 3
          or (predict_linear(torchring_tsdb_disk_free_bytes[6h], 86400) < 0 and torchring_tsdb_disk_free_bytes offset 6h)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The disk of node {{ $labels.instance }} is almost full, or will be within a day.
          runbook: docs/troubleshoot/disks.md#a-disk-is-filling-up
      - alert: TorchringMemoryHigh
        expr: process_resident_memory_bytes / torchring_memory_limit_bytes > 0.8
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit.
          runbook: docs/troubleshoot/samples.md#memory-is-short
      - alert: TorchringNeedsNodes
        expr: max by (job) (torchring_cluster_nodes_needed) > max by (job) (torchring_cluster_data_nodes)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Torchring needs {{ $value }} nodes for its load. Run "torchring cluster capacity".
          runbook: docs/operate/grow.md#do-i-need-another-node
      - alert: TorchringWorkerCrashed
        expr: sum by (job, instance) (increase(torchring_thread_restarts_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A shard worker of node {{ $labels.instance }} crashed.
          runbook: docs/troubleshoot/nodes.md#a-worker-crashed
      - alert: TorchringCompactionFailing
        expr: increase(prometheus_tsdb_compactions_failed_total{job="torchring"}[3h]) > 0
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} failed to write a block.
          runbook: docs/troubleshoot/disks.md#compaction-fails
      - alert: TorchringBucketUnavailable
        # Not critical: scrapes, notifications and recent queries do not need the bucket.
        expr: count by (job) (max by (job, instance) (torchring_node_problem{code="bucket_unavailable"}))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Torchring nodes that cannot use the bucket: {{ $value }}. Queries of old data are incomplete."
          runbook: docs/troubleshoot/bucket.md#the-bucket-is-unavailable
      - alert: TorchringBucketBacklog
        # The first upload of a long history may take days, but its backlog shrinks.
        expr: torchring_bucket_pending_bytes >= (torchring_bucket_pending_bytes offset 1h > 0)
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: Old blocks on node {{ $labels.instance }} are not moving to the bucket.
          runbook: docs/troubleshoot/bucket.md#blocks-do-not-move
      - alert: TorchringSamplesRefused
        expr: |
          sum by (job) (rate(torchring_remote_write_refused_samples_total[5m])) > 0
          or sum by (job) (rate(torchring_tsdb_limited_samples_total[5m])) > 0
          or sum by (job) (rate(prometheus_tsdb_out_of_order_samples_total{job="torchring"}[5m])) > 0
          or sum by (job) (rate(prometheus_tsdb_too_old_samples_total{job="torchring"}[5m])) > 0
          or sum by (job) (rate(prometheus_tsdb_out_of_bound_samples_total{job="torchring"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Torchring keeps refusing samples.
          runbook: docs/troubleshoot/samples.md#samples-are-refused
      - alert: TorchringRulesFailing
        expr: |
          sum by (job) (rate(prometheus_rule_evaluation_failures_total{job="torchring"}[5m])) > 0
          or sum by (job) (rate(torchring_rule_evaluations_held_total[5m])) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: Rules fail or lack data, so their alerts cannot fire.
          runbook: docs/troubleshoot/alerts.md#rules-fail
      - alert: TorchringNotificationsFailing
        expr: sum by (job, integration) (increase(alertmanager_notifications_failed_total{job="torchring"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: Notifications through {{ $labels.integration }} failed.
          runbook: docs/troubleshoot/alerts.md#notifications-fail
