/** `ionos_sd_configs`: lists the servers of one data center. */
import { allPages, listIn } from './api_client.ts';
import type { IonosSdConfig } from './config/clouds_hosting.ts';
import { enclosed, hostPort, type Meta, tagMeta } from './meta_labels.ts';
import { pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

interface Collection<T> {
  readonly id?: string;
  readonly items?: T[] | null;
  readonly _links?: { next?: string };
}

interface Server {
  readonly id: string;
  readonly metadata?: { state?: string };
  readonly properties?: {
    name?: string;
    type?: string;
    vmState?: string;
    cpuFamily?: string;
    availabilityZone?: string;
    bootCdrom?: { id?: string } | null;
    bootVolume?: { id?: string } | null;
  };
  readonly entities?: {
    nics?: Collection<{ properties?: { name?: string | null; ips?: string[] | null } }>;
    volumes?: Collection<{ properties?: { image?: string | null } }>;
  };
}

export function createIonosDiscovery(config: IonosSdConfig, deps: DiscoveryDeps): Discovery {
  const root = process.env['TORCHRING_IONOS_ENDPOINT'] || 'https://api.ionos.com';
  const serversUrl = `${root}/cloudapi/v6/datacenters/${encodeURIComponent(config.datacenterId)}/servers`;
  // Prometheus reads this variable too. It is for users who belong to several contracts.
  const contract = process.env['IONOS_CONTRACT_NUMBER'];
  const headers = contract ? { 'x-contract-number': contract } : {};
  return pollingDiscovery(config, deps, (api) => ({
    list: (signal) =>
      allPages(async (token) => {
        const offset = Number(token);
        // Depth 3 includes the properties of each server's interfaces and volumes.
        const url = `${serversUrl}?depth=3&offset=${offset}&limit=1000&pretty=false`;
        const page = await api.json<Collection<Server> | null>({ url, headers }, signal);
        // The collection of an empty data center may have an ID, but no `items`.
        const servers = page?.id && page.items === undefined ? [] : listIn<Server>(page, 'items');
        return {
          items: servers.map((one) => ({ id: one.id, targets: serverTargets(one, page?.id, config.port) })),
          next: page?._links?.next && String(offset + servers.length),
        };
      }),
  }));
}

function serverTargets(server: Server, collectionId: string | undefined, port: number): Meta[] {
  const { properties, entities } = server;
  // Prometheus lists the last interface first, and scrapes its first address.
  const nics = (entities?.nics?.items ?? []).flatMap((nic) => nic.properties ?? []).toReversed();
  const addressesOf = (some: typeof nics): string[] => some.flatMap(({ ips }) => ips ?? []);
  const addresses = addressesOf(nics);
  if (addresses[0] === undefined) return [];
  const byName = [...Map.groupBy(nics, ({ name }) => name ?? 'unnamed')].map(([name, named]) => [
    name,
    enclosed(addressesOf(named)),
  ]);
  return [
    {
      __address__: hostPort(addresses[0], port),
      server_id: server.id,
      server_servers_id: collectionId,
      server_name: properties?.name,
      server_type: properties?.type,
      server_state: properties?.vmState,
      server_lifecycle: server.metadata?.state,
      server_cpu_family: properties?.cpuFamily,
      server_availability_zone: properties?.availabilityZone,
      server_boot_cdrom_id: properties?.bootCdrom?.id,
      server_boot_volume_id: properties?.bootVolume?.id,
      server_boot_image_id: entities?.volumes?.items?.[0]?.properties?.image,
      server_ip: enclosed(addresses),
      ...tagMeta('server_nic_ip_', Object.fromEntries(byName)),
    },
  ];
}
