/** The `endpoints` and `endpointslice` roles: one target per address and port, plus the other ports of their pods. */
import { hostPort, type Meta, type Tags, tagMeta } from '../meta_labels.ts';
import { type KubernetesObject, type ObjectTargets, objectMeta, type RoleContext } from './objects.ts';
import { containerMeta, type Pod, podMeta } from './pod.ts';
import type { Service } from './service.ts';

interface Port {
  readonly name?: string;
  readonly port?: number;
  readonly protocol?: string;
  readonly appProtocol?: string;
}

interface Backend {
  readonly hostname?: string;
  readonly nodeName?: string;
  readonly targetRef?: { kind?: string; name?: string; namespace?: string };
}

interface Address extends Backend {
  readonly ip: string;
}

interface Endpoints extends KubernetesObject {
  readonly subsets?: { addresses?: Address[]; notReadyAddresses?: Address[]; ports?: Port[] }[];
}

interface SliceEndpoint extends Backend {
  readonly addresses: string[];
  readonly conditions?: { ready?: boolean; serving?: boolean; terminating?: boolean };
  readonly zone?: string;
  readonly deprecatedTopology?: Tags;
}

interface EndpointSlice extends KubernetesObject {
  readonly addressType?: string;
  readonly endpoints?: SliceEndpoint[] | null;
  readonly ports?: Port[] | null;
}

interface Endpoint {
  readonly host: string;
  readonly port: Port;
  readonly backend: Backend;
  readonly meta: Meta;
}

export function endpointsTargets(object: Endpoints, context: RoleContext): ObjectTargets {
  const endpoint = (backend: Address, port: Port, isReady: boolean): Endpoint => ({
    host: backend.ip,
    port,
    backend,
    meta: {
      endpoint_ready: isReady,
      endpoint_port_name: port.name,
      endpoint_port_protocol: port.protocol,
      endpoint_hostname: backend.hostname,
      endpoint_node_name: backend.nodeName,
      endpoint_address_target_kind: backend.targetRef?.kind,
      endpoint_address_target_name: backend.targetRef?.name,
    },
  });
  const endpoints = (object.subsets ?? []).flatMap(({ addresses = [], notReadyAddresses = [], ports = [] }) =>
    ports.flatMap((port) => [
      ...addresses.map((address) => endpoint(address, port, true)),
      ...notReadyAddresses.map((address) => endpoint(address, port, false)),
    ]),
  );
  const service = context.find('service', object.metadata.name, object.metadata.namespace);
  return {
    labels: { ...objectMeta('service', service), ...objectMeta('endpoints', object) },
    targets: joinPods(endpoints, context),
  };
}

export function endpointSliceTargets(slice: EndpointSlice, context: RoleContext): ObjectTargets {
  const { metadata, addressType } = slice;
  const service = context.find<Service>(
    'service',
    metadata.labels?.['kubernetes.io/service-name'],
    metadata.namespace,
  );
  const labels = {
    ...objectMeta('service', service),
    ...objectMeta('endpointslice', slice),
    endpointslice_address_type: addressType,
  };
  // A dual-stack service lists each pod in two slices. Only its primary address family is scraped.
  const primaryFamily = service?.spec?.ipFamilyPolicy?.endsWith('DualStack') && service.spec.ipFamilies?.[0];
  if (primaryFamily && primaryFamily !== addressType) return { labels, targets: [] };
  const endpoints = (slice.endpoints ?? []).flatMap((backend) =>
    (slice.ports ?? []).flatMap((port) =>
      backend.addresses.map((host) => ({ host, port, backend, meta: sliceMeta(backend, port) })),
    ),
  );
  return { labels, targets: joinPods(endpoints, context) };
}

function sliceMeta(endpoint: SliceEndpoint, port: Port): Meta {
  return {
    endpointslice_port: port.port,
    endpointslice_port_name: port.name,
    endpointslice_port_protocol: port.protocol,
    endpointslice_port_app_protocol: port.appProtocol,
    endpointslice_endpoint_conditions_ready: endpoint.conditions?.ready,
    endpointslice_endpoint_conditions_serving: endpoint.conditions?.serving,
    endpointslice_endpoint_conditions_terminating: endpoint.conditions?.terminating,
    endpointslice_endpoint_hostname: endpoint.hostname,
    endpointslice_endpoint_node_name: endpoint.nodeName,
    endpointslice_endpoint_zone: endpoint.zone,
    endpointslice_address_target_kind: endpoint.targetRef?.kind,
    endpointslice_address_target_name: endpoint.targetRef?.name,
    ...tagMeta(
      'endpointslice_endpoint_topology_',
      endpoint.deprecatedTopology,
      'endpointslice_endpoint_topology_present_',
    ),
  };
}

/** Adds node and pod labels, and a target for each container port that the service does not expose. */
function joinPods(endpoints: readonly Endpoint[], context: RoleContext): Meta[] {
  const exposed = new Map<Pod, Set<number | undefined>>();
  const targets = endpoints.map(
    ({ host, port: { port, protocol = '' }, backend: { targetRef, nodeName }, meta }): Meta => {
      const node = context.find(
        'node',
        nodeName ?? (targetRef?.kind === 'Node' ? targetRef.name : undefined),
      );
      const target = {
        __address__: port === undefined ? host : hostPort(host, port),
        ...meta,
        ...objectMeta('node', node),
      };
      const pod = targetRef?.kind === 'Pod' && context.find<Pod>('pod', targetRef.name, targetRef.namespace);
      if (!pod) return target;
      exposed.set(pod, (exposed.get(pod) ?? new Set<number | undefined>()).add(port));
      for (const container of pod.containers) {
        const match = container.ports.find(({ containerPort }) => containerPort === port);
        if (match) Object.assign(target, containerMeta(container, { ...match, protocol }));
      }
      return Object.assign(target, podMeta(pod, context));
    },
  );
  for (const [pod, ports] of exposed) {
    if (!pod.ip) continue;
    for (const container of pod.containers) {
      for (const port of container.ports.filter(({ containerPort }) => !ports.has(containerPort))) {
        targets.push({
          __address__: hostPort(pod.ip, port.containerPort),
          ...containerMeta(container, port),
          ...podMeta(pod, context),
        });
      }
    }
  }
  return targets;
}
