/** `scaleway_sd_configs`: lists the instances or the bare-metal servers of one zone. */
import { withSecretHeader } from '../api_client.ts';
import type { ScalewaySdConfig } from '../config/clouds_hosting.ts';
import { pollingDiscovery } from '../polling.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { Discovery } from '../target_group.ts';
import { listBaremetal } from './baremetal.ts';
import { listInstances } from './instances.ts';
import { scalewayLists } from './lists.ts';

/** As in Prometheus, `project_id` filters nothing, and `access_key` is not sent. */
export function createScalewayDiscovery(config: ScalewaySdConfig, deps: DiscoveryDeps): Discovery {
  const { secretKey, secretKeyFile } = config;
  const httpClientConfig = withSecretHeader(
    config.httpClientConfig,
    'X-Auth-Token',
    secretKey,
    secretKeyFile,
  );
  const list = config.role === 'baremetal' ? listBaremetal : listInstances;
  return pollingDiscovery({ ...config, httpClientConfig }, deps, (api) => ({
    list: (signal) => list(config, scalewayLists(config.apiUrl, api, signal)),
  }));
}
