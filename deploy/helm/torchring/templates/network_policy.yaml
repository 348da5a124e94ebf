{{- /* Outgoing traffic stays open, because targets, receivers and buckets can be anywhere. */}}
{{- if (.Values.networkPolicy).enabled }}
{{- $servers := dict "matchLabels" (include "torchring.selector" (list . "server") | fromYaml) }}
{{- $clients := .Values.networkPolicy.clients | default list }}
{{- if dig "sameNamespace" true .Values.networkPolicy }}{{ $clients = prepend $clients (dict "podSelector" dict) }}{{ end }}
{{- if or (.Values.backup).url (.Values.backup).existingClaim }}
  {{- $clients = append $clients (dict "podSelector" (dict "matchLabels" (include "torchring.selector" (list . "backup") | fromYaml))) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
spec:
  podSelector: {{ toJson $servers }}
  policyTypes: [Ingress]
  ingress:
    {{- /* All ports: the workers' ports are a range, and some network plugins ignore endPort. */}}
    - from: [{podSelector: {{ toJson $servers }}}]
    {{- /* An empty `from` would admit everyone. */}}
    {{- with $clients }}
    - from: {{ toJson . }}
      ports: [{port: {{ $.Values.ports.http }}}, {port: {{ $.Values.ports.alertmanager }}}]
    {{- end }}
{{- if and .Values.kubeState.enabled (not .Values.kubeState.existingAddress) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "torchring.metadata" (list . "-kube-state") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "torchring.selector" (list . "kube-state") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {{ toJson $servers }}}]
{{- end }}
{{- end }}
