{{- $account := include "torchring.name" . }}
{{- $role := printf "%s-%s" $account .Release.Namespace }}
{{- $subjects := list (dict "kind" "ServiceAccount" "name" $account "namespace" .Release.Namespace) | toJson }}
{{- $operator := .Values.operatorResources }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $role }}}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [pods, services, endpoints, namespaces], verbs: [list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list, watch]}
  {{- if or .Values.scrape.kubelet .Values.scrape.cadvisor $operator.serviceAccountNamespaces }}
  - {apiGroups: [""], resources: [nodes/metrics], verbs: [get]}
  {{- end }}
  {{- if $operator.serviceAccountNamespaces }}
  - {nonResourceURLs: [/metrics, /metrics/slis], verbs: [get]}
  {{- else if .Values.scrape.apiServer }}
  - {nonResourceURLs: [/metrics], verbs: [get]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $role }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects: {{ $subjects }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $account }}], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }}}
subjects: {{ $subjects }}
{{- if $operator.enabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $role }}-monitors}
rules:
  - apiGroups: [monitoring.coreos.com]
    resources: [servicemonitors, podmonitors, probes, prometheusrules{{ range $operator.extraKinds }}{{ if ne . "PrometheusServiceLevel" }}, {{ lower . }}s{{ end }}{{ end }}]
    verbs: [list, watch]
  {{- if has "PrometheusServiceLevel" $operator.extraKinds }}
  - {apiGroups: [sloth.slok.dev], resources: [prometheusservicelevels], verbs: [list, watch]}
  {{- end }}
  {{- if $operator.dashboardSelector }}
  - {apiGroups: [""], resources: [configmaps], verbs: [list, watch]}
  {{- end }}
  {{- if $operator.readSecrets }}
  - {apiGroups: [""], resources: [secrets, configmaps], verbs: [get]}
  {{- end }}
{{- range $operator.namespaces | default (list "") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if . }}RoleBinding{{ else }}ClusterRoleBinding{{ end }}
metadata:
  name: {{ $role }}-monitors
  {{- with . }}
  namespace: {{ quote . }}
  {{- end }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}-monitors}
subjects: {{ $subjects }}
{{- end }}
{{- end }}
