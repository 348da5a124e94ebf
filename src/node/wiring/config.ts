/** Wires the cluster's one configuration. */
import { Problems } from '../../lib/base/index.ts';
import type { ConfigReloader } from '../config/config_reloader.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import { ClusterConfig, type ClusterConfigDeps } from '../config/shared/cluster_config.ts';
import { ClusterReload } from '../config/shared/cluster_reload.ts';
import { type StateFile, StateKeeper } from '../config/shared/kept_state.ts';
import type { NodeContext } from './context.ts';
import type { NodeServices } from './services.ts';

export interface ConfigServices {
  readonly config: ClusterConfig;
  readonly reloads: ClusterReload;
}

interface Parts extends Pick<ClusterConfigDeps, 'source' | 'apply' | 'secrets' | 'digestKey' | 'isWitness'> {
  readonly own: LoadedConfig;
  readonly stateFile: StateFile;
  readonly reloader: ConfigReloader;
}

/** The caller starts and stops `config`. */
export async function wireConfig(
  { clock, random, log, registry }: NodeContext,
  { cluster, calls, applier }: NodeServices,
  { own, stateFile, reloader, ...parts }: Parts,
): Promise<ConfigServices> {
  const keeper = new StateKeeper(stateFile, log);
  const config = new ClusterConfig(own, await keeper.read(), {
    ...{ clock, random, log, cluster, calls, keeper },
    ...parts,
    onRelease: () => applier.release(),
  });
  applier.holdWhile(() => config.isHeld());
  Problems.of(registry).watch(() => config.problems());
  return { config, reloads: new ClusterReload({ cluster, calls, reloader, config }) };
}
