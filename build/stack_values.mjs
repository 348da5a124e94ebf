/**
 * `node build/stack_values.mjs [--check]` writes the cluster's dashboard into the values for kube-prometheus-stack.
 * With `--check`, it fails if it is out of date.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const fileOf = (path) => new URL(`../deploy/${path}`, import.meta.url);
const read = (path) => readFileSync(fileOf(path), 'utf8');
const valuesPath = 'kube-prometheus-stack/values.yaml';
const marker = '`node build/stack_values.mjs`.\n';
const fullname = '{{ include "kube-prometheus-stack.fullname" . }}';

/** The stack passes every manifest through Helm's `tpl`. */
const escaped = (text) => text.replaceAll('{{', '{{ "{{" }}');
const indented = (text, spaces) => text.trimEnd().replace(/^(?=.)/gm, ' '.repeat(spaces));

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
const wanted = `${current.slice(0, current.indexOf(marker))}${marker}  torchring-dashboard: |
${indented(dashboard(), 4)}
`;
if (!process.argv.includes('--check')) writeFileSync(fileOf(valuesPath), wanted);
else if (current !== wanted) {
  process.stderr.write(`deploy/${valuesPath} is out of date: run "node build/stack_values.mjs"\n`);
  process.exitCode = 1;
}
