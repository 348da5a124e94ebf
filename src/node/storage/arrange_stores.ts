/** The step of a start that fits the stores to the workers. An ordinary restart reads two small files and opens no store. */
import { readdirSync } from 'node:fs';
import type { ShardTable } from '../../cluster/index.ts';
import { errorText, type Logger } from '../../lib/base/index.ts';
import type { StoreLayout } from '../../storage/shards/index.ts';
import { currentIdentity, layoutOf, writeIdentity } from './data_directory.ts';
import { readShardLoad } from './shard_load.ts';
import type { MoverDeps } from './store_mover.ts';
import { planStores } from './store_plan.ts';

export interface Arrangement {
  readonly layout: StoreLayout;
  /** Why the shards were not moved, or their old copies not deleted. */
  readonly failure: string | undefined;
}

/** Whatever fails, the layout is one with all data. Rejects only if node.json cannot be read. */
export async function arrangeStores(workers: number, deps: MoverDeps): Promise<Arrangement> {
  const { dataPath, log } = deps;
  const identity = currentIdentity(dataPath);
  let failure: string | undefined;
  const failed =
    (text: string) =>
    (error: unknown): void => {
      failure ??= errorText(error);
      log.warn({ err: errorText(error) }, text);
    };
  const layout = { ...layoutOf(identity, workers), unsplitShards: identity.shards };
  const plan = planStores(layout, workers, readShardLoad(dataPath) ?? []);
  if (plan === undefined && identity.movingToStores === undefined)
    return { layout: layoutOf(identity, workers), failure };
  const { deleteLeftovers, moveShards } = await import('./store_mover.ts');
  // A move that crashes the process, or outlasts a startup probe, must not do so at every start.
  if (identity.movingToStores !== undefined)
    log.info({}, 'Cleaning up after an interrupted move of shards between stores');
  else if (plan !== undefined) {
    log.info({ shards: plan.moves.length, workers }, 'Moving shards between stores');
    await moveShards(identity, plan, deps).catch(
      failed('Failed to move shards between stores; the next start tries again'),
    );
  }
  await deleteLeftovers(deps).catch(
    failed('Failed to delete unused copies of shards; the next start tries again'),
  );
  return { layout: layoutOf(currentIdentity(dataPath), workers), failure };
}

export const hasStores = (dataPath: string): boolean =>
  readdirSync(dataPath).some((name) => name.startsWith('store-'));

/** Empty stores need not keep the halves of a split shard together, which could leave workers idle. Returns the map in force. */
export function spreadOverNewStores(
  dataPath: string,
  table: ShardTable,
  log: Logger,
): StoreLayout['storeOf'] {
  const shards = table.splits?.[0]?.from;
  if (shards === undefined) return undefined;
  const identity = currentIdentity(dataPath);
  try {
    writeIdentity(dataPath, {
      ...identity,
      shards,
      storeOf: table.shards.map((_, shard) => shard % identity.stores),
    });
  } catch (error) {
    log.warn(
      { err: errorText(error) },
      'Failed to spread the shards over all stores; the next start tries again',
    );
  }
  return currentIdentity(dataPath).storeOf;
}
