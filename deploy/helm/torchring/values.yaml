# Nodes that are removed drain before they stop, for at most drainTimeoutSeconds. See docs/setup/kubernetes.md.
replicas: 3
drainTimeoutSeconds: 7200
replicationFactor: 2
retention: 15d
# The URL for links in notifications. Defaults to that of the Ingress, or else of the Service.
externalUrl: ""
# Gets a request every minute while the monitoring works. See docs/operate/heartbeat.md.
heartbeatUrl: ""

image:
  # Build the repository's Dockerfile and push it to your registry.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Kubernetes does not allow changing these after the install.
storage:
  size: 20Gi
  className: ""

# Moves old blocks to object storage; raise `retention` too. See docs/operate/bucket.md.
bucket:
  # s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, or a directory from extraVolumeMounts that all pods share.
  url: ""
  after: 7d
  # Taken from each pod's volume.
  cacheSize: 2GB
  s3: { endpoint: "", region: "", virtualHosted: false }
  # The storage account.
  azure: { account: "" }
  # A Secret with a service account's key in key.json.
  google: { keySecret: "" }
  # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AZURE_STORAGE_KEY.
  # For workload identity, see docs/operate/object-stores.md.
  existingSecret: ""

# A CronJob backs up the cluster once `url` or `existingClaim` is set. See docs/operate/backup.md.
backup:
  # s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or azblob://CONTAINER/PREFIX. Do not use the one of `bucket`.
  url: ""
  # A PersistentVolumeClaim, instead of `url`.
  existingClaim: ""
  schedule: "30 2 * * *"
  keep: 14
  # A Secret with the bucket's variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  existingSecret: ""
  # For workload identity.
  serviceAccountName: ""
  extraArgs: []
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }

resources:
  requests: { cpu: 250m, memory: 1Gi }
  limits: { memory: 2Gi }

ports: { http: 9090, alertmanager: 9093, cluster: 7946 }
service:
  type: ClusterIP
  annotations: {}
serviceAccount:
  annotations: {}

# Leads to the UI and all APIs, so also set `access`.
ingress:
  enabled: false
  host: ""
  className: ""
  # A Secret with the host's certificate.
  tlsSecret: ""
  annotations: {}

# Limits incoming traffic. Only the nodes may reach the cluster's ports.
networkPolicy:
  enabled: false
  # Admits the pods of the release's namespace to the ports http and alertmanager.
  sameNamespace: true
  # Further clients of those ports, as under `from` in a NetworkPolicy.
  clients: []

# A Secret with data sources for metrics and alerts, which the sidecar of Grafana's chart loads.
grafanaDataSource:
  enabled: false
  name: Torchring
  # Grafana refuses to start with two default data sources.
  isDefault: false
  # Defaults to the release's namespace.
  namespace: ""
  # The sidecar's sidecar.datasources.label and labelValue.
  label: grafana_datasource
  labelValue: "1"

# Each adds the labels by which that program finds a Prometheus to the Service.
lens:
  enabled: false
headlamp:
  enabled: false

# A Secret with the key `secret`, instead of a generated one. Required with `helm template` and Argo CD.
existingClusterSecret: ""
# The Secret that the pods used before, while they restart with a new one. See docs/setup/kubernetes.md.
previousClusterSecret: ""

# prometheus.yml. Its scrape_configs and rule_files are added to those of the chart.
config:
  global:
    scrape_interval: 30s
    evaluation_interval: 30s
reloadInterval: 10s
# The policy file. See docs/operate/policy.md.
policy: {}
# The access file, stored in a Secret. See docs/operate/access.md. Without it, the Service has no authentication.
access: {}

scrape:
  apiServer: true
  kubelet: true
  cadvisor: true
  # Pods and services with the annotation prometheus.io/scrape: "true".
  pods: true
  services: true
  self: true
  # Many distributions give kubelets self-signed certificates. Set to false if the cluster CA signs yours.
  kubeletInsecureSkipVerify: true

defaultRules:
  enabled: true
  # Names of alerts to leave out.
  disabled: []
  downFor: 2m
  workloadFor: 5m
  usageFor: 15m
  usagePercent: 90
# Your own rule groups, as under `groups` in a rule file.
ruleGroups: []

alertmanager:
  # alertmanager.yml, stored in a Secret. Without it, alerts notify nobody.
  config: {}
  # Notification templates by file name, which must end in .tmpl. They are added to `templates` in `config`.
  templateFiles: {}
  # A Secret with the key `alertmanager.yml`, instead of `config`.
  existingSecret: ""
  # Lets tenants and editors with selectors store their own receivers and routes. See docs/use/team-receivers.md.
  teams:
    enabled: false
    # The hosts that their receivers may reach, such as hooks.slack.com, "*.example.com" or 10.1.2.0/24:587.
    allowedHosts: []
    # The routes of alertmanager.yml also get the alerts of teams that have their own.
    continue: true

# Lets editors save dashboards in the cluster. Without `access`, every client may.
dashboardsApi:
  enabled: false

# Lets editors change rule groups through the UI, mimirtool, Alloy or Terraform. Without `access`, every client may.
rulesApi:
  enabled: false

# ServiceMonitor, PodMonitor, Probe and PrometheusRule objects. See docs/collect/operator-resources.md.
operatorResources:
  enabled: false
  # For clusters without the Prometheus Operator's CustomResourceDefinitions.
  installCRDs: false
  # Label selectors, in kubectl's syntax.
  selector: ""
  namespaceSelector: ""
  # Limits the objects, and the permission to read Secrets, to these namespaces.
  namespaces: []
  # Grants `get` on Secrets and ConfigMaps, for objects that refer to them.
  readSecrets: true
  # Any of ScrapeConfig, AlertmanagerConfig and PrometheusServiceLevel.
  extraKinds: []
  # Objects in these namespaces may name the service account's token and CA, as kube-prometheus' do.
  serviceAccountNamespaces: []
  enforcedNamespaceLabel: ""
  unenforcedNamespaces: []
  # Such as {sampleLimit: 10000}.
  enforcedLimits: {}
  # ConfigMaps with dashboards. Grants `list` and `watch` on ConfigMaps unless it is empty.
  dashboardSelector: grafana_dashboard

# The state of pods, workloads and other objects, as the job kube-state-metrics.
kubeState:
  enabled: true
  # HOST:PORT of a kube-state-metrics to scrape, instead of running `torchring exporter kube-state`.
  existingAddress: ""
  extraArgs: []
  resources:
    requests: { cpu: 20m, memory: 100Mi }
    limits: { memory: 400Mi }

nodeExporter:
  enabled: false
  port: 9100
  extraArgs: []
  resources:
    requests: { cpu: 20m, memory: 80Mi }
    limits: { memory: 160Mi }
  tolerations:
    - operator: Exists

# DoNotSchedule enforces the spread, and needs the topology.kubernetes.io/zone label on the nodes.
zoneSpread: ScheduleAnyway
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
podAnnotations: {}
podLabels: {}
nodeSelector: {}
affinity: {}
tolerations: []
priorityClassName: ""
# A new cluster has 32 shards. For more than 16 workers in all, add --cluster.shards=N, or run "torchring cluster split" later.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
