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

  # The rest is generated from deploy/grafana by `node build/stack_values.mjs`.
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
