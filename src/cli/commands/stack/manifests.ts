/** The objects that the nodes need, as templates for the stack's `extraManifests`. They follow later changes of the values. */
import { readFileSync } from 'node:fs';
import type { Spec } from '../../../services/kubernetes/index.ts';
import { httpPort } from './container.ts';

const included = (name: string): string => `{{ include "kube-prometheus-stack${name}" $ }}`;
const prometheus = included('.prometheus.crname');
const namespace = included('.namespace');
const ownName = `${included('.fullname')}-torchring`;

/** `shards` is null in the values of a team that sets it with `kubectl scale`. */
const forEachShard = (shards: number, manifest: string): string =>
  `{{- range $shard := until (int (.Values.prometheus.prometheusSpec.shards | default ${shards})) }}
---
${manifest}
{{- end }}`;

/** A Service for pod 0, ready or not. `prometheus-operated` drops a Prometheus that replays its WAL. */
const source = `apiVersion: v1
kind: Service
metadata:
  name: ${prometheus}-source-{{ $shard }}
  namespace: ${namespace}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: prometheus-${prometheus}{{ if $shard }}-shard-{{ $shard }}{{ end }}-0
  ports: [{name: http, port: ${httpPort}}]`;

/**
 * Two nodes that are evicted together would take the quorum. The chart's own budget would need `minAvailable: null`, and
 * that is lost where the values are part of a Kubernetes object, as with Flux.
 */
const budget = `apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ${ownName}-{{ $shard }}
  namespace: ${namespace}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: prometheus
      operator.prometheus.io/name: ${prometheus}
      operator.prometheus.io/shard: "{{ $shard }}"`;

/** The nodes read their StatefulSet and its pods to find each other, and to drain. */
const role = `apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ${ownName}
  namespace: ${namespace}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list, watch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ${ownName}
  namespace: ${namespace}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ${ownName}}
subjects:
  - kind: ServiceAccount
    name: ${included('.prometheus.serviceAccountName')}
    namespace: ${namespace}`;

function dashboard(): string {
  const file = new URL('../../../../deploy/grafana/dashboards/torchring.json', import.meta.url);
  const json = JSON.stringify(JSON.parse(readFileSync(file, 'utf8')));
  return `{{- $sidecar := .Values.grafana.sidecar.dashboards }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: ${ownName}
  namespace: ${included('-grafana.namespace')}
  labels:
    {{ tpl $sidecar.label . }}: {{ tpl $sidecar.labelValue . | default 1 | quote }}
data:
  torchring.json: |
    ${json.replaceAll('{{', '{{ "{{" }}')}`;
}

/** Helm merges a map with the team's, but replaces a list, so a list repeats the team's entries. */
export function extraManifests(values: Spec, shards: number): unknown {
  const templates = {
    source: forEachShard(shards, source),
    budget: forEachShard(shards, budget),
    role,
    dashboard: dashboard(),
  };
  const ours = Object.entries(templates).map(([key, text]) => [
    `torchring-${key}`,
    `# torchring-${key}\n${text}\n`,
  ]);
  const theirs = values.value('extraManifests');
  if (!Array.isArray(theirs)) return Object.fromEntries(ours);
  const isFromEarlierRun = (entry: unknown) => ours.some(([key]) => String(entry).startsWith(`# ${key}\n`));
  return [...theirs.filter((entry) => !isFromEarlierRun(entry)), ...ours.map(([, text]) => text)];
}
