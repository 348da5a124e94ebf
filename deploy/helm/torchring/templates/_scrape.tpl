{{/* Takes whether to skip the verification of the target's certificate. */}}
{{- define "torchring.serviceAccountScrape" -}}
scheme: https
authorization: {credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token}
tls_config:
  ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
  insecure_skip_verify: {{ . }}
{{- end }}

{{/* Takes "pod" or "service". */}}
{{- define "torchring.annotationRelabeling" -}}
{{- $annotation := printf "__meta_kubernetes_%s_annotation_prometheus_io" . -}}
- {action: keep, source_labels: [{{ $annotation }}_scrape], regex: "true"}
- {target_label: __scheme__, source_labels: [{{ $annotation }}_scheme], regex: "(https?)"}
- {target_label: __metrics_path__, source_labels: [{{ $annotation }}_path], regex: "(.+)"}
# A container without ports has a bare IP address, which needs brackets if it is IPv6.
- {target_label: __address__, source_labels: [__address__], regex: '([^\[]*:.*:.*)', replacement: "[$1]"}
- target_label: __address__
  source_labels: [__address__, {{ $annotation }}_port]
  regex: '(\[.+\]|[^:]+)(?::\d+)?;(\d+)'
  replacement: "$1:$2"
- {action: labelmap, regex: "{{ $annotation }}_param_(.+)", replacement: "__param_$1"}
- {action: labelmap, regex: "__meta_kubernetes_{{ . }}_label_(.+)"}
{{- end }}

{{- define "torchring.podRelabeling" -}}
- {action: drop, source_labels: [__meta_kubernetes_pod_phase], regex: Pending|Succeeded|Failed}
- {target_label: namespace, source_labels: [__meta_kubernetes_namespace]}
- {target_label: pod, source_labels: [__meta_kubernetes_pod_name]}
- {target_label: node, source_labels: [__meta_kubernetes_pod_node_name]}
{{- end }}

{{/* Takes (list $ COMPONENT). Ends inside relabel_configs. */}}
{{- define "torchring.ownPods" -}}
kubernetes_sd_configs:
  - role: pod
    namespaces: {own_namespace: true}
    selectors:
      - role: pod
        label: app.kubernetes.io/name=torchring,app.kubernetes.io/instance={{ (first .).Release.Name }},app.kubernetes.io/component={{ last . }}
relabel_configs:
  - {action: keep, source_labels: [__meta_kubernetes_pod_container_port_name], regex: http}
  {{- include "torchring.podRelabeling" . | nindent 2 }}
{{- end }}
