/** `digitalocean_sd_configs`: lists droplets or managed databases. */
import { type ApiClient, allPages, listIn } from './api_client.ts';
import type { DigitalOceanSdConfig } from './config/clouds_hosting.ts';
import { enclosedIfAny, hostPort, type Meta } from './meta_labels.ts';
import { type ListedObject, pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

interface Resource {
  readonly id: number | string;
  readonly name: string;
  readonly status: string;
  readonly tags?: string[] | null;
}

interface Droplet extends Resource {
  readonly networks?: Partial<Record<'v4' | 'v6', { type: string; ip_address: string }[]>>;
  readonly image?: { slug: string | null; name: string };
  readonly region?: { slug: string };
  readonly size_slug: string;
  readonly vpc_uuid?: string;
  readonly features?: string[];
}

interface Database extends Resource {
  readonly engine: string;
  readonly version: string;
  readonly region: string;
  readonly size: string;
  readonly num_nodes: number;
  readonly connection?: { host: string };
  readonly private_connection?: { host: string };
}

export function createDigitalOceanDiscovery(config: DigitalOceanSdConfig, deps: DiscoveryDeps): Discovery {
  return pollingDiscovery(config, deps, (api) => ({
    list: (signal) =>
      config.role === 'databases'
        ? list(config, databaseTargets, api, signal)
        : list(config, dropletTargets, api, signal),
  }));
}

function list<T extends Resource>(
  { role, port }: DigitalOceanSdConfig,
  targetsOf: (resource: T, port: number) => Meta[],
  api: ApiClient,
  signal: AbortSignal,
): Promise<ListedObject[]> {
  const root = process.env['TORCHRING_DIGITALOCEAN_ENDPOINT'] || 'https://api.digitalocean.com';
  const seen = new Set<Resource['id']>();
  return allPages(async (token) => {
    const page = Number(token || 1);
    const url = `${root}/v2/${role}?page=${page}&per_page=100`;
    const body = await api.json<{ links?: { pages?: { next?: string } } }>({ url }, signal);
    const added = listIn<T>(body, role).filter(({ id }) => !seen.has(id));
    for (const { id } of added) seen.add(id);
    // A page of databases may have no link to the next one.
    const hasMore = Boolean(body.links?.pages?.next) || (role === 'databases' && added.length > 0);
    return {
      items: added.map((one) => ({ id: String(one.id), targets: targetsOf(one, port) })),
      next: hasMore ? String(page + 1) : undefined,
    };
  });
}

function dropletTargets(droplet: Droplet, port: number): Meta[] {
  const { networks, features, tags } = droplet;
  if (!networks?.v4?.length) return [];
  const address = (version: 'v4' | 'v6', type: string): string =>
    networks[version]?.find((one) => one.type === type)?.ip_address ?? '';
  return [
    {
      __address__: hostPort(address('v4', 'public'), port),
      droplet_id: droplet.id,
      droplet_name: droplet.name,
      image: droplet.image?.slug,
      image_name: droplet.image?.name,
      private_ipv4: address('v4', 'private'),
      public_ipv4: address('v4', 'public'),
      public_ipv6: address('v6', 'public'),
      region: droplet.region?.slug,
      size: droplet.size_slug,
      status: droplet.status,
      vpc: droplet.vpc_uuid,
      features: enclosedIfAny(features),
      tags: enclosedIfAny(tags),
    },
  ];
}

function databaseTargets(database: Database, port: number): Meta[] {
  const host = database.private_connection?.host || database.connection?.host;
  return [
    {
      __address__: host && hostPort(host, port),
      db_id: database.id,
      db_name: database.name,
      db_engine: database.engine,
      db_version: database.version,
      db_status: database.status,
      db_region: database.region,
      db_size: database.size,
      db_num_nodes: database.num_nodes,
      db_host: database.connection?.host,
      db_private_host: database.private_connection?.host,
      // Prometheus does not sanitize these names.
      ...Object.fromEntries((database.tags ?? []).map((tag) => [`db_tag_${tag}`, true])),
    },
  ];
}
