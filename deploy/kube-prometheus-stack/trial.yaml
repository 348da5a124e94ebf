# A merge patch that turns a copy of your Prometheus object into a trial: Torchring beside Prometheus, sending nothing.
# docs/switch/kube-prometheus-stack.md has the commands.
metadata:
  { name: trial, labels: null, annotations: null, ownerReferences: null, resourceVersion: null, uid: null }
spec:
  replicas: 1
  shards: 1
  thanos: null
  containers:
    - name: prometheus
      # Your registry.
      image: torchring:0.11.0
      env:
        - { name: TORCHRING_KUBERNETES_POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - {
            name: TORCHRING_CLUSTER_SECRET,
            valueFrom: { secretKeyRef: { name: torchring-cluster, key: secret } },
          }
        - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        - { name: TORCHRING_CLUSTER_LISTEN_ADDRESS, value: "[$(POD_IP)]:7946" }
        - { name: TORCHRING_SHADOW, value: "true" }
        # The name of your Prometheus' pod 0.
        - {
            name: TORCHRING_TAKE_OVER,
            value: "http://prometheus-kps-kube-prometheus-stack-prometheus-0.prometheus-operated:9090",
          }
      # Never succeeds in shadow mode, which keeps the trial out of the Service `prometheus-operated`.
      readinessProbe: { httpGet: { path: /-/in-sync, port: http-web } }
