# Run with: torchring test rules deploy/rules/torchring_test.yml
rule_files: [torchring.yml]

tests:
  - name: one alert for a node that two others find down, with the remedy of the status
    input_series:
      - series: torchring_cluster_problem{job="torchring", instance="a", code="node_down", severity="error", member="c"}
        values: _x5 1x5
      - series: torchring_cluster_problem{job="torchring", instance="b", code="node_down", severity="error", member="c"}
        values: _x5 1x5
      - series: torchring_cluster_problem{job="torchring", instance="a", code="node_stopped", severity="warning", member="d"}
        values: 1x10
      - series: torchring_problem_info{job="torchring", instance="a", code="node_down", remedy="Start it."}
        values: _x5 1x5
    alert_rule_test:
      - { eval_time: 6m, alertname: TorchringNodeDown }
      - { eval_time: 9m, alertname: TorchringError }
      - eval_time: 7m
        alertname: TorchringNodeDown
        exp_alerts:
          - exp_labels: { job: torchring, code: node_down, member: c, severity: critical }
            exp_annotations:
              summary: "Torchring node c is down."
              description: "Start it."
              runbook: docs/troubleshoot/nodes.md#a-node-is-down

  - name: one alert for a slow node, with the evidence and the remedy
    input_series:
      - series: torchring_slow_node_info{job="torchring", instance="a", member="c", evidence="Writes take 1.2 s", remedy="Check it."}
        values: 1x5
      - series: torchring_cluster_problem{job="torchring", instance="a", code="disk_slow", severity="error", member="c"}
        values: 1x5
      - series: torchring_cluster_problem{job="torchring", instance="c", code="node_demoted", severity="error"}
        values: 1x5
      - series: torchring_node_problem{job="torchring", instance="c", code="node_stalled", severity="error"}
        values: 1x5
      - series: torchring_raft_has_leader{job="torchring", instance="c"}
        values: 0x5
    alert_rule_test:
      - { eval_time: 4m, alertname: TorchringError }
      - { eval_time: 4m, alertname: TorchringNoLeader }
      - { eval_time: 1m, alertname: TorchringNodeSlow }
      - eval_time: 2m
        alertname: TorchringNodeSlow
        exp_alerts:
          - exp_labels: { job: torchring, member: c, severity: critical }
            exp_annotations:
              summary: "Torchring node c has a slow disk, worker or network."
              description: "Writes take 1.2 s. Check it."
              runbook: docs/troubleshoot/nodes.md#a-node-is-slow

  - name: a certificate that expires soon
    input_series:
      - series: torchring_node_problem{job="torchring", instance="a", code="certificate_expiring", severity="warning"}
        values: 1x20
    alert_rule_test:
      - { eval_time: 20m, alertname: TorchringWarning }
      - { eval_time: 4m, alertname: TorchringCertificateExpiring }
      - eval_time: 5m
        alertname: TorchringCertificateExpiring
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: "A certificate of Torchring node a expires soon."
              runbook: docs/troubleshoot/nodes.md#a-certificate-expires

  - name: a lasting loss of the leader, but not an election
    input_series:
      - series: torchring_raft_has_leader{job="torchring", instance="a"}
        values: 1 0 1 0 0
      - series: torchring_raft_has_leader{job="torchring", instance="b"}
        values: 1x4
    alert_rule_test:
      - { eval_time: 2m, alertname: TorchringNoLeader }
      - eval_time: 4m
        alertname: TorchringNoLeader
        exp_alerts:
          - exp_labels: { job: torchring, severity: critical }
            exp_annotations:
              summary: "Torchring nodes that cannot reach a Raft leader: 1."
              runbook: docs/troubleshoot/nodes.md#no-leader

  - name: two nodes, but not one or three
    input_series:
      - series: torchring_cluster_members{job="torchring", instance="a", state="alive"}
        values: 1x39 3x39 2x39
    alert_rule_test:
      - { eval_time: 39m, alertname: TorchringTwoNodes }
      - { eval_time: 79m, alertname: TorchringTwoNodes }
      - eval_time: 115m
        alertname: TorchringTwoNodes
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Torchring runs on two nodes, and loses its quorum if either crashes."
              runbook: docs/troubleshoot/nodes.md#only-two-nodes-are-running

  - name: replicas that do not catch up
    input_series:
      - series: torchring_replication_late_replicas{job="torchring", instance="a"}
        values: 40x9 0 3x40
      - series: torchring_replication_late_replicas{job="torchring", instance="b"}
        values: 0x10 2x40
    alert_rule_test:
      - { eval_time: 35m, alertname: TorchringReplicasOutOfSync }
      - eval_time: 45m
        alertname: TorchringReplicasOutOfSync
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Shard replicas that are not in sync: 5."
              runbook: docs/troubleshoot/nodes.md#replicas-are-out-of-sync

  - name: a long join alerts only after it has stalled, or when a shard lacks a replica meanwhile
    input_series:
      - series: torchring_replication_late_replicas{job="torchring", instance="a"}
        values: 3x120 4x40 3x80
      - series: torchring_replication_balancing_replicas{job="torchring", instance="a"}
        values: 3x240
      - series: torchring_replication_sync_bytes_total{job="torchring", instance="a", kind="blocks"}
        values: 0+1000x180 180000x60
    alert_rule_test:
      - { eval_time: 120m, alertname: TorchringReplicasOutOfSync }
      - eval_time: 155m
        alertname: TorchringReplicasOutOfSync
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Shard replicas that are not in sync: 4."
              runbook: docs/troubleshoot/nodes.md#replicas-are-out-of-sync
      - { eval_time: 200m, alertname: TorchringReplicasOutOfSync }
      - eval_time: 230m
        alertname: TorchringReplicasOutOfSync
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Shard replicas that are not in sync: 3."
              runbook: docs/troubleshoot/nodes.md#replicas-are-out-of-sync

  - name: an error names its node
    input_series:
      - series: torchring_node_problem{job="torchring", instance="a", code="disk_full", severity="error"}
        values: _x3 1x5
      - series: torchring_node_problem{job="torchring", instance="a", code="clock_offset", severity="warning"}
        values: 1x8
      - series: torchring_cluster_problem{job="torchring", instance="a", code="data_unavailable", severity="error", member="b"}
        values: _x3 1x5
      - series: torchring_problem_info{job="torchring", instance="a", code="disk_full", remedy="Free up space."}
        values: _x3 1x5
    alert_rule_test:
      - { eval_time: 4m, alertname: TorchringError }
      - eval_time: 5m
        alertname: TorchringError
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, code: disk_full, severity: critical }
            exp_annotations:
              summary: "Torchring reports disk_full for node a."
              description: "Free up space."
              runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem
          - exp_labels: { job: torchring, member: b, code: data_unavailable, severity: critical }
            exp_annotations:
              summary: "Torchring reports data_unavailable for node b."
              description: ""
              runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem

  - name: one alert for a warning of several nodes
    input_series:
      - series: torchring_node_problem{job="torchring", instance="a", code="config_mismatch", severity="warning"}
        values: 1x20
      - series: torchring_node_problem{job="torchring", instance="b", code="config_mismatch", severity="warning"}
        values: 1x20
      - series: torchring_cluster_problem{job="torchring", instance="a", code="node_drained", severity="warning", member="c"}
        values: 1x20
    alert_rule_test:
      - { eval_time: 14m, alertname: TorchringWarning }
      - eval_time: 15m
        alertname: TorchringWarning
        exp_alerts:
          - exp_labels: { job: torchring, code: config_mismatch, severity: warning }
            exp_annotations:
              summary: "Torchring reports config_mismatch."
              description: ""
              runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem
          - exp_labels: { job: torchring, code: node_drained, severity: warning }
            exp_annotations:
              summary: "Torchring reports node_drained."
              description: ""
              runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem

  - name: a failed reload of Torchring, but not of a Prometheus
    input_series:
      - series: prometheus_config_last_reload_successful{job="torchring", instance="a"}
        values: 1x4 0x5
      - series: prometheus_config_last_reload_successful{instance="a", job="prometheus"}
        values: 0x10
    alert_rule_test:
      - { eval_time: 6m, alertname: TorchringReloadFailed }
      - eval_time: 7m
        alertname: TorchringReloadFailed
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Torchring nodes that rejected their configuration and cannot restart with it: 1."
              runbook: docs/troubleshoot/alerts.md#a-reload-failed

  - name: a steady trend, once it has lasted six hours
    input_series:
      - series: torchring_tsdb_disk_free_bytes{job="torchring", instance="a"}
        values: 50000000000-50000000x400
      - series: torchring_tsdb_disk_free_bytes{job="torchring", instance="b"}
        values: 50000000000-1000000x400
    alert_rule_test:
      - { eval_time: 5h, alertname: TorchringDiskFillingUp }
      - eval_time: 6h30m
        alertname: TorchringDiskFillingUp
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: "The disk of node a is almost full, or will be within a day."
              runbook: docs/troubleshoot/disks.md#a-disk-is-filling-up

  - name: less than 1 GiB
    input_series:
      - series: torchring_tsdb_disk_free_bytes{job="torchring", instance="a"}
        values: 900000000x20
    alert_rule_test:
      - { eval_time: 10m, alertname: TorchringDiskFillingUp }
      - eval_time: 15m
        alertname: TorchringDiskFillingUp
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: "The disk of node a is almost full, or will be within a day."
              runbook: docs/troubleshoot/disks.md#a-disk-is-filling-up

  - name: memory close to the first refusals
    input_series:
      - series: process_resident_memory_bytes{job="torchring", instance="a"}
        values: 780x19 820x20
      - series: torchring_memory_limit_bytes{job="torchring", instance="a"}
        values: 1000x40
    alert_rule_test:
      - { eval_time: 19m, alertname: TorchringMemoryHigh }
      - eval_time: 35m
        alertname: TorchringMemoryHigh
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: "Node a uses 82% of its memory limit."
              runbook: docs/troubleshoot/samples.md#memory-is-short

  - name: too few nodes for an hour, whatever a node without a verdict says
    input_series:
      - series: torchring_cluster_nodes_needed{job="torchring", instance="a"}
        values: 3x69 4x70
      - series: torchring_cluster_nodes_needed{job="torchring", instance="b"}
        values: NaN+0x140
      # The fourth member is a witness.
      - series: torchring_cluster_members{job="torchring", instance="a", state="alive"}
        values: 4x140
      - series: torchring_cluster_data_nodes{job="torchring", instance="a"}
        values: 3x140
    alert_rule_test:
      - { eval_time: 129m, alertname: TorchringNeedsNodes }
      - eval_time: 130m
        alertname: TorchringNeedsNodes
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: 'Torchring needs 4 nodes for its load. Run "torchring cluster capacity".'
              runbook: docs/operate/grow.md#do-i-need-another-node

  - name: a worker crash, for fifteen minutes
    input_series:
      - series: torchring_thread_restarts_total{job="torchring", instance="a", thread="worker-0"}
        values: 0x4 1x30
    alert_rule_test:
      - { eval_time: 4m, alertname: TorchringWorkerCrashed }
      - { eval_time: 25m, alertname: TorchringWorkerCrashed }
      - eval_time: 5m
        alertname: TorchringWorkerCrashed
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: "A shard worker of node a crashed."
              runbook: docs/troubleshoot/nodes.md#a-worker-crashed

  - name: a failed compaction
    input_series:
      - series: prometheus_tsdb_compactions_failed_total{job="torchring", instance="a"}
        values: 0x4 1x5
    alert_rule_test:
      - { eval_time: 4m, alertname: TorchringCompactionFailing }
      - eval_time: 5m
        alertname: TorchringCompactionFailing
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: "Node a failed to write a block."
              runbook: docs/troubleshoot/disks.md#compaction-fails

  - name: lasting refusals, but not a burst
    input_series:
      - series: prometheus_tsdb_out_of_order_samples_total{job="torchring", instance="a"}
        values: 0 50x30 50+10x30
      - series: torchring_remote_write_refused_samples_total{job="torchring", instance="a", protocol="1"}
        values: 0 50x30 50+10x30
    alert_rule_test:
      - { eval_time: 18m, alertname: TorchringSamplesRefused }
      - eval_time: 55m
        alertname: TorchringSamplesRefused
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Torchring keeps refusing samples."
              runbook: docs/troubleshoot/samples.md#samples-are-refused

  - name: rules that hold their state
    input_series:
      - series: prometheus_rule_evaluation_failures_total{job="torchring", instance="a", rule_group="g"}
        values: 0x40
      - series: torchring_rule_evaluations_held_total{job="torchring", instance="a", rule_group="g"}
        values: 0 3x19 3+4x20
    alert_rule_test:
      - { eval_time: 15m, alertname: TorchringRulesFailing }
      - eval_time: 35m
        alertname: TorchringRulesFailing
        exp_alerts:
          - exp_labels: { job: torchring, severity: critical }
            exp_annotations:
              summary: "Rules fail or lack data, so their alerts cannot fire."
              runbook: docs/troubleshoot/alerts.md#rules-fail

  - name: a failed notification
    input_series:
      - series: alertmanager_notifications_failed_total{job="torchring", instance="a", integration="email", reason="other"}
        values: 0x4 1x5
    alert_rule_test:
      - { eval_time: 4m, alertname: TorchringNotificationsFailing }
      - eval_time: 5m
        alertname: TorchringNotificationsFailing
        exp_alerts:
          - exp_labels: { job: torchring, integration: email, severity: critical }
            exp_annotations:
              summary: "Notifications through email failed."
              runbook: docs/troubleshoot/alerts.md#notifications-fail

  - name: one warning for a lasting outage of the bucket
    input_series:
      - series: torchring_node_problem{job="torchring", instance="a", code="bucket_unavailable", severity="error"}
        values: 1x20
      - series: torchring_node_problem{job="torchring", instance="b", code="bucket_unavailable", severity="warning"}
        values: 1x20
    alert_rule_test:
      - { eval_time: 9m, alertname: TorchringBucketUnavailable }
      - { eval_time: 20m, alertname: TorchringError }
      - { eval_time: 20m, alertname: TorchringWarning }
      - eval_time: 10m
        alertname: TorchringBucketUnavailable
        exp_alerts:
          - exp_labels: { job: torchring, severity: warning }
            exp_annotations:
              summary: "Torchring nodes that cannot use the bucket: 2. Queries of old data are incomplete."
              runbook: docs/troubleshoot/bucket.md#the-bucket-is-unavailable

  - name: a backlog of uploads that stays, but not one that shrinks
    input_series:
      - series: torchring_bucket_pending_bytes{job="torchring", instance="a"}
        values: 1000x420
      - series: torchring_bucket_pending_bytes{job="torchring", instance="b"}
        values: 1000-1x420
      - series: torchring_bucket_pending_bytes{job="torchring", instance="c"}
        values: 0x420
    alert_rule_test:
      - { eval_time: 6h, alertname: TorchringBucketBacklog }
      - eval_time: 7h
        alertname: TorchringBucketBacklog
        exp_alerts:
          - exp_labels: { job: torchring, instance: a, severity: warning }
            exp_annotations:
              summary: Old blocks on node a are not moving to the bucket.
              runbook: docs/troubleshoot/bucket.md#blocks-do-not-move
  - name: an overload names its source and the remedy
    interval: 1m
    input_series:
      - {
          series: 'torchring_node_problem{job="torchring", instance="a", code="overloaded", severity="warning"}',
          values: 1x20,
        }
      - {
          series: 'torchring_overload_info{job="torchring", instance="a", work="writes", source="sender shop"}',
          values: 1x20,
        }
      - {
          series: 'torchring_problem_info{job="torchring", instance="a", code="overloaded", remedy="Add nodes."}',
          values: 1x20,
        }
    alert_rule_test:
      - { eval_time: 20m, alertname: TorchringWarning }
      - { eval_time: 0m, alertname: TorchringOverloaded }
      - eval_time: 2m
        alertname: TorchringOverloaded
        exp_alerts:
          - exp_labels: { job: torchring, code: overloaded, severity: warning }
            exp_annotations:
              summary: Torchring is overloaded.
              description: Of the writes, sender shop takes most. Add nodes.
              runbook: docs/operate/overload.md#finding-the-source
