/**
 * A copy of Prometheus' StatefulSet that runs one node in shadow mode. It lacks the operator's labels, so its pod can be ready
 * without getting traffic. A second Prometheus object would be in `prometheus-operated` if ready, and would page if not.
 */
import { ignoredFlags } from '../../../node/index.ts';
import type { Json, Spec } from '../../../services/kubernetes/index.ts';
import { isPrometheus, type NodeSettings, nodeVariables, withVariables } from './container.ts';

const name = 'torchring-trial';

function trialContainer(container: Spec, source: string, settings: NodeSettings): Json {
  const args = container.strings('args');
  if (args.some((word) => /^--web\.listen-address=(127\.|localhost)/.test(word)))
    throw new Error('listenLocal: the trial cannot reach Prometheus');
  const endpoint = {
    hasTls: container.object('startupProbe').object('httpGet').string('scheme') === 'HTTPS',
    routePrefix: args.find((word) => word.startsWith('--web.route-prefix='))?.replace(/.*?=/, '') ?? '',
  };
  const shadow = { name: 'TORCHRING_SHADOW', value: 'true' };
  return {
    ...container.json,
    image: settings.image,
    command: undefined,
    args: args.filter((word) => !Object.hasOwn(ignoredFlags, word.replace(/^--(no-)?|=.*/gs, ''))),
    env: withVariables(container, [shadow, ...nodeVariables(source, endpoint, settings)]),
  };
}

export function trialOf(statefulSet: Spec, settings: NodeSettings): Json {
  const [metadata, spec] = [statefulSet.object('metadata'), statefulSet.object('spec')];
  const [podMetadata, pod] = [
    spec.object('template').object('metadata'),
    spec.object('template').object('spec'),
  ];
  const containers = pod.objects('containers');
  if (!containers.some(isPrometheus)) throw pod.error('containers', 'has no container "prometheus"');
  const source = `${metadata.requiredString('name')}-0.${spec.requiredString('serviceName')}`;
  const selected = spec.object('selector').object('matchLabels').fields();
  const teamLabels = Object.entries(podMetadata.stringMap('labels')).filter(
    ([key]) => !selected.includes(key),
  );
  const labels = { 'app.kubernetes.io/name': name };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name, namespace: metadata.string('namespace') },
    spec: {
      serviceName: name,
      selector: { matchLabels: labels },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
      volumeClaimTemplates: spec.objects('volumeClaimTemplates').map(({ json }) => json),
      template: {
        metadata: { ...podMetadata.json, labels: { ...Object.fromEntries(teamLabels), ...labels } },
        spec: {
          ...pod.json,
          // The trial must not keep Prometheus' pods off its machine.
          affinity: { ...pod.object('affinity').json, podAntiAffinity: undefined },
          containers: containers.flatMap((container) => {
            if (isPrometheus(container)) return [trialContainer(container, source, settings)];
            // The sidecar of Thanos would write to the team's bucket.
            return container.string('name') === 'thanos-sidecar' ? [] : [container.json];
          }),
        },
      },
    },
  };
}
