{{/* The Secret from which the sidecar of Grafana's chart loads the data sources. Takes (list $ TOKEN); the token may be empty. */}}
{{- define "torchring.grafanaDataSource" -}}
{{- $root := first . }}
{{- $token := last . }}
{{- $settings := $root.Values.grafanaDataSource }}
{{- $name := $settings.name | default "Torchring" }}
{{- /* Grafana allows 40 characters in a UID. */}}
{{- $uid := regexReplaceAll "[^a-z0-9]+" (lower $name) "-" | trunc 33 }}
{{- $url := include "torchring.serviceUrl" $root }}
{{- /* files/datasources.yml is a symbolic link to the data sources of the compose cluster. */}}
{{- $file := $root.Files.Get "files/datasources.yml" | fromYaml }}
{{- range required "files/datasources.yml has no data sources: check out the repository with symbolic links" $file.datasources }}
  {{- if eq .type "prometheus" }}
    {{- $_ := mergeOverwrite . (dict "name" $name "uid" $uid "url" $url) }}
    {{- $_ = set . "isDefault" ($settings.isDefault | default false) }}
    {{- $_ = set .jsonData "timeInterval" ((($root.Values.config).global).scrape_interval | default "1m") }}
  {{- else }}
    {{- $_ := mergeOverwrite . (dict "name" (print $name " alerts") "uid" (print $uid "-alerts") "url" (print $url "/alertmanager")) }}
  {{- end }}
  {{- if $token }}
    {{- $_ := mergeOverwrite . (dict "basicAuth" true "basicAuthUser" "torchring-grafana" "secureJsonData" (dict "basicAuthPassword" $token)) }}
  {{- end }}
{{- end }}
{{- $metadata := include "torchring.metadata" (list $root "-grafana") | fromYaml }}
{{- $_ := set $metadata "namespace" ($settings.namespace | default $metadata.namespace) }}
{{- $_ = set $metadata.labels ($settings.label | default "grafana_datasource") ($settings.labelValue | default "1") -}}
apiVersion: v1
kind: Secret
metadata: {{ toJson $metadata }}
data:
  {{- /* The sidecar writes the keys of all Secrets into one directory. */}}
  {{ $metadata.name }}-{{ $root.Release.Namespace }}.yaml: {{ toYaml $file | b64enc | quote }}
{{- end }}
