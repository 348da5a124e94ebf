{{/* Short enough for the longest suffix, and for the revision label of a StatefulSet's pods. */}}
{{- define "torchring.name" -}}
{{ ternary .Release.Name (printf "%s-torchring" .Release.Name) (contains "torchring" .Release.Name) | trunc 48 | trimSuffix "-" }}
{{- end }}

{{/* Takes (list $ COMPONENT). */}}
{{- define "torchring.selector" -}}
app.kubernetes.io/name: torchring
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list $ NAME_SUFFIX). */}}
{{- define "torchring.metadata" -}}
{{- $root := first . -}}
name: {{ include "torchring.name" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: torchring
  app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "torchring.serviceUrl" -}}
http://{{ include "torchring.name" . }}.{{ .Release.Namespace }}.svc:{{ .Values.ports.http }}
{{- end }}

{{- define "torchring.externalUrl" -}}
{{- if .Values.externalUrl }}{{ .Values.externalUrl }}
{{- else if (.Values.ingress).enabled }}http{{ if .Values.ingress.tlsSecret }}s{{ end }}://{{ .Values.ingress.host }}
{{- else }}{{ include "torchring.serviceUrl" . }}
{{- end }}
{{- end }}

{{- define "torchring.container" -}}
image: "{{ required "Set image.repository to an image built from Torchring's Dockerfile" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "torchring.pod" -}}
# Service links would define TORCHRING_* variables, which Torchring reads as flags.
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* Enough for the most workers. Each takes the first port that is free. */}}
{{- define "torchring.lastWorkerPort" -}}
{{ add .Values.ports.cluster 64 | min 65535 }}
{{- end }}
