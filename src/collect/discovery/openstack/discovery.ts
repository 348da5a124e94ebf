/** `openstack_sd_configs`: lists instances, hypervisors or load balancers. */
import { httpClient } from '../../../lib/config/index.ts';
import type { OpenstackSdConfig } from '../config/clouds_enterprise.ts';
import { hostPort, type Tags, tagMeta } from '../meta_labels.ts';
import { type ListedObject, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { type ListCollection, openSession } from './session.ts';

type Texts<Name extends string> = Readonly<Record<Name, string>>;

interface Server extends Texts<'id' | 'name' | 'status' | 'tenant_id' | 'user_id'> {
  readonly flavor?: { id?: string; original_name?: string };
  /** Empty for a server that boots from a volume. */
  readonly image?: { id: string } | '';
  readonly metadata: Tags;
  readonly addresses?: Record<string, { addr: string }[]>;
}

interface LoadBalancer
  extends Texts<'id' | 'name' | 'project_id' | 'provider' | 'vip_address' | 'vip_port_id'> {
  readonly operating_status: string;
  readonly provisioning_status: string;
  readonly availability_zone: string | null;
  readonly tags?: string[];
}

interface Listener {
  readonly protocol: string;
  readonly protocol_port: number;
  readonly loadbalancers: { id: string }[];
}

type Hypervisor = Texts<'id' | 'host_ip' | 'hypervisor_hostname' | 'hypervisor_type' | 'state' | 'status'>;
type FloatingIp = Texts<'port_id' | 'fixed_ip_address' | 'floating_ip_address'>;

const roles = { instance: listInstances, hypervisor: listHypervisors, loadbalancer: listLoadBalancers };

export function createOpenstackDiscovery(config: OpenstackSdConfig, deps: DiscoveryDeps): Discovery {
  const { role = 'instance', tlsConfig } = config;
  const httpClientConfig = { ...httpClient().initial(), tlsConfig };
  return pollingDiscovery({ ...config, httpClientConfig }, deps, (api) => ({
    list: async (signal) => roles[role](await openSession(config, api, signal), config),
  }));
}

const attachedFloatingIps = async (list: ListCollection): Promise<FloatingIp[]> =>
  (await list<FloatingIp>('network', 'floatingips', 'floatingips')).filter((ip) => ip.port_id);

/** One target for each fixed address of a server. */
async function listInstances(
  list: ListCollection,
  { allTenants, port }: OpenstackSdConfig,
): Promise<ListedObject[]> {
  const ports = await list<Texts<'id' | 'device_id'>>('network', 'ports?fields=id&fields=device_id', 'ports');
  const devices = new Map(ports.map((one) => [one.id, one.device_id]));
  const publicIps = new Map(
    (await attachedFloatingIps(list))
      .filter((ip) => ip.fixed_ip_address && devices.has(ip.port_id))
      .map((ip) => [`${devices.get(ip.port_id)} ${ip.fixed_ip_address}`, ip.floating_ip_address]),
  );
  const floating = new Set(publicIps.values());
  const servers = await list<Server>(
    'compute',
    `servers/detail${allTenants ? '?all_tenants=true' : ''}`,
    'servers',
  );
  return servers.map((server) => ({
    id: server.id,
    targets: Object.entries(server.addresses ?? {}).flatMap(([pool, addresses]) =>
      addresses
        .filter(({ addr }) => !floating.has(addr))
        .map(({ addr }) => ({
          __address__: hostPort(addr, port),
          address_pool: pool,
          private_ip: addr,
          public_ip: publicIps.get(`${server.id} ${addr}`),
          instance_id: server.id,
          instance_name: server.name,
          instance_status: server.status,
          instance_flavor: server.flavor?.original_name ?? server.flavor?.id,
          instance_image: server.image ? server.image.id : undefined,
          project_id: server.tenant_id,
          user_id: server.user_id,
          ...tagMeta('tag_', server.metadata),
        })),
    ),
  }));
}

async function listHypervisors(list: ListCollection, { port }: OpenstackSdConfig): Promise<ListedObject[]> {
  return (await list<Hypervisor>('compute', 'os-hypervisors/detail', 'hypervisors')).map((one) => {
    const meta = {
      __address__: hostPort(one.host_ip ?? '', port),
      hypervisor_id: one.id,
      hypervisor_host_ip: one.host_ip,
      hypervisor_hostname: one.hypervisor_hostname,
      hypervisor_state: one.state,
      hypervisor_status: one.status,
      hypervisor_type: one.hypervisor_type,
    };
    return { id: String(one.id), targets: [meta] };
  });
}

/** A load balancer is a target if it has a listener for Prometheus. The first one gives the port. */
async function listLoadBalancers(list: ListCollection): Promise<ListedObject[]> {
  const ports = new Map(
    (await list<Listener>('load-balancer', 'lbaas/listeners', 'listeners'))
      .filter(({ protocol }) => protocol === 'PROMETHEUS')
      .flatMap((listener) => listener.loadbalancers.map(({ id }) => [id, listener.protocol_port] as const))
      .reverse(),
  );
  const publicIps = new Map(
    (await attachedFloatingIps(list)).map((ip) => [ip.port_id, ip.floating_ip_address]),
  );
  return (await list<LoadBalancer>('load-balancer', 'lbaas/loadbalancers', 'loadbalancers')).flatMap(
    (one) => {
      const port = ports.get(one.id);
      if (port === undefined) return [];
      const meta = {
        __address__: hostPort(one.vip_address ?? '', port),
        loadbalancer_id: one.id,
        loadbalancer_name: one.name,
        loadbalancer_operating_status: one.operating_status,
        loadbalancer_provisioning_status: one.provisioning_status,
        loadbalancer_availability_zone: one.availability_zone,
        loadbalancer_vip: one.vip_address,
        loadbalancer_floating_ip: publicIps.get(one.vip_port_id),
        loadbalancer_provider: one.provider,
        loadbalancer_tags: one.tags?.join(','),
        project_id: one.project_id,
      };
      return { id: one.id, targets: [meta] };
    },
  );
}
