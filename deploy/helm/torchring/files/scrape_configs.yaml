scrape_configs:
{{- if .Values.scrape.apiServer }}
  - job_name: apiserver
    {{- include "torchring.serviceAccountScrape" false | nindent 4 }}
    kubernetes_sd_configs:
      - role: endpointslice
        namespaces: {names: [default]}
    relabel_configs:
      - action: keep
        source_labels: [__meta_kubernetes_service_name, __meta_kubernetes_endpointslice_port_name]
        regex: kubernetes;https
{{- end }}
{{- range $job, $path := dict "kubelet" "/metrics" "cadvisor" "/metrics/cadvisor" }}
{{- if get $.Values.scrape $job }}
  - job_name: {{ $job }}
    metrics_path: {{ $path }}
    track_timestamps_staleness: true
    {{- include "torchring.serviceAccountScrape" $.Values.scrape.kubeletInsecureSkipVerify | nindent 4 }}
    kubernetes_sd_configs: [{role: node}]
    relabel_configs:
      # The labels that kube-prometheus dashboards select by.
      - {target_label: job, replacement: kubelet}
      - {target_label: metrics_path, source_labels: [__metrics_path__]}
      - {target_label: node, source_labels: [__meta_kubernetes_node_name]}
    honor_labels: true
{{- end }}
{{- end }}
{{- if .Values.scrape.pods }}
  - job_name: kubernetes-pods
    honor_labels: true
    kubernetes_sd_configs: [{role: pod}]
    relabel_configs:
      {{- include "torchring.annotationRelabeling" "pod" | nindent 6 }}
      {{- include "torchring.podRelabeling" . | nindent 6 }}
{{- end }}
{{- if .Values.scrape.services }}
  - job_name: kubernetes-service-endpoints
    honor_labels: true
    kubernetes_sd_configs: [{role: endpointslice}]
    relabel_configs:
      {{- include "torchring.annotationRelabeling" "service" | nindent 6 }}
      {{- include "torchring.podRelabeling" . | nindent 6 }}
      - {target_label: service, source_labels: [__meta_kubernetes_service_name]}
{{- end }}
{{- if .Values.scrape.self }}
  - job_name: torchring
    {{- if .Values.access }}
    authorization: {credentials_file: /etc/torchring/access/scrape-token}
    {{- end }}
    {{- include "torchring.ownPods" (list . "server") | nindent 4 }}
      - {target_label: instance, source_labels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.nodeExporter.enabled }}
  - job_name: node-exporter
    {{- include "torchring.ownPods" (list . "node-exporter") | nindent 4 }}
      - {target_label: instance, source_labels: [__meta_kubernetes_pod_node_name]}
{{- end }}
{{- $kubeState := .Values.kubeState }}
{{- if $kubeState.enabled }}
  - job_name: kube-state-metrics
    honor_labels: true
    {{- with $kubeState.existingAddress }}
    static_configs: [{targets: [{{ quote . }}]}]
    {{- else }}
    {{- include "torchring.ownPods" (list . "kube-state") | nindent 4 }}
      # The series describe other objects, and stay the same when the exporter's pod is replaced.
      - {action: labeldrop, regex: namespace|pod|node}
      - {target_label: instance, replacement: kube-state}
    {{- end }}
{{- end }}
