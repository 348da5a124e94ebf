/** Starts the product's handling of configuration files on a simulated node, as src/node/node.ts does. */
import { ConfigReloader } from '../../../../src/node/config/config_reloader.ts';
import type { ConfigSource } from '../../../../src/node/config/config_source.ts';
import type { LoadedConfig } from '../../../../src/node/config/load_config.ts';
import { wireConfig } from '../../../../src/node/wiring/config.ts';
import type { NodeContext } from '../../../../src/node/wiring/context.ts';
import type { NodeServices } from '../../../../src/node/wiring/services.ts';
import type { VirtualConfig } from './config.ts';
import type { VirtualDisk } from './disk.ts';

export interface VirtualConfigServices {
  readonly first: LoadedConfig;
  readonly offer: () => Promise<void>;
  readonly settle: () => Promise<void>;
  readonly reloadCluster: () => Promise<string>;
  readonly stop: () => Promise<void>;
}

interface Parts extends Pick<VirtualConfig, 'runsOwnFiles'> {
  readonly source: ConfigSource;
  readonly disk: VirtualDisk;
  readonly isWitness: boolean;
}

export async function startConfig(
  context: NodeContext,
  services: NodeServices,
  { source, disk, isWitness, runsOwnFiles }: Parts,
): Promise<VirtualConfigServices> {
  const first = await source.load();
  const reloader: ConfigReloader = new ConfigReloader({
    ...context,
    source,
    offer: (own) => config.offer(own),
  });
  const { config, reloads } = await wireConfig(context, services, {
    ...{ own: first, source, reloader, isWitness },
    digestKey: '',
    secrets: async () => [''],
    stateFile: {
      read: async () => disk.keptConfig,
      write: async (text) => {
        disk.keptConfig = text;
      },
    },
    apply: (agreed): Promise<void> => services.applier.apply(runsOwnFiles ? config.own : agreed),
  });
  await reloader.start(first, () => config.start());
  return {
    first,
    offer: () => reloader.reload(),
    settle: () => config.settle(),
    reloadCluster: () => reloads.reload(),
    stop: () => config.stop(),
  };
}
