{{/* The text of each file in the ConfigMap, by name. */}}
{{- define "torchring.files" -}}
{{- $jobs := tpl (.Files.Get "files/scrape_configs.yaml") . | fromYaml }}
{{- with $jobs.Error }}{{ fail . }}{{ end }}
{{- $config := deepCopy (.Values.config | default dict) }}
{{- /* A job of the user replaces the chart's job of the same name. */}}
{{- $names := list }}
{{- range $config.scrape_configs }}{{ $names = append $names .job_name }}{{ end }}
{{- $kept := list }}
{{- range $jobs.scrape_configs }}{{ if not (has .job_name $names) }}{{ $kept = append $kept . }}{{ end }}{{ end }}
{{- $_ := set $config "scrape_configs" (concat $kept ($config.scrape_configs | default list)) }}
{{- $_ = set $config "rule_files" (prepend ($config.rule_files | default list) "rules.yml") }}

{{- $groups := .Values.ruleGroups }}
{{- $defaults := .Values.defaultRules }}
{{- if $defaults.enabled }}
  {{- $text := .Files.Get "files/alerts.yaml" | replace "DOWN_FOR" $defaults.downFor | replace "WORKLOAD_FOR" $defaults.workloadFor | replace "USAGE_FOR" $defaults.usageFor | replace "USAGE_PERCENT" (toString $defaults.usagePercent) }}
  {{- $rules := list }}
  {{- range (fromYaml $text).rules }}
    {{- $_ = set .annotations "runbook" (printf "docs/use/kubernetes-alerts.md#%s" (lower .alert)) }}
    {{- if not (has .alert $defaults.disabled) }}{{ $rules = append $rules . }}{{ end }}
  {{- end }}
  {{- $groups = prepend $groups (dict "name" "torchring-defaults" "rules" $rules) }}
{{- end }}
{{- if .Values.heartbeatUrl }}
  {{- if not (or .Values.scrape.self (has "torchring" $names)) }}{{ fail "heartbeatUrl needs scrape.self, or your own job named torchring" }}{{ end }}
  {{- $groups = concat ($groups | default list) (.Files.Get "files/watchdog.yml" | fromYaml).groups }}
{{- end }}
{{ dict "prometheus.yml" (toYaml $config) "rules.yml" (dict "groups" $groups | toYaml) "policy.yml" (.Values.policy | default dict | toYaml) | toYaml }}
{{- end }}

{{/* The text of alertmanager.yml. */}}
{{- define "torchring.alertmanagerFile" -}}
{{- $nobody := dict "route" (dict "receiver" "nobody") "receivers" (list (dict "name" "nobody")) }}
{{- $config := deepCopy (.Values.alertmanager.config | default $nobody) }}
{{- with .Values.heartbeatUrl }}
  {{- $root := required "alertmanager.config has no route" $config.route }}
  {{- $route := dict "matchers" (list "torchring=\"heartbeat\"") "receiver" "torchring-heartbeat" "group_wait" "0s" "group_interval" "30s" "repeat_interval" "50s" }}
  {{- $receiver := dict "name" "torchring-heartbeat" "webhook_configs" (list (dict "url" . "send_resolved" false)) }}
  {{- $_ := set $root "routes" (prepend ($root.routes | default list) $route) }}
  {{- $_ = set $config "receivers" (append ($config.receivers | default list) $receiver) }}
{{- end }}
{{- with .Values.alertmanager.templateFiles }}
  {{- /* Last, so that they override the definitions of other files. */}}
  {{- $_ := set $config "templates" (concat ($config.templates | default list) (keys . | sortAlpha)) }}
{{- end }}
{{- toYaml $config }}
{{- end }}
