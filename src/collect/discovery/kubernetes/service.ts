/** The `service` role: one target per service port. */
import { type KubernetesObject, type ObjectTargets, objectMeta } from './objects.ts';

export interface Service extends KubernetesObject {
  readonly spec?: {
    type?: string;
    clusterIP?: string;
    externalName?: string;
    loadBalancerIP?: string;
    ipFamilyPolicy?: string;
    ipFamilies?: string[];
    ports?: { name?: string; port: number; protocol?: string }[];
  };
  readonly status?: { loadBalancer?: { ingress?: { ip?: string }[] } };
}

export function serviceTargets(service: Service): ObjectTargets {
  const { metadata, spec = {}, status } = service;
  const assignedIps = status?.loadBalancer?.ingress?.flatMap(({ ip }) => ip || []).join(',');
  return {
    labels: {
      ...objectMeta('service', service),
      ...(spec.type === 'ExternalName'
        ? { service_external_name: spec.externalName }
        : { service_cluster_ip: spec.clusterIP }),
      service_type: spec.type,
      ...(spec.type === 'LoadBalancer' && {
        service_loadbalancer_ip: spec.loadBalancerIP,
        service_loadbalancer_ips: assignedIps && `,${assignedIps},`,
      }),
    },
    targets: (spec.ports ?? []).map(({ name, port, protocol }) => ({
      __address__: `${metadata.name}.${metadata.namespace}.svc:${port}`,
      service_port_name: name,
      service_port_number: port,
      service_port_protocol: protocol,
    })),
  };
}
