/** The common shape of mechanisms that list a provider's API at an interval. */
import { errorText, pause } from '../../lib/base/index.ts';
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
  /** The mechanism has failed to read the object since it started, so the targets that a peer knows stay. */
  readonly isUnread?: true;
}

export interface Lister {
  /** `onFailure` reports a part that cannot be listed, while the others can. */
  list(signal: AbortSignal, onFailure: (error: Error) => void): Promise<readonly ListedObject[]>;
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
      let failures: Error[] = [];
      const onFailure = (error: Error): void => {
        if (failures.push(error) === 1) deps.metrics.refreshFailures.inc({ mechanism });
        deps.log.error(
          { mechanism, err: errorText(error) },
          'Service discovery failed in part; keeping the previous targets of that part',
        );
      };
      const refresh = async (): Promise<TargetGroup[]> => {
        failures = [];
        const groups: TargetGroup[] = [];
        for (const { id, targets, isUnread } of await lister.list(signal, onFailure)) {
          groups.push({
            source: id,
            labels: Labels.empty,
            targets: targets.map((meta) => metaLabels(mechanism, meta)),
            ...(isUnread && { isUnread }),
          });
          if (groups.length % sliceSize === 0) await pause(deps.clock, 0, signal);
        }
        return groups;
      };
      const options = { mechanism, intervalMs, refresh, partialFailures: () => failures };
      await runRefreshLoop(options, deps, publish, signal).finally(() => api.close());
    },
  };
}
