/** Writes a shard's records to its WAL and its followers, and knows when a split or a deletion of the shard forbids that. */
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { WriteBatch } from '../../../../lib/model/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { StoreError, splitError, storeErrorCodes } from '../../errors.ts';
import type { GroupCommit } from '../../group_commit.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { noSamples } from '../../wal/record.ts';
import type { RecordOptions, ShardWal } from '../../wal/shard_wal.ts';
import { recordOf, repeatedRecord } from '../replica/replica_records.ts';
import type { Replicate } from '../replica/replicate.ts';
import type { ShardCounts } from '../shard_counts.ts';
import type { AppendOutcome } from './verdicts.ts';

interface Deps {
  readonly head: HeadStore;
  readonly log: ShardWal;
  readonly blocks: BlockSet;
  readonly commit: GroupCommit;
  readonly payload: ByteWriter;
  readonly counts: ShardCounts;
}

export class ShardWriter {
  /** Set while the shard has followers. */
  replicate: Replicate | undefined;
  isRetired = false;
  readonly #shard: number;
  readonly #deps: Deps;
  #isEraseDue = false;
  #erasing: Promise<void> | undefined;

  constructor(shard: number, deps: Deps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  /** The shard was deleted in memory, but perhaps not on disk. */
  get isEraseDue(): boolean {
    return this.#isEraseDue;
  }

  /** To be called in the step in which the shard is deleted in memory. */
  beginErase(): void {
    this.#deps.log.beginDeleteAll();
    this.#isEraseDue = true;
  }

  assertWritable(): void {
    this.#deps.commit.assertReady();
    if (this.isRetired) throw splitError();
    if (this.#isEraseDue) throw new StoreError(storeErrorCodes.failed, 'the shard is being deleted');
  }

  /** Appends the record that `encode` leaves in `payload`. Its change is already in the head, so if it cannot be logged, the store must fail. */
  write(epoch: number, newestMs: number, encode: () => void, more?: RecordOptions): Promise<void> {
    this.#deps.counts.series(this.#deps.head.stats(this.#shard).series);
    try {
      this.#deps.payload.reset();
      encode();
    } catch (cause) {
      throw this.#deps.commit.stop(cause);
    }
    return this.#deps.log.append(epoch, newestMs, this.#deps.payload, {
      ...more,
      lastDeletion: this.#deps.blocks.copies.lastDeletion,
    });
  }

  /**
   * Replicates samples that this replica already had. A crashed worker or former owner may never have sent them, and
   * the sender relies on them from now on.
   */
  repeat(batch: WriteBatch, { verdicts }: AppendOutcome, isBulk: boolean): Promise<void> | undefined {
    if (this.replicate === undefined) return undefined;
    const { head, payload } = this.#deps;
    return this.replicate(repeatedRecord(payload, batch, verdicts, head, this.#shard), { isBulk });
  }

  /**
   * For batches that have left no record. A sender drops what is refused, so the followers must confirm that this
   * replica is still the owner: a later one may have admitted the series, or deleted the sample in the way.
   */
  confirmRefusals(outcomes: readonly AppendOutcome[]): Promise<void> | undefined {
    if (outcomes.every(({ verdicts }) => verdicts === undefined)) return undefined;
    return this.#awaitFollowers();
  }

  async barrier(): Promise<void> {
    await Promise.all([this.#deps.log.settled(), this.#awaitFollowers()]);
  }

  #awaitFollowers(): Promise<void> | undefined {
    return this.replicate?.(recordOf(this.#deps.payload, noSamples), {});
  }

  /**
   * Deletes the shard on disk in one write, so that a crash leaves all or nothing. Appends wait for it, also after a
   * failure, since they could lose to samples that come back.
   */
  erase(): Promise<void> {
    this.#erasing ??= this.#eraseOnce().finally(() => {
      this.#erasing = undefined;
    });
    return this.#erasing;
  }

  async #eraseOnce(): Promise<void> {
    const { log, blocks } = this.#deps;
    await blocks.dropAll((removals) => log.writeDeleted(removals));
    await log.lineage?.copied();
    try {
      await log.sweep();
    } finally {
      // At worst it is delayed: the group commit writes it before anything new.
      this.#isEraseDue = false;
    }
  }
}
