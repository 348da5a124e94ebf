/**
 * Moves shards between the stores of a node before its workers start. node.json alone says which copy of a shard counts,
 * so replacing that file commits all moves at once. See docs/design/storage.md.
 */
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../lib/base/index.ts';
import { syncDirectory } from '../../lib/disk/index.ts';
import { storeFolder, storeOfShard } from '../../storage/shards/index.ts';
import { OfflineStore, type OfflineStoreDeps } from '../../storage/tsdb/index.ts';
import { currentIdentity, layoutOf, type NodeIdentity, type writeIdentity } from './data_directory.ts';
import type { StorePlan } from './store_plan.ts';

/**
 * No further shard move starts after this time, because the node's shards lack a replica until it has
 * started.
 */
const budgetMs = 120_000;
const progressMs = 5_000;

export interface MoverDeps extends OfflineStoreDeps {
  readonly dataPath: string;
  /** Copying stops below this much free disk space. */
  readonly freeBytesMin: number;
  readonly signal: AbortSignal;
  readonly writeIdentity: typeof writeIdentity;
}

/** Copies and commits. Whether it resolves or rejects, `deleteLeftovers` has to follow. */
export function moveShards(identity: NodeIdentity, plan: StorePlan, deps: MoverDeps): Promise<void> {
  return withStores(identity, deps, async (stores) => {
    const { dataPath, clock, log } = deps;
    const startedMs = clock.monotonicMs();
    const at = (store: number): OfflineStore => stores[store] as OfflineStore;
    const movingToStores = Math.max(identity.stores, ...plan.moves.map(({ to }) => to + 1));
    await assertMovable(stores, identity, plan);
    for (let store = stores.length; store < movingToStores; store++)
      if (existsSync(join(dataPath, storeFolder(store))))
        throw new Error(`${storeFolder(store)} exists, but node.json does not list it`);

    let [copied, loggedMs] = [0, startedMs];
    const pause = async (store: OfflineStore): Promise<void> => {
      deps.signal.throwIfAborted();
      if ((await store.files.space()).freeBytes < deps.freeBytesMin)
        throw new Error(`the disk has less than ${Math.ceil(deps.freeBytesMin / 2 ** 20)} MiB free`);
      if (clock.monotonicMs() < loggedMs + progressMs) return;
      loggedMs = clock.monotonicMs();
      log.info({ copied, shards: plan.moves.length }, 'Moving shards between stores');
    };
    await pause(at(0));
    const storeOf = [...plan.storeOf];
    deps.writeIdentity(dataPath, { ...identity, storeOf, movingToStores });
    const verified = new Set<number>();
    for (const { shard, from, to } of plan.moves) {
      if (!verified.has(from)) await at(from).verifyTables(() => pause(at(from)));
      verified.add(from);
      while (stores.length <= to) {
        stores.push(await OfflineStore.open(join(dataPath, storeFolder(stores.length)), deps));
        await stores.at(-1)?.initializeFrom(at(from));
      }
      await at(from).copyShard(shard, at(to), () => pause(at(to)));
      storeOf[shard] = to;
      copied++;
      if (clock.monotonicMs() - startedMs > budgetMs) break;
    }
    // Reading a WAL segment may have found damage.
    for (const store of stores) store.assertUndamaged();
    await syncDirectory(dataPath);
    deps.writeIdentity(dataPath, { ...identity, stores: stores.length, storeOf, movingToStores });
    const durationMs = Math.round(clock.monotonicMs() - startedMs);
    const fields = {
      shards: copied,
      postponed: plan.moves.length - copied,
      stores: stores.length,
      durationMs,
    };
    log.info(fields, 'Moved shards between stores');
  });
}

async function assertMovable(
  stores: readonly OfflineStore[],
  identity: NodeIdentity,
  { storeOf }: StorePlan,
): Promise<void> {
  for (const [number, store] of stores.entries()) {
    store.assertUndamaged();
    await store.assertMigrated();
    const splits = await store.splits();
    // With any other length, the map would separate a shard from a half that the store has yet to split off.
    if ((splits[0]?.from ?? identity.shards) * 2 ** splits.length !== storeOf.length)
      throw new Error('the number of shards has changed since their load was recorded');
    const [first = store] = stores;
    if (
      !isDeepStrictEqual(
        splits.map(({ rules }) => rules),
        (await first.splits()).map(({ rules }) => rules),
      )
    )
      throw new Error(
        `${store.files.name} and ${first.files.name} were split under different placement rules`,
      );
    const stray = (await store.shards()).find((shard) => storeOf[shard] !== number);
    if (stray !== undefined)
      throw new Error(
        `${store.files.name} has data of shard ${stray}, which node.json does not assign to it`,
      );
  }
}

/** Deletes the leftover copies: the sources of committed moves, and the targets of all others. */
export async function deleteLeftovers(deps: MoverDeps): Promise<void> {
  const { dataPath } = deps;
  const identity = currentIdentity(dataPath);
  const { movingToStores, ...settled } = identity;
  if (movingToStores === undefined) return;
  // A power failure must not bring back an earlier node.json, which would point to the deleted copies.
  await syncDirectory(dataPath);
  const deleteUnusedStores = async (): Promise<void> => {
    for (let store = identity.stores; store < movingToStores; store++)
      for (const name of await readdir(dataPath))
        if (name.split('.')[0] === storeFolder(store)) await rm(join(dataPath, name), { recursive: true });
    await syncDirectory(dataPath);
  };
  const deleteAll = async (stores: readonly OfflineStore[]): Promise<void> => {
    await deleteUnusedStores();
    const layout = layoutOf(identity, 1);
    for (const [number, store] of stores.entries())
      for (const shard of await store.shards())
        if (storeOfShard(shard, layout) !== number) await store.deleteShard(shard);
    deps.writeIdentity(dataPath, settled);
  };
  await withStores(identity, deps, deleteAll).catch(async (error: unknown) => {
    // Opening a store needs space. The engine takes its lock first, so no other process is moving shards.
    if (!/no space left|quota exceeded/i.test(errorText(error))) throw error;
    await deleteUnusedStores();
    await withStores(identity, deps, deleteAll);
  });
}

/** The engines' locks keep other processes out while `run` works. It may add stores to the list. */
async function withStores(
  identity: NodeIdentity,
  deps: MoverDeps,
  run: (stores: OfflineStore[]) => Promise<void>,
): Promise<void> {
  const stores: OfflineStore[] = [];
  try {
    while (stores.length < identity.stores)
      stores.push(await OfflineStore.open(join(deps.dataPath, storeFolder(stores.length)), deps));
    if (!isDeepStrictEqual(currentIdentity(deps.dataPath), identity))
      throw new Error('another process has changed node.json');
    await run(stores);
  } finally {
    await Promise.allSettled(stores.map((store) => store.close()));
  }
}
