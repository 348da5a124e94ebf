/** The step of a start that fits the stores to the workers. An ordinary restart reads two small files and opens no store. */
import { readdirSync } from 'node:fs';
import { firstShardCount, type ShardTable } from '../../cluster/index.ts';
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

/**
 * A directory without stores takes the cluster's number of shards. It need not keep the halves of a split shard together, which
 * could leave workers idle. Returns what is in force.
 */
export function adoptFirstTable(
  dataPath: string,
  table: ShardTable,
  log: Logger,
): Pick<StoreLayout, 'shards' | 'storeOf'> {
  const identity = currentIdentity(dataPath);
  const shards = firstShardCount(table);
  const storeOf = table.splits && table.shards.map((_, shard) => shard % identity.stores);
  try {
    if (storeOf !== undefined || shards !== identity.shards)
      writeIdentity(dataPath, { ...identity, shards, ...(storeOf && { storeOf }) });
  } catch (error) {
    log.warn({ err: errorText(error) }, "Failed to record the cluster's shards in node.json; retrying later");
  }
  return { shards, storeOf: currentIdentity(dataPath).storeOf };
}
