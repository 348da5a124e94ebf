/** One shard replica as its owner sees it: what goes in, what comes out, and what is to be done now and then. */

import type {
  BatchExemplar,
  BatchMetadata,
  Labels,
  Lookups,
  Matcher,
  PartMemory,
  SeriesColumns,
  WriteBatch,
} from '../../model/index.ts';
import type { Cardinality } from '../cardinality.ts';
import type { Entry } from '../engine.ts';
import type { RecordPage } from '../log/record_pages.ts';
import type { ChargeRead } from '../sample_bytes.ts';
import type { WindowCopy, WindowIntake } from '../window/window_copy.ts';
import type { ExportedBatch } from './export.ts';
import type { Extent } from './extents.ts';
import type { ShardObserver } from './observer.ts';
import type { LabelSource } from './shard_labels.ts';
import type { AppendOutcome } from './verdicts.ts';

export interface AppendOptions {
  /** The owner's epoch under which these samples are, or for handed-over data were, written. */
  readonly epoch: number;
  readonly nowMs: number;
  /**
   * Handed-over data: merged in at any age within retention. Where a timestamp already has another value, the value of
   * the higher epoch stands, and within one epoch the one that was first.
   */
  readonly bypassOutOfOrder?: boolean;
  /**
   * The shard's owner has accepted these samples: none is refused here for its age, as long as it is within retention; what
   * is not in order is late, under its epoch. Resolves when all before it is in the log, too, even with an empty batch. What
   * there is no room for is counted as `limited`, and is not here.
   */
  readonly isReplica?: boolean;
  /**
   * Some of the batch may have been appended before, by somebody who never heard of it: what is in memory already is a duplicate,
   * however many newer samples its series has.
   */
  readonly isRepeated?: boolean;
  /** Nobody waits for the answer: it comes up to a quarter of a second later, so that the log is written less often. */
  readonly mayWait?: boolean;
}

/**
 * Takes a record for a shard's other replicas. What it returns resolves when they have this one and all before it. It may
 * reject, and then so does the append, whose samples are kept all the same; it must not throw. `mayWait`: nobody waits for
 * the answer to the append.
 */
export type Replicate = (record: Uint8Array, mayWait: boolean) => Promise<void> | undefined;

/** Brings a window to other replicas. */
export type PassOn = (copy: WindowCopy) => Promise<void>;

export interface ExemplarSeries {
  readonly labels: Labels;
  /** Ascending in time. */
  readonly exemplars: readonly Omit<BatchExemplar, 'ref'>[];
}

export interface ShardStats {
  /** In memory. */
  readonly series: number;
  /** In memory and in sealed windows. */
  readonly samples: number;
  /** Infinity when there are no samples. */
  readonly minTimeMs: number;
  /** The same of the head alone. */
  readonly headMinTimeMs: number;
  /** -Infinity when there are no samples. */
  readonly maxTimeMs: number;
  readonly logBytes: number;
  readonly windows: number;
  readonly windowBytes: number;
}

export interface ShardStore {
  readonly shard: number;
  /** Set on the owner while remote write is configured. */
  observer: ShardObserver | undefined;
  /**
   * Takes the good samples of a batch and counts the others. Resolves when the record is in the log as the fsync policy
   * demands; one record per batch. Throws StoreError: `bad_batch`, `store_overloaded` (nothing was taken),
   * `store_failed`, `store_closed`.
   */
  append(batch: WriteBatch, options: AppendOptions): Promise<AppendOutcome>;
  /**
   * From now on `replicate` gets each record of samples, a copy in the format of docs/formats/log-frame.md without its
   * frame, in the order of the log; `append` resolves no sooner than what it returned. What a batch repeats comes
   * again, under the epoch 0: the replica may lack it, when who owned the shard before did not live to send it. Undefined ends it.
   */
  setReplicator(replicate: Replicate | undefined): void;
  /**
   * Records without samples that define all series that later ones may name, and say what is known of metrics, for a
   * replica that begins to follow; taken in one synchronous step.
   */
  definitions(): Uint8Array[];
  /** Of the log's last record, 0 when there was none. */
  readonly lastSequence: number;
  /**
   * What `setReplicator` gave since the log's record of that sequence, page by page of some `bytesMax`: up to the last record
   * there is at the call. Undefined when some of it is gone from the log, or samples were deleted since. Rejects with StoreError.
   */
  recordsSince(sequence: number, bytesMax: number): Promise<RecordPage | undefined>;
  /**
   * Series sorted by labels, samples with fromMs <= t <= toMs; series without samples in range are left out. Rejects with
   * WindowError (`window_damaged`) when something that the answer needs can't be read. With lookups as `needed`, samples that are
   * not the newest at any of their instants may be left out. With `'totals'`, each series may come as one sum, in any order.
   * With `memory` the columns are cut from that, and good until it is used again. What lies in memory alone is given at once.
   */
  select(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    needed?: Lookups | 'totals',
    memory?: PartMemory,
    charge?: ChargeRead,
  ): SeriesColumns[] | Promise<SeriesColumns[]>;
  /** How many series in memory pass the matchers. */
  matchCount(matchers: readonly Matcher[]): number;
  /** The label sets of the series with a sample in the range, sorted. */
  series(matchers: readonly Matcher[], fromMs: number, toMs: number): Promise<Labels[]>;
  /** For `findLabels`. */
  readonly labelSource: LabelSource;
  /** Of the series that pass any of the matcher sets, in the range. */
  exemplars(anyOf: readonly (readonly Matcher[])[], fromMs: number, toMs: number): ExemplarSeries[];
  /** By metric name: what senders said last. */
  metadata(): ReadonlyMap<string, BatchMetadata>;
  /** Of what is in memory, as Prometheus' status page counts its head. */
  cardinality(topMax: number): Promise<Cardinality>;
  stats(): ShardStats;
  /** The time ranges of the blocks and of the head; they may overlap. */
  extents(): Extent[];
  /**
   * Deletes the samples, between the times, both included, of series that pass all matchers. Holds, and survives a crash,
   * when it has resolved. When the disk refuses it goes on holding, and is written when the trouble ends; a crash before
   * leaves all that it deleted or nothing.
   */
  delete(matchers: readonly Matcher[], fromMs: number, toMs: number): Promise<void>;
  /**
   * All data for another replica: sealed windows come first and as they are, for `receiveWindow`, each to be read before the next
   * is asked for; the rest in batches of at most `samplesMax` samples, each of one epoch.
   */
  copy(samplesMax: number): AsyncIterable<ExportedBatch | WindowCopy>;
  /**
   * Takes a window that another replica's `copy` gave, by its head; undefined when the same is here. Before it is one of the shard's
   * `passOn` has it, which may reject, and then it ends so. Rejects with WindowError (`window_damaged`) when the head can't be read.
   */
  receiveWindow(head: Uint8Array, passOn?: PassOn): Promise<WindowIntake | undefined>;
  /** Whether the same window is here. */
  hasWindow(head: Uint8Array): Promise<boolean>;
  /** The shard's keys and values as they are at the first step; written to an empty store they are the same shard. */
  snapshot(): AsyncIterable<Entry>;
  /**
   * Forgets the shard, in memory at once, on disk when this resolves. When the disk refuses, it is done when the trouble
   * ends, before anything is appended; a crash before leaves all of the shard or nothing, so that it is to be repeated.
   */
  deleteAll(): Promise<void>;
  /** Seals what is due, compacts, and deletes what is older than the retention time. */
  maintain(nowMs: number): Promise<void>;
  /** Deletes older samples ahead of the retention time. */
  expireBefore(timeMs: number): Promise<void>;
  /** Seals everything in memory, due or not; nothing older than the newest sample's window is taken in order then. */
  sealNow(): Promise<void>;
}
