/** The `node` role: one target per kubelet. */
import { hostPort, type Meta, sanitize } from '../meta_labels.ts';
import { type KubernetesObject, type ObjectTargets, objectMeta } from './objects.ts';

interface Node extends KubernetesObject {
  readonly spec?: { providerID?: string };
  readonly status?: {
    addresses?: { type: string; address: string }[];
    conditions?: { type: string; status: string }[];
    daemonEndpoints?: { kubeletEndpoint?: { Port?: number } };
  };
}

const addressPreference = [
  'InternalIP',
  'InternalDNS',
  'ExternalIP',
  'ExternalDNS',
  'LegacyHostIP',
  'Hostname',
];

export function nodeTargets(node: Node): ObjectTargets {
  const { addresses = [], conditions = [], daemonEndpoints } = node.status ?? {};
  const labels: Meta = { ...objectMeta('node', node), node_provider_id: node.spec?.providerID };
  for (const { type, status } of conditions)
    labels[`node_condition_${sanitize(type.toLowerCase())}`] = status.toLowerCase();
  for (const { type, address } of addresses) labels[`node_address_${sanitize(type)}`] ??= address;
  const [preferred] = addressPreference.flatMap((wanted) => addresses.filter(({ type }) => type === wanted));
  if (preferred === undefined) return { labels, targets: [] };
  const port = daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
  return {
    labels,
    targets: [{ __address__: hostPort(preferred.address, port), instance: node.metadata.name }],
  };
}
