/** All resources of the exporter, by the plural that the API and `--resources` use. */
import { allConditions, info, phase, type Resource, type Sample, type StateObject } from './family.ts';
import { pods } from './pods.ts';
import { parseQuantity, type ResourceList, resourceSamples } from './quantity.ts';
import { workloads } from './workloads.ts';

type Node = StateObject<
  {
    providerID?: string;
    podCIDR?: string;
    unschedulable?: boolean;
    taints?: { key: string; value?: string; effect: string }[];
  },
  {
    nodeInfo?: Record<string, string>;
    addresses?: { type: string; address: string }[];
    allocatable?: ResourceList;
    capacity?: ResourceList;
  }
>;

const rolePrefix = 'node-role.kubernetes.io/';

const nodeInfo = ({ spec, status: { nodeInfo = {}, addresses } }: Node): Sample[] =>
  info({
    kernel_version: nodeInfo['kernelVersion'],
    os_image: nodeInfo['osImage'],
    container_runtime_version: nodeInfo['containerRuntimeVersion'],
    kubelet_version: nodeInfo['kubeletVersion'],
    kubeproxy_version: 'deprecated',
    provider_id: spec.providerID,
    pod_cidr: spec.podCIDR,
    system_uuid: nodeInfo['systemUUID'],
    internal_ip: addresses?.findLast(({ type }) => type === 'InternalIP')?.address,
  });

const nodes: Resource<Node> = {
  apiVersion: 'v1',
  kind: 'node',
  families: {
    info: ['Information about the node.', nodeInfo],
    role: [
      'The roles of the node.',
      ({ metadata }) =>
        Object.keys(metadata.labels ?? {})
          .filter((name) => name.startsWith(rolePrefix))
          .flatMap((name) => info({ role: name.slice(rolePrefix.length) })),
    ],
    spec_taint: [
      'The taints of the node.',
      ({ spec }) => spec.taints?.flatMap(({ key, value, effect }) => info({ key, value, effect })),
    ],
    spec_unschedulable: ['Whether the node is cordoned.', ({ spec }) => Number(spec.unschedulable === true)],
    status_allocatable: ['Resources available to pods.', ({ status }) => resourceSamples(status.allocatable)],
    status_capacity: ['All resources of the node.', ({ status }) => resourceSamples(status.capacity)],
    status_condition: ['The conditions of the node.', allConditions],
  },
};

const storageBytes = (list: ResourceList | undefined): number | undefined =>
  list?.['storage'] === undefined ? undefined : parseQuantity(list['storage']);

type Volume = StateObject<{
  storageClassName?: string;
  volumeName?: string;
  volumeMode?: string;
  accessModes?: string[];
  capacity?: ResourceList;
  resources?: { requests?: ResourceList };
}>;

const persistentvolumes: Resource<Volume> = {
  apiVersion: 'v1',
  kind: 'persistentvolume',
  families: {
    status_phase: phase('Pending', 'Available', 'Bound', 'Released', 'Failed'),
    capacity_bytes: ['The capacity of the volume.', ({ spec }) => storageBytes(spec.capacity) ?? 0],
  },
};

const persistentvolumeclaims: Resource<Volume> = {
  apiVersion: 'v1',
  kind: 'persistentvolumeclaim',
  families: {
    info: [
      'Information about the claim.',
      ({ metadata, spec }) =>
        info({
          storageclass:
            metadata.annotations?.['volume.beta.kubernetes.io/storage-class'] ?? spec.storageClassName,
          volumename: spec.volumeName,
          volumemode: spec.volumeMode,
        }),
    ],
    access_mode: [
      'The access modes of the claim.',
      ({ spec }) => spec.accessModes?.flatMap((mode) => info({ access_mode: mode })),
    ],
    status_phase: phase('Lost', 'Bound', 'Pending'),
    resource_requests_storage_bytes: [
      'The requested size.',
      ({ spec }) => storageBytes(spec.resources?.requests),
    ],
  },
};

const resourcequotas: Resource<StateObject<object, { hard?: ResourceList; used?: ResourceList }>> = {
  apiVersion: 'v1',
  kind: 'resourcequota',
  families: {
    '': [
      'The limits of the quota, and their use.',
      ({ status }) =>
        (['hard', 'used'] as const).flatMap((type) =>
          Object.entries(status[type] ?? {}).map(
            ([resource, quantity]): Sample => [{ resource, type }, parseQuantity(quantity)],
          ),
        ),
    ],
  },
};

type WithTextSpec = StateObject<Record<string, string | undefined>>;

const services: Resource<WithTextSpec> = {
  apiVersion: 'v1',
  kind: 'service',
  hasUidLabel: true,
  families: {
    info: [
      'Information about the service.',
      ({ spec }) =>
        info({
          cluster_ip: spec['clusterIP'],
          external_name: spec['externalName'],
          load_balancer_ip: spec['loadBalancerIP'],
          external_traffic_policy: spec['externalTrafficPolicy'],
        }),
    ],
  },
};

const ingresses: Resource<WithTextSpec> = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'ingress',
  families: {
    info: [
      'Information about the ingress.',
      ({ metadata, spec }) =>
        info({
          ingressclass:
            metadata.annotations?.['kubernetes.io/ingress.class'] ?? spec['ingressClassName'] ?? '_default',
        }),
    ],
  },
};

const existenceOf = (kind: string): Resource => ({
  apiVersion: 'v1',
  kind,
  isMetadataOnly: true,
  families: { info: ['Present for each object.', () => 1] },
});

export const resources: Readonly<Record<string, Resource>> = {
  pods,
  nodes,
  namespaces: {
    apiVersion: 'v1',
    kind: 'namespace',
    families: { status_phase: phase('Active', 'Terminating') },
  },
  ...workloads,
  persistentvolumes,
  persistentvolumeclaims,
  resourcequotas,
  services,
  ingresses,
  endpoints: existenceOf('endpoint'),
  configmaps: existenceOf('configmap'),
  networkpolicies: {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'networkpolicy',
    isMetadataOnly: true,
    families: {},
  },
};
