/** Access to the Docker Engine API, for container and Swarm discovery. */
import { httpClient } from '../../../lib/config/index.ts';
import { queryString } from '../api_client.ts';
import type { DockerSdConfig, DockerSwarmSdConfig } from '../config/hosts.ts';
import { type Meta, type Tags, tagMeta } from '../meta_labels.ts';
import { type ListedObject, pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';

export type ListResource = <T>(path: string, filters?: DockerSdConfig['filters']) => Promise<T[]>;

export const socketPathOf = (host: string): string | undefined => /^unix:\/\/(.+)/.exec(host)?.[1];

/** Paths carry no API version, so every daemon responds in its own. */
export function engineDiscovery(
  config: DockerSdConfig | DockerSwarmSdConfig,
  deps: DiscoveryDeps,
  read: (list: ListResource) => Promise<ListedObject[]>,
): Discovery {
  const socketPath = socketPathOf(config.host);
  const root = socketPath ? 'http://localhost' : config.host.replace(/^tcp:/, 'http:').replace(/\/$/, '');
  const httpClientConfig = socketPath ? httpClient().initial() : config.httpClientConfig;
  return pollingDiscovery({ ...config, httpClientConfig, socketPath }, deps, (api) => ({
    list: (signal) =>
      read((path, filters = []) => api.json({ url: `${root}/${path}${filterQuery(filters)}` }, signal)),
  }));
}

function filterQuery(filters: DockerSdConfig['filters']): string {
  if (filters.length === 0) return '';
  const byName: Record<string, object> = {};
  for (const { name, values } of filters) {
    for (const value of values) byName[name] = { ...byName[name], [value]: true };
  }
  return `?${queryString({ filters: JSON.stringify(byName) })}`;
}

interface Network {
  readonly Id: string;
  readonly Name: string;
  readonly Scope?: string;
  readonly Internal?: boolean;
  readonly Ingress?: boolean;
  readonly Labels?: Tags;
}

/** The labels of each network, by ID. */
export async function listNetworks(list: ListResource): Promise<ReadonlyMap<string, Meta>> {
  const metaOf = (network: Network): Meta => ({
    network_id: network.Id,
    network_name: network.Name,
    network_scope: network.Scope,
    network_internal: network.Internal ?? false,
    network_ingress: network.Ingress ?? false,
    ...tagMeta('network_label_', network.Labels),
  });
  return new Map((await list<Network>('networks')).map((network) => [network.Id, metaOf(network)]));
}
