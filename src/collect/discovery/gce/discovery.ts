/** `gce_sd_configs`: lists the Compute Engine instances of one zone. */

import { httpClient } from '../../../lib/config/index.ts';
import { googleTokens } from '../../../lib/http/index.ts';
import { allPages, queryString } from '../api_client.ts';
import type { GceSdConfig } from '../config/clouds_enterprise.ts';
import { enclosedIfAny, hostPort, type Meta, type Tags, tagMeta } from '../meta_labels.ts';
import { pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { tokenClient } from '../token_client.ts';

interface Instance {
  readonly id: string;
  readonly name: string;
  readonly zone?: string;
  readonly status?: string;
  readonly machineType?: string;
  readonly labels?: Tags;
  readonly tags?: { items?: string[] };
  readonly metadata?: { items?: { key: string; value?: string }[] };
  readonly networkInterfaces?: {
    name: string;
    network?: string;
    subnetwork?: string;
    networkIP?: string;
    accessConfigs?: { type?: string; natIP?: string }[];
  }[];
}

export function createGceDiscovery(config: GceSdConfig, deps: DiscoveryDeps): Discovery {
  const { project, zone, filter } = config;
  const root = process.env['TORCHRING_GCE_ENDPOINT'] || 'https://compute.googleapis.com';
  const url = `${root}/compute/v1/projects/${encodeURIComponent(project)}/zones/${encodeURIComponent(zone)}/instances`;
  const httpClientConfig = { ...httpClient().initial(), proxyFromEnvironment: true };
  return pollingDiscovery({ ...config, httpClientConfig }, deps, (api) => {
    const get = tokenClient(api, () => googleTokens('compute.readonly'));
    return {
      list: (signal) =>
        allPages(async (pageToken) => {
          const { items = [], nextPageToken } = await get<{ items?: Instance[]; nextPageToken?: string }>(
            `${url}?${queryString({ filter, pageToken })}`,
            signal,
          );
          return {
            items: items.map((instance) => ({ id: instance.id, targets: targetsOf(instance, config) })),
            next: nextPageToken,
          };
        }),
    };
  });
}

function targetsOf(instance: Instance, config: GceSdConfig): Meta[] {
  const { networkInterfaces = [], tags, metadata } = instance;
  const [primary] = networkInterfaces;
  if (primary === undefined) return [];
  const access = primary.accessConfigs?.[0];
  return [
    {
      __address__: hostPort(primary.networkIP ?? '', config.port),
      project: config.project,
      zone: instance.zone,
      instance_id: instance.id,
      instance_name: instance.name,
      instance_status: instance.status,
      machine_type: instance.machineType,
      network: primary.network,
      subnetwork: primary.subnetwork,
      private_ip: primary.networkIP,
      public_ip: access?.type === 'ONE_TO_ONE_NAT' ? access.natIP : undefined,
      tags: enclosedIfAny(tags?.items, config.tagSeparator),
      ...tagMeta(
        'interface_ipv4_',
        Object.fromEntries(networkInterfaces.map(({ name, networkIP }) => [name, networkIP])),
      ),
      ...tagMeta(
        'metadata_',
        Object.fromEntries((metadata?.items ?? []).map(({ key, value }) => [key, value])),
      ),
      ...tagMeta('label_', instance.labels),
    },
  ];
}
