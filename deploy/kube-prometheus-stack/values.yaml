# Values for kube-prometheus-stack that make its operator run Torchring in place of Prometheus. Pass them after your own.
# Read docs/switch/kube-prometheus-stack.md first. Nothing here changes the configuration that the running Prometheus reads.
prometheus:
  # Two nodes that are evicted together would take the quorum.
  podDisruptionBudget: { enabled: true, minAvailable: "", maxUnavailable: 1 }
  prometheusSpec:
    # Two more than you run today.
    replicas: 3
    # A pod needs this long only to drain, after `replicas` has been lowered.
    terminationGracePeriodSeconds: 7200
    # Helm replaces lists: if you set `containers` yourself, add your entries here.
    containers:
      - name: prometheus
        # Your registry. Leave `prometheusSpec.image` as it is: the operator generates the configuration for that version.
        image: torchring:0.11.0
        env:
          - { name: TORCHRING_KUBERNETES_POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          - {
              name: TORCHRING_CLUSTER_SECRET,
              valueFrom: { secretKeyRef: { name: torchring-cluster, key: secret } },
            }
          - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          - {
              name: PROMETHEUS,
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['operator.prometheus.io/name']" } },
            }
          - {
              name: SHARD,
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['operator.prometheus.io/shard']" } },
            }
          - { name: TORCHRING_CLUSTER_LISTEN_ADDRESS, value: "[$(POD_IP)]:7946" }
          - { name: TORCHRING_CLUSTER_WORKER_PORTS, value: 7947-7954 }
          # Pod 0, which is replaced last. With a `routePrefix` or TLS, change this URL and the probe's path.
          - { name: TORCHRING_TAKE_OVER, value: "http://$(PROMETHEUS)-source-$(SHARD):9090" }
        # Fails until the history is imported. Meanwhile the Service sends all clients to Prometheus, and its pods are not replaced.
        readinessProbe: { httpGet: { path: /-/in-sync, port: http-web } }
        # Keeps serving until the pod has been removed from the Service.
        lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }

# Helm merges this map with yours. If your `extraManifests` is a list, turn it into a map first, or its objects are deleted.
extraManifests:
  # A Service for pod 0 of each shard, ready or not. `prometheus-operated` drops a Prometheus that replays its WAL.
  torchring-source: |
    {{- $name := include "kube-prometheus-stack.prometheus.crname" . }}
    {{- range $shard := until (int .Values.prometheus.prometheusSpec.shards) }}
    ---
    apiVersion: v1
    kind: Service
    metadata:
      name: {{ $name }}-source-{{ $shard }}
      namespace: {{ include "kube-prometheus-stack.namespace" $ }}
    spec:
      publishNotReadyAddresses: true
      selector:
        statefulset.kubernetes.io/pod-name: prometheus-{{ $name }}{{ if $shard }}-shard-{{ $shard }}{{ end }}-0
      ports: [{name: http, port: 9090}]
    {{- end }}
  # The nodes read their StatefulSet and its pods to find each other, and to drain.
  torchring-role: |
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: {{ include "kube-prometheus-stack.fullname" . }}-torchring
      namespace: {{ include "kube-prometheus-stack.namespace" . }}
    rules:
      - {apiGroups: [apps], resources: [statefulsets], verbs: [list, watch]}
      - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
    ---
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata:
      name: {{ include "kube-prometheus-stack.fullname" . }}-torchring
      namespace: {{ include "kube-prometheus-stack.namespace" . }}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "kube-prometheus-stack.fullname" . }}-torchring}
    subjects:
      - kind: ServiceAccount
        name: {{ include "kube-prometheus-stack.prometheus.serviceAccountName" . }}
        namespace: {{ include "kube-prometheus-stack.namespace" . }}

  # The rest is generated from deploy/rules and deploy/grafana by `node build/stack_values.mjs`.
  torchring-rules: |
    {{- $job := printf "%s-prometheus" (include "kube-prometheus-stack.fullname" .) }}
    {{- $selected := (.Values.prometheus.prometheusSpec.ruleSelector).matchLabels | default (dict "release" .Release.Name) }}
    apiVersion: monitoring.coreos.com/v1
    kind: PrometheusRule
    metadata:
      name: {{ include "kube-prometheus-stack.fullname" . }}-torchring
      namespace: {{ include "kube-prometheus-stack.namespace" . }}
      labels: {{ tpl (toJson $selected) . }}
    spec:
      groups:
        - name: torchring
          rules:
            - alert: TorchringNodeDown
              expr: |-
                (max by (job, code, member) (torchring_cluster_problem{code="node_down"}))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 2m
              labels:
                severity: critical
              annotations:
                summary: Torchring node {{ "{{" }} $labels.member }} is down.
                description: '{{ "{{" }} with printf "torchring_problem_info{code=%q}" $labels.code | query }}{{ "{{" }} . | first | label "remedy" }}{{ "{{" }} end }}'
                runbook: docs/troubleshoot/nodes.md#a-node-is-down
            - alert: TorchringNodeSlow
              expr: |-
                (max by (job, member) (torchring_slow_node_info))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 2m
              labels:
                severity: critical
              annotations:
                summary: Torchring node {{ "{{" }} $labels.member }} has a slow disk, worker or network.
                description: '{{ "{{" }} with printf "torchring_slow_node_info{member=%q}" $labels.member | query }}{{ "{{" }} . | first | label "evidence" }}. {{ "{{" }} . | first | label "remedy" }}{{ "{{" }} end }}'
                runbook: docs/troubleshoot/nodes.md#a-node-is-slow
            - alert: TorchringOverloaded
              expr: |-
                (max by (job, code) (torchring_node_problem{code="overloaded"}))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 1m
              labels:
                severity: warning
              annotations:
                summary: Torchring is overloaded.
                description: "{{ "{{" }} range query \"topk by (work) (1, count by (work, source) (torchring_overload_info))\" | sortByLabel \"work\" }}Of the {{ "{{" }} .Labels.work }}, {{ "{{" }} .Labels.source }} takes most. {{ "{{" }} end }}{{ "{{" }} with query \"torchring_problem_info{code='overloaded'}\" }}{{ "{{" }} . | first | label \"remedy\" }}{{ "{{" }} end }}"
                runbook: docs/operate/overload.md#finding-the-source
            - alert: TorchringCertificateExpiring
              expr: |-
                (max by (job, instance) (torchring_node_problem{code="certificate_expiring"}))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 5m
              labels:
                severity: warning
              annotations:
                summary: A certificate of Torchring node {{ "{{" }} $labels.instance }} expires soon.
                runbook: docs/troubleshoot/nodes.md#a-certificate-expires
            - alert: TorchringNoLeader
              expr: |-
                (count by (job) (torchring_raft_has_leader == 0 unless on (job, instance) torchring_cluster_problem{code="node_demoted"}))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 1m
              labels:
                severity: critical
              annotations:
                summary: "Torchring nodes that cannot reach a Raft leader: {{ "{{" }} $value }}."
                runbook: docs/troubleshoot/nodes.md#no-leader
            - alert: TorchringTwoNodes
              expr: |-
                (max by (job) (torchring_cluster_members{state="alive"}) == 2)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 30m
              labels:
                severity: warning
              annotations:
                summary: Torchring runs on two nodes, and loses its quorum if either crashes.
                runbook: docs/troubleshoot/nodes.md#only-two-nodes-are-running
            - alert: TorchringReplicasOutOfSync
              expr: |-
                (sum by (job) (torchring_replication_late_replicas) > 0
                unless (
                  sum by (job) (torchring_replication_late_replicas) == sum by (job) (torchring_replication_balancing_replicas)
                  and sum by (job) (increase(torchring_replication_sync_bytes_total[10m])) > 0
                ))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 30m
              labels:
                severity: warning
              annotations:
                summary: "Shard replicas that are not in sync: {{ "{{" }} $value }}."
                runbook: docs/troubleshoot/nodes.md#replicas-are-out-of-sync
            - alert: TorchringError
              expr: |-
                (max by (job, instance, code) (torchring_node_problem{severity="error", code!~"notifications_failing|bucket_unavailable|node_stalled"})
                or (max by (job, instance, code) (torchring_node_problem{code="node_stalled"}) unless on (job) (torchring_slow_node_info or torchring_cluster_problem{code="cpu_short"}))
                or max by (job, member, code) (torchring_cluster_problem{severity="error", code!~"node_down|no_leader|no_quorum|node_demoted|disk_slow|node_slow|network_slow"}))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 2m
              labels:
                severity: critical
              annotations:
                summary: Torchring reports {{ "{{" }} $labels.code }}{{ "{{" }} with or $labels.instance $labels.member }} for node {{ "{{" }} . }}{{ "{{" }} end }}.
                description: '{{ "{{" }} with printf "torchring_problem_info{code=%q}" $labels.code | query }}{{ "{{" }} . | first | label "remedy" }}{{ "{{" }} end }}'
                runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem
            - alert: TorchringWarning
              expr: |-
                (max by (job, code) (torchring_node_problem{severity="warning", code!~"reload_failed|rules_failing|bucket_unavailable|split_in_progress|takeover_running|certificate_expiring|overloaded"})
                or max by (job, code) (torchring_cluster_problem{severity="warning", code!="shards_under_replicated"}))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 15m
              labels:
                severity: warning
              annotations:
                summary: Torchring reports {{ "{{" }} $labels.code }}.
                description: '{{ "{{" }} with printf "torchring_problem_info{code=%q}" $labels.code | query }}{{ "{{" }} . | first | label "remedy" }}{{ "{{" }} end }}'
                runbook: docs/troubleshoot/alerts.md#the-status-shows-a-problem
            - alert: TorchringReloadFailed
              expr: |-
                (count by (job) (prometheus_config_last_reload_successful{job="{{ $job }}"} == 0))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 2m
              labels:
                severity: warning
              annotations:
                summary: "Torchring nodes that rejected their configuration and cannot restart with it: {{ "{{" }} $value }}."
                runbook: docs/troubleshoot/alerts.md#a-reload-failed
            - alert: TorchringDiskFillingUp
              expr: |-
                (torchring_tsdb_disk_free_bytes < 1024 ^ 3
                or (predict_linear(torchring_tsdb_disk_free_bytes[6h], 86400) < 0 and torchring_tsdb_disk_free_bytes offset 6h))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 15m
              labels:
                severity: warning
              annotations:
                summary: The disk of node {{ "{{" }} $labels.instance }} is almost full, or will be within a day.
                runbook: docs/troubleshoot/disks.md#a-disk-is-filling-up
            - alert: TorchringMemoryHigh
              expr: |-
                (process_resident_memory_bytes / torchring_memory_limit_bytes > 0.8)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 15m
              labels:
                severity: warning
              annotations:
                summary: Node {{ "{{" }} $labels.instance }} uses {{ "{{" }} $value | humanizePercentage }} of its memory limit.
                runbook: docs/troubleshoot/samples.md#memory-is-short
            - alert: TorchringNeedsNodes
              expr: |-
                (max by (job) (torchring_cluster_nodes_needed) > max by (job) (torchring_cluster_data_nodes))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 1h
              labels:
                severity: warning
              annotations:
                summary: Torchring needs {{ "{{" }} $value }} nodes for its load. Run "torchring cluster capacity".
                runbook: docs/operate/grow.md#do-i-need-another-node
            - alert: TorchringWorkerCrashed
              expr: |-
                (sum by (job, instance) (increase(torchring_thread_restarts_total[15m])) > 0)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              labels:
                severity: warning
              annotations:
                summary: A shard worker of node {{ "{{" }} $labels.instance }} crashed.
                runbook: docs/troubleshoot/nodes.md#a-worker-crashed
            - alert: TorchringCompactionFailing
              expr: |-
                (increase(prometheus_tsdb_compactions_failed_total{job="{{ $job }}"}[3h]) > 0)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              labels:
                severity: warning
              annotations:
                summary: Node {{ "{{" }} $labels.instance }} failed to write a block.
                runbook: docs/troubleshoot/disks.md#compaction-fails
            - alert: TorchringBucketUnavailable
              expr: |-
                (count by (job) (max by (job, instance) (torchring_node_problem{code="bucket_unavailable"})))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 10m
              labels:
                severity: warning
              annotations:
                summary: "Torchring nodes that cannot use the bucket: {{ "{{" }} $value }}. Queries of old data are incomplete."
                runbook: docs/troubleshoot/bucket.md#the-bucket-is-unavailable
            - alert: TorchringBucketBacklog
              expr: |-
                (torchring_bucket_pending_bytes >= (torchring_bucket_pending_bytes offset 1h > 0))
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 6h
              labels:
                severity: warning
              annotations:
                summary: Old blocks on node {{ "{{" }} $labels.instance }} are not moving to the bucket.
                runbook: docs/troubleshoot/bucket.md#blocks-do-not-move
            - alert: TorchringSamplesRefused
              expr: |-
                (sum by (job) (rate(torchring_remote_write_refused_samples_total[5m])) > 0
                or sum by (job) (rate(torchring_tsdb_limited_samples_total[5m])) > 0
                or sum by (job) (rate(prometheus_tsdb_out_of_order_samples_total{job="{{ $job }}"}[5m])) > 0
                or sum by (job) (rate(prometheus_tsdb_too_old_samples_total{job="{{ $job }}"}[5m])) > 0
                or sum by (job) (rate(prometheus_tsdb_out_of_bound_samples_total{job="{{ $job }}"}[5m])) > 0)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 15m
              labels:
                severity: warning
              annotations:
                summary: Torchring keeps refusing samples.
                runbook: docs/troubleshoot/samples.md#samples-are-refused
            - alert: TorchringRulesFailing
              expr: |-
                (sum by (job) (rate(prometheus_rule_evaluation_failures_total{job="{{ $job }}"}[5m])) > 0
                or sum by (job) (rate(torchring_rule_evaluations_held_total[5m])) > 0)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              for: 10m
              labels:
                severity: critical
              annotations:
                summary: Rules fail or lack data, so their alerts cannot fire.
                runbook: docs/troubleshoot/alerts.md#rules-fail
            - alert: TorchringNotificationsFailing
              expr: |-
                (sum by (job, integration) (increase(alertmanager_notifications_failed_total{job="{{ $job }}"}[15m])) > 0)
                unless on () (prometheus_build_info{job="{{ $job }}"} unless on (instance) torchring_build_info)
              labels:
                severity: critical
              annotations:
                summary: Notifications through {{ "{{" }} $labels.integration }} failed.
                runbook: docs/troubleshoot/alerts.md#notifications-fail
  torchring-dashboard: |
    {{- $sidecar := .Values.grafana.sidecar.dashboards }}
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: {{ include "kube-prometheus-stack.fullname" . }}-torchring
      namespace: {{ include "kube-prometheus-stack-grafana.namespace" . }}
      labels:
        {{ tpl $sidecar.label . }}: {{ tpl $sidecar.labelValue . | default 1 | quote }}
    data:
      torchring.json: |
        {"uid":"torchring-cluster","title":"Torchring cluster","description":"Membership, ingestion, queries, alerting and resources of a Torchring cluster.","tags":["torchring"],"schemaVersion":39,"refresh":"30s","time":{"from":"now-1h","to":"now"},"graphTooltip":1,"links":[{"type":"dashboards","title":"Dashboards","tags":["torchring"],"keepTime":true}],"templating":{"list":[{"name":"datasource","label":"Data source","type":"datasource","query":"prometheus"},{"name":"job","label":"Job","type":"query","datasource":{"type":"prometheus","uid":"${datasource}"},"query":"label_values(torchring_build_info, job)","refresh":2,"sort":1},{"name":"instance","label":"Node","type":"query","datasource":{"type":"prometheus","uid":"${datasource}"},"query":"label_values(torchring_build_info{job=\"$job\"}, instance)","refresh":2,"sort":1,"multi":true,"includeAll":true,"allValue":".*","current":{"text":"All","value":"$__all"}}]},"panels":[{"id":1,"type":"stat","title":"Nodes up","gridPos":{"x":0,"y":0,"w":4,"h":4},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"max(torchring_cluster_members{job=\"$job\", state=\"alive\"})","instant":true,"range":false}],"fieldConfig":{"defaults":{"unit":"none","thresholds":{"mode":"absolute","steps":[{"color":"text","value":null}]}},"overrides":[]}},{"id":2,"type":"stat","title":"Nodes down","gridPos":{"x":4,"y":0,"w":4,"h":4},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"max(torchring_cluster_members{job=\"$job\", state=\"dead\"})","instant":true,"range":false}],"fieldConfig":{"defaults":{"unit":"none","thresholds":{"mode":"absolute","steps":[{"color":"green","value":null},{"color":"red","value":1}]}},"overrides":[]}},{"id":3,"type":"stat","title":"Leaders","gridPos":{"x":8,"y":0,"w":4,"h":4},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum(torchring_raft_is_leader{job=\"$job\"})","instant":true,"range":false}],"fieldConfig":{"defaults":{"unit":"none","thresholds":{"mode":"absolute","steps":[{"color":"red","value":null},{"color":"green","value":1},{"color":"red","value":2}]}},"overrides":[]}},{"id":4,"type":"stat","title":"Replicas out of sync","gridPos":{"x":12,"y":0,"w":4,"h":4},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum(torchring_replication_late_replicas{job=\"$job\"})","instant":true,"range":false}],"fieldConfig":{"defaults":{"unit":"none","thresholds":{"mode":"absolute","steps":[{"color":"green","value":null},{"color":"orange","value":1}]}},"overrides":[]}},{"id":5,"type":"stat","title":"Problems","description":"torchring cluster status describes them.","gridPos":{"x":16,"y":0,"w":4,"h":4},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"count(count by (code) (torchring_problem_info{job=\"$job\"})) or vector(0)","instant":true,"range":false}],"fieldConfig":{"defaults":{"unit":"none","thresholds":{"mode":"absolute","steps":[{"color":"green","value":null},{"color":"red","value":1}]}},"overrides":[]}},{"id":6,"type":"stat","title":"Head series","description":"Each series counts once per replica.","gridPos":{"x":20,"y":0,"w":4,"h":4},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum(prometheus_tsdb_head_series{job=\"$job\"})","instant":true,"range":false}],"fieldConfig":{"defaults":{"unit":"short","thresholds":{"mode":"absolute","steps":[{"color":"text","value":null}]}},"overrides":[]}},{"id":7,"type":"row","title":"Cluster","gridPos":{"x":0,"y":4,"w":24,"h":1}},{"id":8,"type":"timeseries","title":"Members","gridPos":{"x":0,"y":5,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"max by (state) (torchring_cluster_members{job=\"$job\"})","legendFormat":"{{ "{{" }}state}}"}],"fieldConfig":{"defaults":{"unit":"none","min":0},"overrides":[]}},{"id":9,"type":"timeseries","title":"Owned shards","gridPos":{"x":8,"y":5,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"torchring_shards_owned{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"none","min":0,"custom":{"fillOpacity":30,"stacking":{"mode":"normal"}}},"overrides":[]}},{"id":10,"type":"timeseries","title":"Shard transfers","gridPos":{"x":16,"y":5,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"rate(torchring_moves_bytes_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"Bps","min":0},"overrides":[]}},{"id":11,"type":"row","title":"Ingestion","gridPos":{"x":0,"y":13,"w":24,"h":1}},{"id":12,"type":"timeseries","title":"Scraped samples","gridPos":{"x":0,"y":14,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"rate(torchring_scrape_samples_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"cps","min":0,"custom":{"fillOpacity":30,"stacking":{"mode":"normal"}}},"overrides":[]}},{"id":13,"type":"timeseries","title":"Scrapes","gridPos":{"x":8,"y":14,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum by (result) (rate(torchring_scrapes_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"{{ "{{" }}result}}"}],"fieldConfig":{"defaults":{"unit":"cps","min":0},"overrides":[]}},{"id":14,"type":"timeseries","title":"Head series","gridPos":{"x":16,"y":14,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"prometheus_tsdb_head_series{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"short","min":0},"overrides":[]}},{"id":15,"type":"timeseries","title":"Remote write and OTLP samples","gridPos":{"x":0,"y":22,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum(rate(torchring_remote_write_samples_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])) or vector(0)","legendFormat":"accepted"},{"refId":"B","expr":"sum(rate(torchring_remote_write_refused_samples_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])) or vector(0)","legendFormat":"refused"}],"fieldConfig":{"defaults":{"unit":"cps","min":0},"overrides":[]}},{"id":16,"type":"timeseries","title":"WAL commit time, 99th percentile","gridPos":{"x":8,"y":22,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"histogram_quantile(0.99, sum by (instance, le) (rate(torchring_tsdb_log_commit_seconds_bucket{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])))","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"s","min":0},"overrides":[]}},{"id":17,"type":"timeseries","title":"Replication queue","gridPos":{"x":16,"y":22,"w":8,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"torchring_replication_waiting_bytes{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"bytes","min":0},"overrides":[]}},{"id":18,"type":"row","title":"Queries and alerting","gridPos":{"x":0,"y":30,"w":24,"h":1}},{"id":19,"type":"timeseries","title":"HTTP requests","gridPos":{"x":0,"y":31,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum by (code) (rate(prometheus_http_requests_total{job=\"$job\", instance=~\"$instance\", handler=~\"/api/.*\"}[$__rate_interval]))","legendFormat":"{{ "{{" }}code}}"}],"fieldConfig":{"defaults":{"unit":"reqps","min":0},"overrides":[]}},{"id":20,"type":"timeseries","title":"Query time, 99th percentile","gridPos":{"x":6,"y":31,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"histogram_quantile(0.99, sum by (handler, le) (rate(prometheus_http_request_duration_seconds_bucket{job=\"$job\", instance=~\"$instance\", handler=~\"/api/v1/query(_range)?\"}[$__rate_interval])))","legendFormat":"{{ "{{" }}handler}}"}],"fieldConfig":{"defaults":{"unit":"s","min":0},"overrides":[]}},{"id":21,"type":"timeseries","title":"Rule evaluations","gridPos":{"x":12,"y":31,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum(rate(prometheus_rule_evaluations_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"total"},{"refId":"B","expr":"sum(rate(prometheus_rule_evaluation_failures_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval]))","legendFormat":"failed"},{"refId":"C","expr":"sum(rate(torchring_rule_evaluations_held_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])) or vector(0)","legendFormat":"held for missing data"}],"fieldConfig":{"defaults":{"unit":"cps","min":0},"overrides":[]}},{"id":22,"type":"timeseries","title":"Notifications","gridPos":{"x":18,"y":31,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"sum(rate(alertmanager_notifications_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])) or vector(0)","legendFormat":"attempted"},{"refId":"B","expr":"sum(rate(alertmanager_notifications_failed_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])) or vector(0)","legendFormat":"failed"}],"fieldConfig":{"defaults":{"unit":"cps","min":0},"overrides":[]}},{"id":23,"type":"row","title":"Resources","gridPos":{"x":0,"y":39,"w":24,"h":1}},{"id":24,"type":"timeseries","title":"CPU cores","gridPos":{"x":0,"y":40,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"rate(process_cpu_seconds_total{job=\"$job\", instance=~\"$instance\"}[$__rate_interval])","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"short","min":0},"overrides":[]}},{"id":25,"type":"timeseries","title":"Resident memory","gridPos":{"x":6,"y":40,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"process_resident_memory_bytes{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"bytes","min":0},"overrides":[]}},{"id":26,"type":"timeseries","title":"Stored data","gridPos":{"x":12,"y":40,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"prometheus_tsdb_storage_blocks_bytes{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}} blocks"},{"refId":"B","expr":"torchring_tsdb_log_bytes{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}} WAL, uncompressed"}],"fieldConfig":{"defaults":{"unit":"bytes","min":0},"overrides":[]}},{"id":27,"type":"timeseries","title":"Free disk space","gridPos":{"x":18,"y":40,"w":6,"h":8},"datasource":{"type":"prometheus","uid":"${datasource}"},"targets":[{"refId":"A","expr":"torchring_tsdb_disk_free_bytes{job=\"$job\", instance=~\"$instance\"}","legendFormat":"{{ "{{" }}instance}}"}],"fieldConfig":{"defaults":{"unit":"bytes","min":0},"overrides":[]}}]}
