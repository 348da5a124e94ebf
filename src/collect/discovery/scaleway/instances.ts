/** Scaleway's role `instance`. */
import type { ScalewaySdConfig } from '../config/clouds_hosting.ts';
import { canonicalIp, enclosedIfAny, hostPort, type Meta } from '../meta_labels.ts';
import type { ListedObject } from '../polling.ts';
import type { ListAll } from './lists.ts';

/** Keeps the URL of a request to the IPAM API near 2.5 kB. */
const nicsPerRequest = 50;

interface PublicIp {
  readonly address: string;
  readonly family?: 'inet' | 'inet6';
}

interface Server {
  readonly id: string;
  readonly name: string;
  readonly hostname: string;
  readonly organization: string;
  readonly project: string;
  readonly state: string;
  readonly boot_type: string;
  readonly commercial_type: string;
  readonly tags?: string[] | null;
  readonly image?: Record<'id' | 'name' | 'arch', string> | null;
  readonly location?: Record<'cluster_id' | 'hypervisor_id' | 'node_id', string> | null;
  readonly security_group?: Record<'id' | 'name', string> | null;
  readonly private_ip?: string | null;
  readonly public_ip?: PublicIp | null;
  readonly public_ips?: PublicIp[] | null;
  readonly ipv6?: { address: string } | null;
  readonly private_nics?: { id: string }[] | null;
}

interface ManagedIp {
  /** With a prefix length. */
  readonly address: string;
  readonly is_ipv6: boolean;
  readonly resource?: { id: string } | null;
}

export async function listInstances(config: ScalewaySdConfig, list: ListAll): Promise<ListedObject[]> {
  const { zone, nameFilter: name, tagsFilter, port } = config;
  const region = zone.replace(/-\d+$/, '');
  const servers = await list<Server>(`instance/v1/zones/${zone}/servers`, { name, tags: tagsFilter.join() });
  const nicIds = (server: Server): string[] =>
    ownAddress(server) ? [] : (server.private_nics ?? []).map(({ id }) => id);
  const byNic = await nicAddresses(servers.flatMap(nicIds), region, list);
  return servers.map((server) => {
    const [nicAddress] = nicIds(server).flatMap((id) => byNic.get(id) ?? []);
    const address = ownAddress(server) || nicAddress;
    if (!address) return { id: server.id, targets: [] };
    const meta = {
      ...serverMeta(server),
      __address__: hostPort(canonicalIp(address), port),
      instance_private_ipv4: server.private_ip || nicAddress,
      instance_zone: zone,
      instance_region: region,
    };
    return { id: server.id, targets: [meta] };
  });
}

const ownAddress = (server: Server): string | undefined =>
  server.private_ip ?? server.public_ip?.address ?? server.ipv6?.address;

/** Only the IPAM API knows the addresses in private networks. It needs a further permission, so it is called only if necessary. */
async function nicAddresses(ids: string[], region: string, list: ListAll): Promise<Map<string, string>> {
  const addresses = new Map<string, string>();
  for (let start = 0; start < ids.length; start += nicsPerRequest) {
    const ips = await list<ManagedIp>(`ipam/v1/regions/${region}/ips`, {
      resource_ids: ids.slice(start, start + nicsPerRequest),
      resource_types: 'instance_private_nic',
    });
    for (const { resource, address, is_ipv6 } of ips)
      if (resource && !is_ipv6) addresses.set(resource.id, address.replace(/\/\d+$/, ''));
  }
  return addresses;
}

function serverMeta(server: Server): Meta {
  const { image, location, security_group: group, public_ip: publicIp } = server;
  const publicAddresses = (family: PublicIp['family']): string | undefined =>
    enclosedIfAny(
      server.public_ips?.filter((ip) => ip.family === family).map((ip) => canonicalIp(ip.address)),
    );
  return {
    instance_id: server.id,
    instance_name: server.name,
    instance_hostname: server.hostname,
    instance_organization_id: server.organization,
    instance_project_id: server.project,
    instance_status: server.state,
    instance_boot_type: server.boot_type,
    instance_type: server.commercial_type,
    instance_tags: enclosedIfAny(server.tags),
    instance_image_id: image?.id,
    instance_image_name: image?.name,
    instance_image_arch: image?.arch,
    instance_location_cluster_id: location?.cluster_id,
    instance_location_hypervisor_id: location?.hypervisor_id,
    instance_location_node_id: location?.node_id,
    instance_security_group_id: group?.id,
    instance_security_group_name: group?.name,
    instance_public_ipv4: publicIp?.family === 'inet6' ? undefined : publicIp?.address,
    instance_public_ipv6: server.ipv6 && canonicalIp(server.ipv6.address),
    instance_public_ipv4_addresses: publicAddresses('inet'),
    instance_public_ipv6_addresses: publicAddresses('inet6'),
  };
}
