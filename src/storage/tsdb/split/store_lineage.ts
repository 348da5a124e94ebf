/** Keeps a store's split record, and runs the WAL copies that it lists. */

import { type Split, shareOf } from '../../../lib/model/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import { DeletionsFile } from '../block/stored/deletions_file.ts';
import type { StoreEngine } from '../engine.ts';
import type { GroupCommit } from '../group_commit.ts';
import { Changes } from '../shard/changes.ts';
import type { ShardWal, WalLineage } from '../wal/shard_wal.ts';
import { readSplitRecord, type SplitRecord, type WalCopy, writeSplitRecord } from './split_record.ts';
import { copyWal, discardHalves } from './stored_halves.ts';

/** Reads the record, and undoes a split that a crash interrupted before its commit. */
export async function recoverSplitRecord(engine: StoreEngine): Promise<SplitRecord> {
  const { preparing, ...record } = await readSplitRecord(engine);
  if (preparing === undefined) return record;
  await discardHalves(preparing, engine);
  // A full disk must not keep the store from opening. The next start discards the same again.
  await writeSplitRecord(engine, record).catch(() => undefined);
  return record;
}

export class StoreLineage {
  #record: SplitRecord;
  readonly #engine: StoreEngine;
  readonly #commit: GroupCommit;
  readonly #blocks: ReadonlyMap<number, BlockSet>;
  readonly #running = new Map<WalCopy, Promise<void>>();
  readonly #updates = new Changes();

  constructor(
    record: SplitRecord,
    engine: StoreEngine,
    commit: GroupCommit,
    blocks: ReadonlyMap<number, BlockSet>,
  ) {
    this.#blocks = blocks;
    this.#record = record;
    this.#engine = engine;
    this.#commit = commit;
  }

  get record(): SplitRecord {
    return this.#record;
  }

  /** Undefined for a shard that had no WAL at the last split. */
  ofShard(shard: number): WalLineage | undefined {
    const {
      splits,
      firstIds: { [shard]: firstIds },
    } = this.#record;
    if (firstIds === undefined) return undefined;
    const shares = firstIds.map((_, i) => shareOf(shard, splits.slice(i)));
    return {
      firstId: Math.max(...firstIds),
      isForeign: (id, labels) => shares[firstIds.findIndex((first) => id < first)]?.owns(labels) === false,
      copied: () => {
        const copy = this.#record.walCopies.find(({ parent, child }) => parent === shard || child === shard);
        return copy && this.#copy(copy);
      },
    };
  }

  /** One at a time. A shard that needs its copy sooner starts it itself. */
  async copyWals(): Promise<void> {
    for (let copy = this.#record.walCopies[0]; copy !== undefined; copy = this.#record.walCopies[0]) {
      // The disk's reserve is left to the copies of flushes, which free their space again.
      this.#commit.assertHasRoom();
      await this.#copy(copy);
    }
  }

  async settled(): Promise<void> {
    await Promise.allSettled(this.#running.values());
  }

  /** Precedes the first write for the new halves. */
  async begin({ from }: Split): Promise<void> {
    await writeSplitRecord(this.#engine, { ...this.#record, preparing: from });
    await discardHalves(from, this.#engine);
  }

  /** `wals` are those of the retired shards. After a rejection the split has to begin again. */
  async commit(split: Split, wals: ReadonlyMap<number, ShardWal>): Promise<void> {
    const { splits } = this.#record;
    const firstIds: Record<number, readonly number[]> = {};
    const walCopies: WalCopy[] = [];
    for (const [parent, { lastId, lastSequence }] of wals) {
      const child = parent + split.from;
      const ids = [...(this.#record.firstIds[parent] ?? splits.map(() => 0)), lastId + 1];
      Object.assign(firstIds, { [parent]: ids, [child]: ids });
      if (lastSequence > 0) walCopies.push({ parent, child, throughSequence: lastSequence });
    }
    await this.#write({ splits: [...splits, split], firstIds, walCopies });
  }

  #copy(copy: WalCopy): Promise<void> {
    const run = async (): Promise<void> => {
      const deletions =
        this.#blocks.get(copy.child)?.storage.deletions ?? new DeletionsFile(copy.child, this.#engine);
      await copyWal(copy, this.#engine, this.#commit, deletions);
      await this.#updates.make(() =>
        this.#write({ ...this.#record, walCopies: this.#record.walCopies.filter((one) => one !== copy) }),
      );
    };
    const running = this.#running.get(copy) ?? run().finally(() => this.#running.delete(copy));
    // A caller may end before it awaits the copy.
    running.catch(() => undefined);
    this.#running.set(copy, running);
    return running;
  }

  async #write(record: SplitRecord): Promise<void> {
    await writeSplitRecord(this.#engine, record);
    this.#record = record;
  }
}
