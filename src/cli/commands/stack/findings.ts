/** What in a stack would make the switch fail or page. */
import { featuresWithoutEffect, flagTable, ignoredFlags } from '../../../node/index.ts';
import type { Spec } from '../../../services/kubernetes/index.ts';
import type { Stack } from './stack.ts';

const namesOf = (items: readonly Spec[]): string[] => items.map((item) => item.string('name') ?? '');
const texts = (...candidates: (string | false)[]): string[] => candidates.filter((text) => text !== false);
const first = 'in an upgrade of its own, which restarts Prometheus';

/** Values that differ from what runs are the wrong file, or would change more than the program. */
function mismatches({ spec, wanted, shards }: Stack): string[] {
  const wantedShards = wanted.json['shards'] === null ? shards : (wanted.integer('shards') ?? 1);
  const known = ['prometheus', ...namesOf(wanted.objects('containers'))];
  const missing = namesOf(spec.objects('containers')).filter((name) => !known.includes(name));
  const hasStorage = (holder: Spec, field: string) => holder.object(field).fields().length > 0;
  return texts(
    wantedShards !== shards &&
      `shards: the object has ${shards}, but the values have ${wantedShards}. Set prometheusSpec.shards to ${shards}`,
    hasStorage(spec, 'storage') !== hasStorage(wanted, 'storageSpec') &&
      'storageSpec: the values differ from the object, so the operator would stop all pods at once. Pass all values files of the release',
    missing.length > 0 &&
      !known.some((name) => name.includes('{{')) &&
      `containers: the values lack ${missing.join(', ')}, which the switch would remove. Pass all values files of the release`,
  );
}

function unknownFlags({ wanted }: Stack): string[] {
  const known = [...Object.values(flagTable).map(({ name }) => name), ...Object.keys(ignoredFlags)];
  return namesOf(wanted.objects('additionalArgs'))
    .filter((name) => !known.includes(name.replace(/^no-/, '')))
    .map((name) => `additionalArgs: a node does not start with --${name}. Remove it from your values`);
}

/** The switch cannot work until the team has changed these. */
export function obstacles(stack: Stack): string[] {
  const { spec, wanted, container } = stack;
  const thanos = wanted.object('thanos');
  const unavailable = spec.object('updateStrategy').object('rollingUpdate').value('maxUnavailable') ?? 1;
  const mountsToken = spec
    .objects('volumeMounts')
    .some((mount) => mount.string('mountPath')?.endsWith('/kubernetes.io/serviceaccount'));
  const found = texts(
    (spec.boolean('paused') === true || stack.replicas === 0) &&
      'The Prometheus object is paused or has no replicas. The switch needs a running Prometheus',
    spec.boolean('listenLocal') === true &&
      `listenLocal: the new pods cannot reach Prometheus. Turn it off ${first}`,
    spec.string('podManagementPolicy') === 'OrderedReady' &&
      `podManagementPolicy: OrderedReady starts one pod at a time, but a node is ready only with a quorum. Set Parallel ${first}`,
    unavailable !== 1 &&
      'updateStrategy: Kubernetes would replace Prometheus before its history is imported. Set maxUnavailable to 1 in an upgrade of its own',
    spec.boolean('automountServiceAccountToken') === false &&
      !mountsToken &&
      `automountServiceAccountToken: the nodes need the token to find each other. Turn it on ${first}`,
    container.has('command') &&
      'containers: the command of "prometheus" would replace that of Torchring. Remove it from your values',
    (thanos.object('objectStorageConfig').fields().length > 0 || thanos.has('objectStorageConfigFile')) &&
      "thanos.objectStorageConfig: the sidecar cannot upload Torchring's blocks, nor Prometheus' last three hours. Remove it from your values, and use --storage.bucket.url or remote write",
  );
  return [...mismatches(stack), ...found, ...unknownFlags(stack)];
}

/** The switch works with these, if the team prepares for them. */
export function warnings({ spec, values, replicas: running }: Stack, replicas: number): string[] {
  const prometheus = values.object('prometheus');
  const needsMachines =
    spec.boolean('hostNetwork') === true ||
    spec.object('affinity').object('podAntiAffinity').has('requiredDuringSchedulingIgnoredDuringExecution');
  const features = featuresWithoutEffect(spec.strings('enableFeatures'));
  return texts(
    !spec.object('storage').object('volumeClaimTemplate').has('spec') &&
      'storageSpec: without volumes, Prometheus starts empty if you go back, and the cluster loses data if two pods are deleted together',
    needsMachines &&
      replicas > running &&
      `Each pod needs a machine of its own, so the switch waits until each shard has ${replicas - running} more. --replicas sets the number of pods, at least 3`,
    prometheus.object('networkPolicy').boolean('enabled') === true &&
      'networkPolicy: the switch waits unless the pods can reach each other on ports 9090 and 7946 to 7954',
    prometheus.object('service').boolean('publishNotReadyAddresses') === true &&
      'service.publishNotReadyAddresses: clients reach the new pods before those have the history',
    spec.object('updateStrategy').string('type') === 'OnDelete' &&
      'updateStrategy: once the new pods are ready, delete the Prometheus pods one at a time, pod 0 last',
    spec.has('thanos') &&
      'thanos: every node responds for the whole cluster. Give Thanos Query one sidecar of each shard, through a Service',
    spec.objects('remoteWrite').length > 0 &&
      spec.valueOrEmpty('replicaExternalLabelName') !== '' &&
      'remoteWrite: the cluster sends each sample once, without the replica label. The receiver must accept that',
    features.length > 0 && `enableFeatures: without effect in Torchring: ${features.join(', ')}`,
  );
}

/** The stack's alerts about a rollout fire while the new pods import, the first of them after five minutes. */
export const rolloutAlerts = 'PrometheusOperatorResourceError|KubeStatefulSet.*|KubePodNotReady|KubePdb.*';
