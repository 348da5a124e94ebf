/** The storage interface of one shard replica: writes, reads and maintenance. */

import type {
  BatchExemplar,
  BatchMetadata,
  Labels,
  Matcher,
  SeriesColumns,
  WriteBatch,
} from '../../../lib/model/index.ts';
import type { BlockTotal } from '../block/block_totals.ts';
import type { BlockCopy } from '../block/copy/block_copy.ts';
import type { BlockIntake } from '../block/copy/block_intake.ts';
import type { Cardinality } from '../cardinality.ts';
import type { Entry } from '../engine.ts';
import type { EncodedColumns } from '../wal/record.ts';
import type { ForeignOrigin, RecordOrigin } from '../wal/stamp_log.ts';
import type { DeletedRange } from './maintenance/deletions.ts';
import type { ShardBucket } from './maintenance/shard_bucket.ts';
import type { Extent } from './read/extents.ts';
import type { SeriesReads } from './read/series_reads.ts';
import type { LabelSource } from './read/shard_labels.ts';
import type { SelectOptions } from './read/shard_queries.ts';
import type { ShardSlicer } from './read/shard_slices.ts';
import type { Replicate } from './replica/replicate.ts';
import type { ShardScan } from './replica/shard_scan.ts';
import type { SyncSource } from './replica/sync_source.ts';
import type { SyncTarget } from './replica/sync_target.ts';
import type { ShardObserver } from './write/observer.ts';
import type { AppendOutcome } from './write/verdicts.ts';

export interface AppendOptions {
  /** The owner's epoch under which these samples are, or for handed-off data were, written. */
  readonly epoch: number;
  readonly nowMs: number;
  /**
   * Handed-off data: merged at any age within retention. In a conflict the higher epoch wins, and within one epoch
   * the first write.
   */
  readonly bypassOutOfOrder?: boolean;
  /** With `bypassOutOfOrder`: no owner has accepted these samples, so their new series are subject to the limits. */
  readonly isLate?: boolean;
  /**
   * The shard's owner has accepted these samples, so none within retention is refused for its age; out-of-order ones
   * keep their epoch. Resolves when all earlier appends are in the WAL too, even for an empty batch. Samples over a
   * limit are counted as `limited` and not stored.
   */
  readonly isReplica?: boolean;
  /**
   * The sender may be retrying: a sample that is already stored counts as a duplicate, however many newer ones
   * its series has.
   */
  readonly isRepeated?: boolean;
  /** The cluster has delayed this write, so newer samples of its series may be those of later writes. They do not put it out of order. */
  readonly mayBeOvertaken?: boolean;
  /** Stored totals that the head may lack, keyed by the batch index of each series with deltas. */
  readonly earlierTotals?: ReadonlyMap<number, SeriesColumns> | undefined;
  /**
   * At a series limit, a staleness marker creates its series only if this says that the series may be live on
   * another shard or node.
   */
  readonly mayBeLiveElsewhere?: ((labels: Labels, timeMs: number) => boolean) | undefined;
  /** Near the memory limit, new series are refused only if their own rule has grown too much. */
  readonly isRuleResult?: boolean;
  /** Runs in the same step as the append. If it throws, nothing is stored. */
  readonly precondition?: (() => void) | undefined;
  /** Runs in the same step, once the samples are in the head. */
  readonly onAdmitted?: ((outcome: AppendOutcome) => void) | undefined;
  /** The batch's times and values as they arrived. They are logged as they are if every sample is new. */
  readonly encoded?: EncodedColumns | undefined;
  /** For a batch from the owner. Without it, this replica is the writer. */
  readonly origin?: ForeignOrigin | undefined;
  /** For a resent batch, or one from another replica: the deletions that it has missed, at the moment when it is stored. */
  readonly missedDeletions?: (() => readonly DeletedRange[]) | undefined;
  /** No client waits: the append may take up to 250 ms longer, so that the WAL is written less often. */
  readonly mayWait?: boolean;
}

export interface BlockOptions {
  /** Gets the block before it becomes readable, and may reject it. */
  readonly passOn?: PassOn | undefined;
  /** The streams whose followers have taken the block. Called when its WAL record is written. */
  readonly takenBy?: () => ReadonlySet<number> | undefined;
  /**
   * The origin of the WAL record that represents the block. Default `own`. With `earlier` or `later`, the
   * sender's stream delivers that record before or after the block.
   */
  readonly origin?: RecordOrigin | 'earlier' | 'later';
  /** Logs that record even if the block is here already: a lagging replica may have dropped its own for the bucket's. */
  readonly isAlwaysLogged?: boolean;
}

/** Forwards a block to the other replicas. */
export type PassOn = (copy: BlockCopy) => Promise<void>;

export interface ExemplarSeries {
  readonly labels: Labels;
  /** Ascending in time. */
  readonly exemplars: readonly Omit<BatchExemplar, 'ref'>[];
}

export interface ShardStats {
  /** In memory. */
  readonly series: number;
  /** In memory and in blocks. */
  readonly samples: number;
  /** Infinity when there are no samples. */
  readonly minTimeMs: number;
  /** The same of the head alone. */
  readonly headMinTimeMs: number;
  /** -Infinity when there are no samples. */
  readonly maxTimeMs: number;
  readonly walBytes: number;
  readonly blocks: number;
  readonly blocksBytes: number;
}

/** A shard without the methods that change it, which are its actor's alone. */
export type ShardReader = Omit<
  ShardStore,
  | 'append'
  | 'appendAll'
  | 'follow'
  | 'setReplicator'
  | 'barrier'
  | 'syncTarget'
  | 'receiveBlock'
  | 'delete'
  | 'applyDeletions'
  | 'deleteAll'
  | 'expireBefore'
  | 'maintain'
  | 'flushHead'
>;

export interface ShardStore {
  /** Counts the times that everything was deleted. */
  readonly incarnation: number;
  /** The number of splits that `shard` reflects. */
  readonly splits: number;
  /** A split is replacing this object. It refuses changes, and a read that ends from now on must be discarded. */
  readonly isRetired: boolean;
  readonly shard: number;
  /** Digests and series of a time range, for comparing and repairing replicas. */
  readonly scan: Pick<
    ShardScan,
    'digests' | 'headers' | 'series' | 'copies' | 'usage' | 'hasSeries' | 'lastCopiedDeletion'
  >;
  readonly bySeries: SeriesReads;
  readonly bucket: ShardBucket;
  /** Set on the owner while remote write is configured. */
  observer: ShardObserver | undefined;
  /**
   * Takes the good samples of a batch and counts the others. Resolves when the record is in the WAL as the fsync
   * policy demands; one record per batch. Throws StoreError: `bad_batch`, `store_overloaded` (nothing was taken),
   * `store_failed`, `store_closed`.
   */
  append(batch: WriteBatch, options: AppendOptions): Promise<AppendOutcome>;
  /**
   * Appends the batches in turn and logs one record for all. If it throws for one, none is taken. The options `encoded`,
   * `origin`, `onAdmitted` and `earlierTotals` need a single batch.
   */
  appendAll(batches: readonly WriteBatch[], options: AppendOptions): Promise<AppendOutcome[]>;
  /**
   * From now on `replicate` gets a copy of each sample record, in WAL order and in the format of
   * docs/formats/wal-frame.md without its frame, and `append` waits for its result. Samples that a batch repeats are
   * sent again under epoch 0, since a previous owner may have crashed before sending them. Undefined stops it.
   */
  setReplicator(replicate: Replicate | undefined): void;
  /** Resolves when everything here is in the WAL, and on the replicas that writes wait for. */
  barrier(): Promise<void>;
  readonly syncSource: SyncSource;
  readonly syncTarget: SyncTarget;
  /** The sequence number of the WAL's last record, or 0 if there was none. */
  readonly lastSequence: number;
  /**
   * Series sorted by labels, samples with fromMs <= t <= toMs; series without samples in range are left out.
   * Rejects with BlockError (`window_damaged`) when data that the result needs can't be read. A result that
   * needs only the head is returned synchronously.
   */
  select(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    options?: SelectOptions,
  ): SeriesColumns[] | Promise<SeriesColumns[]>;
  /** Whether the series is in memory. */
  hasSeries(labels: Labels): boolean;
  /** The head's own string for a label name or value, if it has one. A cache that is built after a move or a restart then holds no second copy. */
  sharedText(text: string): string;
  /** How many series in memory pass the matchers. */
  matchCount(matchers: readonly Matcher[]): number;
  /** The label sets of the series with a sample in the range, sorted. With `limit`, only the first. */
  series(matchers: readonly Matcher[], fromMs: number, toMs: number, limit?: number): Promise<Labels[]>;
  readonly slicer: ShardSlicer;
  /** Older samples of the series have expired by the policy, and are in no result. */
  keptFromMs(labels: Labels): number;
  /** For `findLabels`. */
  readonly labelSource: LabelSource;
  /** Returns the exemplars in the range whose series match any of the matcher sets. */
  exemplars(anyOf: readonly (readonly Matcher[])[], fromMs: number, toMs: number): ExemplarSeries[];
  /** The latest metadata, by metric name. */
  metadata(): ReadonlyMap<string, BatchMetadata>;
  /** Cardinality statistics of the head, as on Prometheus' status page. */
  cardinality(topMax: number): Promise<Cardinality>;
  stats(): ShardStats;
  /** The time ranges of the blocks and of the head; they may overlap. */
  extents(): Extent[];
  blockTotals(): BlockTotal[];
  /** Passes on, for each local block, an estimate of its bytes by the values of the label. */
  eachDiskUse(label: string, take: (bytes: ReadonlyMap<string, number>) => void): Promise<void>;
  /**
   * Deletes the samples of matching series in the range, both ends included. Durable once resolved. If the disk
   * refuses the write, the deletion stays in effect and is written later; a crash before that keeps all of it or
   * none.
   */
  delete(matchers: readonly Matcher[], fromMs: number, toMs: number): Promise<void>;
  /** As `delete` for each range, and sets `lastDeletion` in the same step. */
  applyDeletions(ranges: readonly DeletedRange[], lastDeletion: number): Promise<void>;
  /** The number of the last of the cluster's deletions that this replica has applied; 0 if none. */
  readonly lastDeletion: number;
  /** Throws BlockError (`window_tombstones_full`). */
  assertRoomForDeletion(): void;
  /** Copies of the blocks that lie within the range. A part of a long block is encoded again. */
  copyBlocks(fromMs: number, toMs: number): AsyncIterable<BlockCopy>;
  /**
   * Starts receiving a block from another replica, given its header; undefined if the same block is here.
   * Rejects with BlockError (`window_damaged`) if the header can't be read.
   */
  receiveBlock(head: Uint8Array, options?: BlockOptions): Promise<BlockIntake | undefined>;
  /** Whether the same block is here. */
  hasBlock(head: Uint8Array): Promise<boolean>;
  /** The shard's keys and values as they are at the first step, for the empty store at `path`. Links its block files there. */
  snapshot(path: string): AsyncIterable<Entry>;
  /**
   * Deletes the shard: in memory at once, on disk when this resolves. If the disk refuses, that is done later, before
   * the next append. A crash before leaves all of the shard or nothing, so the caller has to repeat it.
   */
  deleteAll(): Promise<void>;
  /**
   * Flushes what is due, compacts, and deletes what is older than the retention time. A long block is rewritten for a small
   * deletion only with `appliesAllDeletions`.
   */
  maintain(nowMs: number, appliesAllDeletions?: boolean): Promise<void>;
  /** Deletes older samples ahead of the retention time, but none from `neededFromMs` on, which an append may lower meanwhile. */
  expireBefore(timeMs: number, neededFromMs?: () => number): Promise<void>;
  /**
   * Flushes the whole head, due or not. Afterwards, any sample older than the newest sample's block range is
   * out of order.
   */
  flushHead(): Promise<void>;
}
