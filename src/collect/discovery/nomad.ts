/** `nomad_sd_configs`: lists the services of Nomad's own registry. */
import { type ApiClient, listIn, queryString } from './api_client.ts';
import type { NomadSdConfig } from './config/registries.ts';
import { enclosedIfAny, hostPort, type Meta } from './meta_labels.ts';
import { type ListedObject, pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

interface NamespaceServices {
  readonly Namespace: string;
  readonly Services: { ServiceName: string }[] | null;
}

interface Registration {
  readonly ID: string;
  readonly ServiceName: string;
  readonly Namespace: string;
  readonly NodeID: string;
  readonly Datacenter: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags: string[] | null;
}

export function createNomadDiscovery(config: NomadSdConfig, deps: DiscoveryDeps): Discovery {
  const socketPath = /^unix:\/\/(.+)/.exec(config.server)?.[1];
  const server = socketPath ? 'http://localhost' : config.server.replace(/\/+$/, '');
  return pollingDiscovery({ ...config, socketPath }, deps, (api) => ({
    list: (signal) =>
      listServices({ ...config, server }, api, signal).catch((error: unknown) => {
        if (!signal.aborted) deps.metrics.providers.nomadFailures.inc();
        throw error;
      }),
  }));
}

async function listServices(
  config: NomadSdConfig,
  api: ApiClient,
  signal: AbortSignal,
): Promise<ListedObject[]> {
  const { server, region, allowStale, tagSeparator } = config;
  const list = async <T>(path: string, namespace: string): Promise<T[]> => {
    const query = queryString({ namespace, region, stale: allowStale ? 'true' : '' });
    return listIn(await api.json({ url: `${server}/v1/${path}?${query}` }, signal));
  };
  const objects: ListedObject[] = [];
  for (const { Namespace, Services } of await list<NamespaceServices>('services', config.namespace)) {
    for (const { ServiceName } of Services ?? []) {
      for (const one of await list<Registration>(`service/${encodeURIComponent(ServiceName)}`, Namespace))
        objects.push({ id: `${Namespace}/${one.ID}`, targets: [registrationMeta(one, tagSeparator)] });
    }
  }
  return objects;
}

const registrationMeta = (one: Registration, tagSeparator: string): Meta => ({
  __address__: hostPort(one.Address, one.Port),
  address: one.Address,
  dc: one.Datacenter,
  namespace: one.Namespace,
  node_id: one.NodeID,
  service: one.ServiceName,
  service_address: one.Address,
  service_id: one.ID,
  service_port: one.Port,
  tags: enclosedIfAny(one.Tags, tagSeparator),
});
