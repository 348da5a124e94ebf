{{/* The text of each file in the ConfigMap, by name. */}}
{{- define "torchring.files" -}}
{{- $jobs := tpl (.Files.Get "files/scrape_configs.yaml") . | fromYaml }}
{{- with $jobs.Error }}{{ fail . }}{{ end }}
{{- $config := deepCopy (.Values.config | default dict) }}
{{- $_ := set $config "scrape_configs" (concat ($jobs.scrape_configs | default list) ($config.scrape_configs | default list)) }}
{{- $_ = set $config "rule_files" (prepend ($config.rule_files | default list) "rules.yml") }}

{{- $groups := .Values.ruleGroups }}
{{- $defaults := .Values.defaultRules }}
{{- if $defaults.enabled }}
  {{- $text := .Files.Get "files/alerts.yaml" | replace "DOWN_FOR" $defaults.downFor | replace "WORKLOAD_FOR" ($defaults.workloadFor | default "5m") | replace "USAGE_FOR" $defaults.usageFor | replace "USAGE_PERCENT" (toString $defaults.usagePercent) }}
  {{- $rules := list }}
  {{- range (fromYaml $text).rules }}
    {{- $_ = set .annotations "runbook" (printf "docs/use/kubernetes-alerts.md#%s" (lower .alert)) }}
    {{- if not (has .alert $defaults.disabled) }}{{ $rules = append $rules . }}{{ end }}
  {{- end }}
  {{- /* files/torchring.yml is a symbolic link to deploy/rules/torchring.yml. TorchringProblem is a former name. */}}
  {{- $own := (.Files.Get "files/torchring.yml" | fromYaml).groups | required "files/torchring.yml is not a rule file: check out the repository with symbolic links" }}
  {{- $disabled := ternary (append $defaults.disabled "TorchringError") $defaults.disabled (has "TorchringProblem" $defaults.disabled) }}
  {{- range (first $own).rules }}
    {{- if has .alert (list "TorchringNodeDown" "TorchringReloadFailed" "TorchringError") }}{{ $_ = set . "for" $defaults.downFor }}{{ end }}
    {{- if not (has .alert $disabled) }}{{ $rules = append $rules . }}{{ end }}
  {{- end }}
  {{- $groups = prepend $groups (dict "name" "torchring-defaults" "rules" $rules) }}
{{- end }}
{{ dict "prometheus.yml" (toYaml $config) "rules.yml" (dict "groups" $groups | toYaml) "policy.yml" (.Values.policy | default dict | toYaml) | toYaml }}
{{- end }}
