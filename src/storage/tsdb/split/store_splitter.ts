/** Replaces every shard of a store by its two halves. docs/design/storage.md has the steps. */

import { assert, errorText, inSlices } from '../../../lib/base/index.ts';
import { halfOf, type Split } from '../../../lib/model/index.ts';
import { BlockSet } from '../block/block_set.ts';
import type { BlockSetDeps } from '../block/block_set_deps.ts';
import { storedBytes } from '../block/format/block_header.ts';
import { mapAtOnce, storagePace } from '../block/pace.ts';
import { isDiskTrouble, splitError } from '../errors.ts';
import type { GroupCommit } from '../group_commit.ts';
import type { ExemplarRing } from '../memory/exemplar_ring.ts';
import type { HeadStore } from '../memory/head_store.ts';
import type { TsdbShard } from '../shard/tsdb_shard.ts';
import { syncMarker } from '../wal/keys.ts';
import type { ShardWal } from '../wal/shard_wal.ts';
import type { SplitRecord } from './split_record.ts';
import { StoreLineage } from './store_lineage.ts';
import { prepareHalf } from './stored_halves.ts';

/** Each takes dozens of small disk operations in a row, while writes wait. */
const shardsAtOnce = 64;

interface Store {
  readonly blockDeps: BlockSetDeps;
  readonly closing: AbortSignal;
  readonly commit: GroupCommit;
  readonly head: HeadStore;
  readonly exemplars: ExemplarRing;
  /** The open shards and their blocks, which a split replaces. */
  readonly shards: Map<number, Promise<TsdbShard>>;
  readonly blocks: Map<number, BlockSet>;
  /** Opens all shards that have data. */
  readonly openAll: () => Promise<unknown>;
  readonly createShard: (blocks: BlockSet) => TsdbShard;
}

/** What the block sets between two splits share. */
interface Generation {
  readonly deps: BlockSetDeps;
  readonly retired: AbortController;
  readonly frozen: AbortController;
}

export class StoreSplitter {
  readonly lineage: StoreLineage;
  readonly #store: Store;
  #generation: Generation;
  #splitting: Promise<void> | undefined;

  constructor(record: SplitRecord, store: Store) {
    this.#store = store;
    this.lineage = new StoreLineage(record, store.blockDeps.engine, store.commit, store.blocks);
    this.#generation = this.#generationAfter(record.splits);
  }

  get record(): SplitRecord {
    return this.lineage.record;
  }

  get blockDeps(): BlockSetDeps {
    return this.#generation.deps;
  }

  /** The shards are retired, and their halves not open yet. */
  get isDividing(): boolean {
    return this.#generation.retired.signal.aborted;
  }

  /** The bytes that each half has in each block that compaction has yet to rewrite. */
  sharedBytes(): number[] {
    return [...this.#store.blocks.values()].flatMap((set) =>
      set.blocks().flatMap((header) => {
        const share = set.storage.shareOf(header);
        return share === undefined ? [] : Math.ceil(storedBytes(header) * share.fraction);
      }),
    );
  }

  /** Puts halves next to each other, because a shared file is freed only when all of them have rewritten it. */
  inFamilies(shards: TsdbShard[]): TsdbShard[] {
    const from = this.record.splits[0]?.from;
    return from === undefined ? shards : shards.sort((a, b) => (a.shard % from) - (b.shard % from));
  }

  /** Applies the store's next split. After a rejection the shards may stay retired until a later call succeeds. */
  split(split: Split): Promise<void> {
    this.#splitting = this.#split(split);
    return this.#splitting;
  }

  /** Logs a failure; the next round of maintenance tries again. */
  async copyWals(): Promise<void> {
    const { closing, blockDeps } = this.#store;
    await this.lineage.copyWals().catch((error: unknown) => {
      if (!closing.aborted && !isDiskTrouble(error))
        blockDeps.log.warn({ err: errorText(error) }, 'Failed to copy the WAL of a split shard; retrying');
    });
  }

  async settled(): Promise<void> {
    await this.#splitting?.catch(() => undefined);
  }

  #generationAfter(splits: readonly Split[]): Generation {
    const [retired, frozen] = [new AbortController(), new AbortController()];
    const closing = AbortSignal.any([this.#store.closing, retired.signal]);
    return { retired, frozen, deps: { ...this.#store.blockDeps, splits, closing, frozen: frozen.signal } };
  }

  async #split(split: Split): Promise<void> {
    const { head, exemplars, shards, blocks, blockDeps, createShard } = this.#store;
    const { parents, wals } = await this.#retire(split);
    const next = this.#generationAfter([...this.record.splits, split]);
    const divideHead = await inSlices(
      head.division.plan(split),
      storagePace(blockDeps.clock, blockDeps.breathe),
    );
    const halves = await this.#divideOnDisk(split, wals, next.deps);
    divideHead();
    this.#generation = next;
    for (const parent of parents) {
      const child = parent.shard + split.from;
      exemplars.divide(parent.shard, child, (labels) => halfOf(labels, parent.shard, split) === child);
      blocks.get(parent.shard)?.forget();
      for (const shard of [parent.shard, child]) {
        const set = halves.get(shard) as BlockSet;
        const half = createShard(set);
        half.continueFrom(parent);
        shards.set(shard, Promise.resolve(half));
        blocks.set(shard, set);
      }
      wals.get(parent.shard)?.forget();
    }
  }

  async #retire({ from }: Split): Promise<{ parents: TsdbShard[]; wals: Map<number, ShardWal> }> {
    const { commit, shards, blocks, closing, openAll } = this.#store;
    closing.throwIfAborted();
    await this.lineage.copyWals();
    if (!this.isDividing) await openAll();
    this.#generation.retired.abort(splitError());
    // A shard may have been opened for its blocks in the bucket, ahead of the split that creates it.
    for (const early of (await Promise.all(shards.values())).filter(({ shard }) => shard >= from)) {
      assert(early.stats().samples === 0, 'split invariant violated: a store applies the splits in order');
      await early.retire();
      await early.close();
      for (const map of [shards, blocks]) map.delete(early.shard);
    }
    const parents = await Promise.all(shards.values());
    const wals = new Map(
      await Promise.all(parents.map(async (parent) => [parent.shard, await parent.retire()] as const)),
    );
    await commit.write([syncMarker], { sync: true });
    // Only files can be linked. A node that was down may not have finished its migration.
    for (const set of blocks.values())
      for (const header of set.blocks()) if (header.file === undefined) await set.moveToFile(header);
    this.#generation.frozen.abort(splitError());
    for (const set of blocks.values()) await set.changesSettled();
    return { parents, wals };
  }

  /** Resolves with the blocks of all halves once the split is committed. */
  async #divideOnDisk(
    split: Split,
    wals: ReadonlyMap<number, ShardWal>,
    deps: BlockSetDeps,
  ): Promise<Map<number, BlockSet>> {
    const { engine, log } = deps;
    const halves = new Map<number, BlockSet>();
    try {
      await this.lineage.begin(split);
      await mapAtOnce([...this.#store.blocks], shardsAtOnce, async ([parent, former]) => {
        await former.storage.deletions.save();
        await prepareHalf(parent, parent + split.from, engine, log);
        for (const shard of [parent, parent + split.from])
          halves.set(shard, await BlockSet.open(shard, deps));
        await halves.get(parent + split.from)?.storage.deletions.save();
      });
      await engine.write([syncMarker], true);
      await this.lineage.commit(split, wals);
      return halves;
    } catch (error) {
      for (const set of halves.values()) set.forget();
      throw error;
    }
  }
}
