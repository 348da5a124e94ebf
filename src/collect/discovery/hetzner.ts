/** `hetzner_sd_configs`: lists cloud servers (`hcloud`) or dedicated servers (`robot`). */
import { type ApiClient, allPages, listIn, queryString } from './api_client.ts';
import type { HetznerSdConfig } from './config/clouds_hosting.ts';
import { hostPort, type Meta, type Tags, tagMeta } from './meta_labels.ts';
import { type ListedObject, pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

interface CloudServer {
  readonly id: number;
  readonly name: string;
  readonly status: string;
  readonly public_net: { ipv4: { ip: string } | null; ipv6: { ip: string } | null };
  readonly private_net?: { network: number; ip: string }[];
  readonly location?: { name: string; network_zone: string };
  readonly server_type: { name: string; cores: number; cpu_type: string; memory: number; disk: number };
  readonly image: Record<'name' | 'description' | 'os_version' | 'os_flavor', string | null> | null;
  readonly labels: Tags;
}

interface RobotServer {
  readonly server_number: number;
  readonly server_name: string;
  readonly server_ip: string | null;
  readonly dc: string | null;
  readonly status: string;
  readonly product: string;
  readonly cancelled: boolean;
  readonly subnet: { ip: string; mask: string }[] | null;
}

const endpointOr = (url: string): string => process.env['TORCHRING_HETZNER_ENDPOINT'] || url;

export function createHetznerDiscovery(config: HetznerSdConfig, deps: DiscoveryDeps): Discovery {
  const list = config.role === 'robot' ? listRobot : listCloud;
  return pollingDiscovery(config, deps, (api) => ({ list: (signal) => list(config, api, signal) }));
}

async function listCloud(
  { labelSelector, port }: HetznerSdConfig,
  api: ApiClient,
  signal: AbortSignal,
): Promise<ListedObject[]> {
  const list = <T>(name: string, selector = ''): Promise<T[]> =>
    allPages(async (page) => {
      const query = queryString({ page, per_page: '50', label_selector: selector });
      const url = `${endpointOr('https://api.hetzner.cloud')}/v1/${name}?${query}`;
      const body = await api.json<{ meta?: { pagination?: { next_page: number | null } } }>({ url }, signal);
      return { items: listIn<T>(body, name), next: String(body.meta?.pagination?.next_page || '') };
    });
  const servers = await list<CloudServer>('servers', labelSelector);
  const networks = await list<{ id: number; name: string }>('networks');
  const networkNames = new Map(networks.map(({ id, name }) => [id, name]));
  return servers.map((server) => ({
    id: String(server.id),
    targets: [cloudMeta(server, networkNames, port)],
  }));
}

function cloudMeta(server: CloudServer, networkNames: ReadonlyMap<number, string>, port: number): Meta {
  const { location, image, server_type: type } = server;
  const address = server.public_net.ipv4?.ip;
  const privateAddresses = (server.private_net ?? [])
    .filter(({ network }) => networkNames.has(network))
    .map(({ network, ip }) => [networkNames.get(network), ip]);
  return {
    __address__: address && hostPort(address, port),
    role: 'hcloud',
    server_id: server.id,
    server_name: server.name,
    server_status: server.status,
    public_ipv4: address,
    public_ipv6_network: server.public_net.ipv6?.ip,
    hcloud_location: location?.name,
    hcloud_location_network_zone: location?.network_zone,
    hcloud_datacenter_location: location?.name,
    hcloud_datacenter_location_network_zone: location?.network_zone,
    hcloud_server_type: type.name,
    hcloud_cpu_cores: type.cores,
    hcloud_cpu_type: type.cpu_type,
    hcloud_memory_size_gb: Math.trunc(type.memory),
    hcloud_disk_size_gb: type.disk,
    hcloud_image_name: image?.name,
    hcloud_image_description: image?.description,
    hcloud_image_os_version: image?.os_version,
    hcloud_image_os_flavor: image?.os_flavor,
    ...tagMeta('hcloud_private_ipv4_', Object.fromEntries(privateAddresses)),
    ...tagMeta('hcloud_label_', server.labels, 'hcloud_labelpresent_'),
  };
}

async function listRobot(
  { port }: HetznerSdConfig,
  api: ApiClient,
  signal: AbortSignal,
): Promise<ListedObject[]> {
  const url = `${endpointOr('https://robot-ws.your-server.de')}/server`;
  return listIn<{ server: RobotServer }>(await api.json({ url }, signal)).map(({ server }) => {
    const ipv6 = server.subnet?.find(({ ip }) => ip.includes(':'));
    const meta = {
      __address__: hostPort(server.server_ip ?? '', port),
      role: 'robot',
      server_id: server.server_number,
      server_name: server.server_name,
      server_status: server.status,
      public_ipv4: server.server_ip,
      public_ipv6_network: ipv6 && `${ipv6.ip}/${ipv6.mask}`,
      datacenter: server.dc?.toLowerCase(),
      robot_datacenter: server.dc?.toLowerCase(),
      robot_product: server.product,
      robot_cancelled: server.cancelled,
    };
    return { id: String(server.server_number), targets: [meta] };
  });
}
