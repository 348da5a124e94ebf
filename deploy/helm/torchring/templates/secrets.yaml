{{- $generated := printf "%s-cluster" (include "torchring.name" .) }}
{{- if or (not .Values.existingClusterSecret) (eq (.Values.previousClusterSecret | default "") $generated) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $generated }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "torchring.metadata" (list . "-cluster") | nindent 2 }}
# Nodes with different secrets refuse each other, so a tool that renders a new one must fail instead.
immutable: true
data:
  secret: {{ dig "data" "secret" (randAlphaNum 64 | b64enc) $existing | quote }}
{{- end }}
{{- if not .Values.alertmanager.existingSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "torchring.metadata" (list . "-alertmanager") | nindent 2 }}
data:
  alertmanager.yml: {{ include "torchring.alertmanagerFile" . | b64enc | quote }}
  {{- /* In the same Secret, so that the kubelet updates the configuration and its templates together. */}}
  {{- range $file, $text := .Values.alertmanager.templateFiles }}
  {{ quote $file }}: {{ b64enc $text | quote }}
  {{- end }}
{{- else if .Values.alertmanager.templateFiles }}
{{- fail "alertmanager.templateFiles cannot be added to alertmanager.existingSecret; add the files to that Secret, and their names to `templates` in its alertmanager.yml" }}
{{- else if .Values.heartbeatUrl }}
{{- fail "heartbeatUrl cannot add its route to alertmanager.existingSecret; add the route and the rule yourself, as in docs/operate/heartbeat.md" }}
{{- else if .Values.alertmanager.config }}
{{- fail "Set only one of alertmanager.config and alertmanager.existingSecret" }}
{{- end }}
{{- $grafanaToken := "" }}
{{- with .Values.access }}
{{- $existing := lookup "v1" "Secret" $.Release.Namespace (printf "%s-access" (include "torchring.name" $)) }}
{{- $token := dig "data" "scrape-token" (randAlphaNum 48 | b64enc) $existing | b64dec }}
{{- $users := append (.users | default list) (dict "name" "torchring-self-scrape" "role" "viewer" "token_sha256" (sha256sum $token)) }}
{{- if ($.Values.grafanaDataSource).enabled }}
  {{- /* Derived from the stored token, so that it also survives upgrades. */}}
  {{- $grafanaToken = sha256sum (print "grafana " $token) }}
  {{- $users = append $users (dict "name" "torchring-grafana" "role" "viewer" "token_sha256" (sha256sum $grafanaToken)) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "torchring.metadata" (list $ "-access") | nindent 2 }}
data:
  access.yml: {{ set (deepCopy .) "users" $users | toYaml | b64enc | quote }}
  scrape-token: {{ b64enc $token | quote }}
{{- end }}
{{- if (.Values.grafanaDataSource).enabled }}
---
{{ include "torchring.grafanaDataSource" (list . $grafanaToken) }}
{{- end }}
