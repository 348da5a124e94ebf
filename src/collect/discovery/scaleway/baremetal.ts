/** Scaleway's role `baremetal`. */
import type { ScalewaySdConfig } from '../config/clouds_hosting.ts';
import { canonicalIp, enclosedIfAny, hostPort } from '../meta_labels.ts';
import type { ListedObject } from '../polling.ts';
import type { ListAll } from './lists.ts';

interface Server {
  readonly id: string;
  readonly name: string;
  readonly zone: string;
  readonly status: string;
  readonly project_id: string;
  readonly offer_id: string;
  readonly install?: { os_id: string } | null;
  readonly tags?: string[] | null;
  readonly ips?: { version: 'IPv4' | 'IPv6'; address: string }[] | null;
}

export async function listBaremetal(config: ScalewaySdConfig, list: ListAll): Promise<ListedObject[]> {
  const root = `baremetal/v1/zones/${config.zone}`;
  const servers = await list<Server>(`${root}/servers`, { name: config.nameFilter, tags: config.tagsFilter });
  const offers = await list<{ id: string; name: string }>(`${root}/offers`);
  const systems = await list<{ id: string; name: string; version: string }>(`${root}/os`);
  return servers.map((server) => {
    const system = systems.find(({ id }) => id === server.install?.os_id);
    const [ipv4, ipv6] = ['IPv4', 'IPv6'].map((family) => {
      const ip = server.ips?.find(({ version }) => version === family);
      return ip && canonicalIp(ip.address);
    });
    const address = ipv4 ?? ipv6;
    const meta = {
      __address__: address && hostPort(address, config.port),
      baremetal_id: server.id,
      baremetal_name: server.name,
      baremetal_zone: server.zone,
      baremetal_status: server.status,
      baremetal_project_id: server.project_id,
      baremetal_type: offers.find(({ id }) => id === server.offer_id)?.name,
      baremetal_os_name: system?.name,
      baremetal_os_version: system?.version,
      baremetal_public_ipv4: ipv4,
      baremetal_public_ipv6: ipv6,
      baremetal_tags: enclosedIfAny(server.tags),
    };
    return { id: server.id, targets: [meta] };
  });
}
