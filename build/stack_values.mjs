/**
 * `node build/stack_values.mjs [--check]` writes the cluster's alerts and dashboard into the values for kube-prometheus-stack.
 * With `--check`, it fails if they are out of date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';

const fileOf = (path) => new URL(`../deploy/${path}`, import.meta.url);
const read = (path) => readFileSync(fileOf(path), 'utf8');
const valuesPath = 'kube-prometheus-stack/values.yaml';
const marker = '`node build/stack_values.mjs`.\n';
const fullname = '{{ include "kube-prometheus-stack.fullname" . }}';

/** The stack passes every manifest through Helm's `tpl`. */
const escaped = (text) => text.replaceAll('{{', '{{ "{{" }}');
const indented = (text, spaces) => text.trimEnd().replace(/^(?=.)/gm, ' '.repeat(spaces));

/**
 * Prometheus loads the same rules, and scrapes the new nodes. The alerts therefore stay silent until no pod runs Prometheus any
 * more. The stack scrapes the pods under its own job name.
 */
function rules() {
  const { groups } = parse(read('rules/torchring.yml'));
  const guard = '(prometheus_build_info{job="torchring"} unless on (instance) torchring_build_info)';
  for (const rule of groups.flatMap((group) => group.rules))
    if (rule.alert !== undefined) rule.expr = `(${rule.expr.trim()})\nunless on () ${guard}`;
  const spec = escaped(stringify({ groups }, { lineWidth: 0, aliasDuplicateObjects: false }));
  return `{{- $job := printf "%s-prometheus" (include "kube-prometheus-stack.fullname" .) }}
{{- $selected := (.Values.prometheus.prometheusSpec.ruleSelector).matchLabels | default (dict "release" .Release.Name) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ${fullname}-torchring
  namespace: {{ include "kube-prometheus-stack.namespace" . }}
  labels: {{ tpl (toJson $selected) . }}
spec:
${indented(spec.replaceAll('job="torchring"', 'job="{{ $job }}"'), 2)}`;
}

function dashboard() {
  return `{{- $sidecar := .Values.grafana.sidecar.dashboards }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: ${fullname}-torchring
  namespace: {{ include "kube-prometheus-stack-grafana.namespace" . }}
  labels:
    {{ tpl $sidecar.label . }}: {{ tpl $sidecar.labelValue . | default 1 | quote }}
data:
  torchring.json: |
    ${escaped(JSON.stringify(JSON.parse(read('grafana/dashboards/torchring.json'))))}`;
}

const current = read(valuesPath);
const wanted = `${current.slice(0, current.indexOf(marker))}${marker}  torchring-rules: |
${indented(rules(), 4)}
  torchring-dashboard: |
${indented(dashboard(), 4)}
`;
if (!process.argv.includes('--check')) writeFileSync(fileOf(valuesPath), wanted);
else if (current !== wanted) {
  process.stderr.write(`deploy/${valuesPath} is out of date: run "node build/stack_values.mjs"\n`);
  process.exitCode = 1;
}
