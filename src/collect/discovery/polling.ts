/** The common shape of mechanisms that list a provider's API at an interval. */
import { pause } from '../../lib/base/index.ts';
import type { HttpClientConfig } from '../../lib/config/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { ApiClient } from './api_client.ts';
import { type Meta, metaLabels } from './meta_labels.ts';
import { type DiscoveryDeps, runRefreshLoop } from './refresh.ts';
import type { Discovery, TargetGroup } from './target_group.ts';

/** Building labels yields to gossip and Raft after this many objects. */
const sliceSize = 250;

/** A machine, container or task. Each becomes one group, so that only the changed ones are sent to other nodes. */
export interface ListedObject {
  readonly id: string;
  readonly targets: readonly Meta[];
}

export interface Lister {
  list(signal: AbortSignal): Promise<readonly ListedObject[]>;
}

interface PollingConfig {
  readonly mechanism: string;
  readonly refreshIntervalMs: number;
  readonly httpClientConfig: HttpClientConfig;
  readonly socketPath?: string | undefined;
}

export function pollingDiscovery(
  config: PollingConfig,
  deps: DiscoveryDeps,
  open: (api: ApiClient) => Lister,
): Discovery {
  const { mechanism, refreshIntervalMs: intervalMs } = config;
  return {
    async start(publish, signal) {
      const api = new ApiClient(config.httpClientConfig, deps, config.socketPath);
      const lister = open(api);
      const refresh = async (): Promise<TargetGroup[]> => {
        const groups: TargetGroup[] = [];
        for (const { id, targets } of await lister.list(signal)) {
          groups.push({
            source: id,
            labels: Labels.empty,
            targets: targets.map((meta) => metaLabels(mechanism, meta)),
          });
          if (groups.length % sliceSize === 0) await pause(deps.clock, 0, signal);
        }
        return groups;
      };
      await runRefreshLoop({ mechanism, intervalMs, refresh }, deps, publish, signal).finally(() =>
        api.close(),
      );
    },
  };
}
