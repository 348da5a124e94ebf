/** The Helm values that make the operator run Torchring. Nothing in them changes the configuration that the running Prometheus reads. */
import type { Json } from '../../../services/kubernetes/index.ts';
import {
  httpPort,
  isPrometheus,
  type NodeSettings,
  nodeVariables,
  pathOf,
  withVariables,
} from './container.ts';
import { extraManifests } from './manifests.ts';
import { chartName, type Stack } from './stack.ts';

export const secretName = 'torchring-cluster';

/** A pod needs this long only to drain, after `replicas` has been lowered. */
const drainSeconds = 7200;

const fromField = (name: string, fieldPath: string): Json => ({
  name,
  valueFrom: { fieldRef: { fieldPath } },
});

function nodeContainer({ spec, container }: Stack, settings: NodeSettings): Json {
  const endpoint = {
    hasTls: spec.object('web').has('tlsConfig'),
    routePrefix: spec.string('routePrefix') ?? '',
  };
  const ownSecret = container
    .objects('env')
    .find((each) => each.string('name') === 'TORCHRING_CLUSTER_SECRET');
  const { exec: _exec, tcpSocket: _tcpSocket, ...probe } = container.object('readinessProbe').json;
  const httpGet = { ...container.object('readinessProbe').object('httpGet').json, port: httpPort };
  return {
    name: 'prometheus',
    ...container.json,
    image: settings.image,
    env: withVariables(container, [
      fromField('TORCHRING_KUBERNETES_POD', 'metadata.name'),
      ownSecret?.json ?? {
        name: 'TORCHRING_CLUSTER_SECRET',
        valueFrom: { secretKeyRef: { name: secretName, key: 'secret' } },
      },
      fromField('POD_IP', 'status.podIP'),
      fromField('PROMETHEUS', "metadata.labels['operator.prometheus.io/name']"),
      fromField('SHARD', "metadata.labels['operator.prometheus.io/shard']"),
      { name: 'TORCHRING_CLUSTER_LISTEN_ADDRESS', value: '[$(POD_IP)]:7946' },
      { name: 'TORCHRING_CLUSTER_WORKER_PORTS', value: '7947-7954' },
      ...nodeVariables('$(PROMETHEUS)-source-$(SHARD)', endpoint, settings),
    ]),
    // The probe fails until the history is imported. Meanwhile all clients reach Prometheus, and its pods are not replaced.
    readinessProbe: { ...probe, httpGet: { ...httpGet, path: `${pathOf(endpoint)}/-/in-sync` } },
    // The node keeps serving until its pod has been removed from the Service.
    lifecycle: { preStop: { exec: { command: ['sleep', '5'] } }, ...container.object('lifecycle').json },
  };
}

export function switchValues(stack: Stack, settings: NodeSettings, replicas: number): Json {
  const { spec, wanted, values } = stack;
  const others = wanted.objects('containers').filter((container) => !isPrometheus(container));
  const prometheusSpec = {
    replicas,
    // The operator generates the configuration for this version, which a newer chart would raise.
    version: wanted.string('version') ?? spec.string('version'),
    terminationGracePeriodSeconds: Math.max(drainSeconds, spec.integer('terminationGracePeriodSeconds') ?? 0),
    containers: [nodeContainer(stack, settings), ...others.map(({ json }) => json)],
  };
  const added = {
    // Kubernetes refuses to evict a pod that has two budgets.
    prometheus: { podDisruptionBudget: { enabled: false }, prometheusSpec },
    extraManifests: extraManifests(values, stack.shards),
  };
  return stack.isNested ? { [chartName]: added } : added;
}
