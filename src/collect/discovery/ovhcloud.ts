/** `ovhcloud_sd_configs`: lists virtual private servers or dedicated servers, with signed requests. */
import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import type { Clock } from '../../lib/base/index.ts';
import { httpClient } from '../../lib/config/index.ts';
import { type ApiClient, listIn, withSecretHeader } from './api_client.ts';
import type { OvhcloudSdConfig } from './config/clouds_hosting.ts';
import { ApiError } from './errors.ts';
import { canonicalIp, type Meta } from './meta_labels.ts';
import { ObjectReader } from './object_reader.ts';
import { pollingDiscovery } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';
import type { Discovery } from './target_group.ts';

const endpoints = new Map([
  ['ovh-eu', 'https://eu.api.ovh.com/1.0'],
  ['ovh-ca', 'https://ca.api.ovh.com/1.0'],
  ['ovh-us', 'https://api.us.ovhcloud.com/1.0'],
  ['kimsufi-eu', 'https://eu.api.kimsufi.com/1.0'],
  ['kimsufi-ca', 'https://ca.api.kimsufi.com/1.0'],
  ['soyoustart-eu', 'https://eu.api.soyoustart.com/1.0'],
  ['soyoustart-ca', 'https://ca.api.soyoustart.com/1.0'],
]);

interface Vps {
  readonly name: string;
  readonly displayName: string | null;
  readonly zone: string;
  readonly cluster: string;
  readonly state: string;
  readonly netbootMode: string;
  readonly offerType: string;
  readonly memoryLimit: number | null;
  readonly vcore: number | null;
  readonly model?: Record<'name' | 'offer' | 'version', string> &
    Record<'vcore' | 'disk' | 'memory' | 'maximumAdditionnalIp', number | null> & {
      datacenter: string[] | null;
    };
}

interface DedicatedServer {
  readonly name: string;
  readonly serverId: number | null;
  readonly state: string;
  readonly commercialRange: string | null;
  readonly linkSpeed: number | null;
  readonly rack: string;
  readonly noIntervention: boolean | null;
  readonly os: string;
  readonly supportLevel: string;
  readonly reverse: string | null;
  readonly datacenter: string;
}

type Get = <T>(path: string) => Promise<T>;

export function createOvhcloudDiscovery(config: OvhcloudSdConfig, deps: DiscoveryDeps): Discovery {
  // The section has no HTTP client settings. Prometheus uses the environment's proxy.
  const plain = { ...httpClient().initial(), proxyFromEnvironment: true };
  const httpClientConfig = withSecretHeader(plain, 'X-Ovh-Consumer', config.consumerKey);
  const listPath = config.service === 'vps' ? '/vps' : '/dedicated/server';
  return pollingDiscovery({ ...config, httpClientConfig }, deps, (api) => {
    const reader = new ObjectReader(config.mechanism, deps);
    return {
      async list(signal, onFailure) {
        const get = await signingClient(config, api, deps.clock, signal);
        const servers = listIn<string>(await get(listPath)).map((id) => ({
          id,
          readTargets: () => serverTargets(config.service, `${listPath}/${encodeURIComponent(id)}`, get),
        }));
        return reader.read(servers, signal, onFailure);
      },
    };
  });
}

/** Prometheus loads a file with an unknown endpoint, so it fails only the refresh. */
function apiRoot({ endpoint }: OvhcloudSdConfig): string {
  const root = endpoint.includes('/') ? endpoint.replace(/\/$/, '') : endpoints.get(endpoint);
  if (root !== undefined) return root;
  const names = [...endpoints.keys()].join(', ');
  throw new ApiError(400, `unknown endpoint "${endpoint}"; use a URL or one of ${names}`);
}

/** A signature includes the time by the API's clock, which is therefore read first. */
async function signingClient(
  config: OvhcloudSdConfig,
  api: ApiClient,
  clock: Clock,
  signal: AbortSignal,
): Promise<Get> {
  const root = apiRoot(config);
  const apiSeconds = await api.json<unknown>({ url: `${root}/auth/time` }, signal);
  if (typeof apiSeconds !== 'number') throw new ApiError(0, 'the response to /auth/time is not a number');
  const readAtMs = clock.monotonicMs();
  return (path) => {
    const url = root + path;
    const timestamp = String(Math.floor(apiSeconds + (clock.monotonicMs() - readAtMs) / 1000));
    const signed = [config.applicationSecret, config.consumerKey, 'GET', url, '', timestamp].join('+');
    const headers = {
      accept: 'application/json',
      'x-ovh-application': config.applicationKey,
      'x-ovh-timestamp': timestamp,
      'x-ovh-signature': `$1$${hash('sha1', signed)}`,
    };
    return api.json({ url, headers }, signal);
  };
}

async function serverTargets(service: string, path: string, get: Get): Promise<Meta[]> {
  const meta = service === 'vps' ? vpsMeta(await get(path)) : dedicatedMeta(await get(path));
  // The list has addresses and networks. Prometheus takes only a /32 for an address, and the last of each family.
  const addresses = listIn<string>(await get(`${path}/ips`))
    .map((entry) => canonicalIp(entry.replace(/\/32$/, '')))
    .filter((address) => address !== '0.0.0.0' && address !== '::');
  const [ipv4, ipv6] = [4, 6].map((family) => addresses.findLast((address) => isIP(address) === family));
  const address = ipv4 ?? ipv6;
  if (address === undefined) throw new ApiError(404, 'the server has no IP address');
  return [{ ...meta, __address__: address, [`${service}_ipv4`]: ipv4, [`${service}_ipv6`]: ipv6 }];
}

const vpsMeta = ({ model, ...vps }: Vps): Meta => ({
  instance: vps.name,
  vps_name: vps.name,
  vps_display_name: vps.displayName,
  vps_zone: vps.zone,
  vps_cluster: vps.cluster,
  vps_state: vps.state,
  vps_netboot_mode: vps.netbootMode,
  vps_offer_type: vps.offerType,
  vps_memory_limit: vps.memoryLimit ?? 0,
  vps_vcore: vps.vcore ?? 0,
  vps_offer: model?.offer,
  vps_version: model?.version,
  vps_model_name: model?.name,
  vps_model_vcore: model?.vcore ?? 0,
  vps_disk: model?.disk ?? 0,
  vps_memory: model?.memory ?? 0,
  vps_maximum_additional_ip: model?.maximumAdditionnalIp ?? 0,
  // Go's format of a list.
  vps_datacenter: `[${(model?.datacenter ?? []).join(' ')}]`,
});

const dedicatedMeta = (server: DedicatedServer): Meta => ({
  instance: server.name,
  dedicated_server_name: server.name,
  dedicated_server_server_id: server.serverId ?? 0,
  dedicated_server_state: server.state,
  dedicated_server_commercial_range: server.commercialRange,
  dedicated_server_link_speed: server.linkSpeed ?? 0,
  dedicated_server_rack: server.rack,
  dedicated_server_no_intervention: server.noIntervention ?? false,
  dedicated_server_os: server.os,
  dedicated_server_support_level: server.supportLevel,
  dedicated_server_reverse: server.reverse,
  dedicated_server_datacenter: server.datacenter,
});
