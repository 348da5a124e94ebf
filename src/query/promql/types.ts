/**
 * The engine's inputs and outputs: storage, ranges, limits, results, and the hooks with which a distributed planner
 * pushes down parts of a query.
 */

import type { Pace } from '../../lib/base/index.ts';
import type {
  FloatHistogram,
  FoldRequest,
  HistogramColumn,
  Labels,
  Lookups,
  Matcher,
  PartMemory,
  PartsPlan,
  SampledRanges,
  SeriesColumns,
} from '../../lib/model/index.ts';
import type { Fragment, Reservation } from '../../lib/promql/index.ts';

export interface SelectRequest {
  readonly matchers: readonly Matcher[];
  /** Both inclusive. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Hints: what will be done with the series, for a storage that can use it. */
  readonly func?: string;
  readonly rangeMs?: number;
  readonly stepMs: number;
  readonly grouping?: readonly string[];
  readonly by?: boolean;
  /** Samples of floats that are not the newest at any of these instants are not looked at and may be left out. */
  readonly newestAt?: Lookups;
  /** Samples outside of these ranges, of which the first begins at `fromMs`, are not looked at and may be left out. */
  readonly sampled?: SampledRanges;
  /**
   * A series may come as a fold of its samples; see `SeriesColumns.folds`. A storage that may join samples of one
   * series from several sources must not pass this on.
   */
  readonly fold?: FoldRequest | undefined;
  /** A bit mask of the Columns that are not read and may be omitted. Default 0. */
  readonly unneeded?: number;
  /**
   * A buffer for the columns, which are valid until it is reused. Set for a batch, whose series may be in any order.
   */
  readonly memory?: PartMemory;
  /** Receives the size of the samples as they are read, and throws to end a selection that is too large. */
  readonly charge?: (bytes: number) => void;
  /** Lets the storage pause while it sorts, merges or decodes many series. */
  readonly pace?: Pace;
  /** A storage part calls this, which throws, instead of pausing between series that must be read at one instant. */
  readonly onTooLarge?: (() => never) | undefined;
  /** The request will not recur, so this thread's shards do not cache the label sets that it reads. */
  readonly isOneOff?: boolean;
  /** Wraps the read of each shard, for measurement. Used by sharded storages only. */
  readonly readShard?: (
    shard: number,
    read: () => SeriesColumns[] | Promise<SeriesColumns[]>,
  ) => SeriesColumns[] | Promise<SeriesColumns[]>;
}

export interface Storage {
  /**
   * Series sorted by labels, merged to one entry per label set, samples with fromMs <= t <= toMs. A downsampled series may have
   * one more point on either side.
   */
  select(request: SelectRequest, signal: AbortSignal): Promise<readonly SeriesColumns[]>;
  /**
   * Splits the storage into parts that can be read one at a time, for the series that match. Series that differ only
   * in name are in one part. Each part is consistent as of its own read. Absent or empty if the storage cannot be
   * split.
   */
  parts?(plan: PartsPlan): readonly Storage[];
  /** Divides a part that turned out too large. Empty if that is impossible. */
  split?(plan: SplitPlan): Promise<readonly Storage[]>;
}

export interface SplitPlan {
  /** All that will be selected from the parts. */
  readonly reads: readonly Pick<SelectRequest, 'matchers' | 'fromMs' | 'toMs'>[];
  /** Each result depends only on series that differ in name alone, so a shard need not stay together. */
  readonly slicesShards: boolean;
  readonly pace: Pace;
}

/** Evaluation times startMs, startMs + stepMs, ... up to endMs; an instant has start = end. */
export interface QueryRange {
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}

export interface EngineLimits {
  /** Samples that a query may hold in memory at once. */
  readonly samplesMax: number;
  readonly timeoutMs: number;
  /** How far back an instant selector looks for a sample; the left edge is exclusive. */
  readonly lookbackMs: number;
  /** Bytes of data and results that a query may hold in one worker. Default: no limit. */
  readonly memoryMax?: number;
  /** Runs even when the node is close to its memory limit, as the queries of rules do. */
  readonly isEssential?: boolean;
  /** Records the memory that the read takes. Without one, the read only checks that each allocation fits. */
  readonly reservation?: Reservation | undefined;
}

/** One series over all steps of a range; columns have one element per step. */
export interface StepSeries {
  readonly labels: Labels;
  readonly values: Float64Array;
  /** 1 where there is a value. */
  readonly present: Uint8Array;
  /**
   * The native histogram of each step that has one; `values` is 0 at a histogram. Meaningful only where `present` is 1.
   * Absent if no step can have one.
   */
  readonly histograms?: HistogramColumn;
  /** The metric name is still there for label functions and is dropped when the query ends. */
  readonly dropName?: boolean;
}

export interface StepMatrix {
  readonly startMs: number;
  readonly stepMs: number;
  readonly steps: number;
  readonly series: readonly StepSeries[];
}

/**
 * An instant vector, in columns: one object per sample, alive until the response is built, would cost more in garbage
 * collection than the evaluation.
 */
export interface SampleVector {
  readonly type: 'vector';
  readonly timestampMs: number;
  readonly labels: readonly Labels[];
  /** 0 for a histogram sample. */
  readonly values: Float64Array;
  /** Null for a float sample. */
  readonly histograms?: readonly (FloatHistogram | null)[];
}

export interface MatrixSeries {
  readonly labels: Labels;
  readonly timestamps: Float64Array;
  readonly values: Float64Array;
  /** As in SeriesColumns. */
  readonly histograms?: HistogramColumn;
}

/** 'vector' only for instant queries; range queries and instant queries of a range selector give 'matrix'. */
export type QueryValue =
  | { readonly type: 'scalar'; readonly timestampMs: number; readonly value: number }
  | { readonly type: 'string'; readonly timestampMs: number; readonly text: string }
  | SampleVector
  | { readonly type: 'matrix'; readonly series: readonly MatrixSeries[] };

/** Samples that were looked at and held, as Prometheus counts them. */
export interface SampleStats {
  readonly totalSamples: number;
  readonly peakSamples: number;
  /** The part of the peak that does not depend on series: scalars and the current window. */
  readonly peakShared: number;
  /** Series that were read. */
  readonly series: number;
  /** Time spent reading and evaluating, summed over workers. */
  readonly workMs: number;
  /** One element a step; absent unless it was asked for. */
  readonly samplesPerStep?: Float64Array;
  /** Counts a sample once although several windows have it. */
  readonly samplesRead?: number;
  readonly readPerStep?: Float64Array;
}

/** In seconds. */
export interface EvaluationTimings {
  /** The time until all data is fetched. */
  readonly preparation: number;
  readonly evaluation: number;
  /** The time to sort a matrix; included in `evaluation`. */
  readonly sorting: number;
}

export interface QueryStats {
  readonly samples: SampleStats;
  readonly timings: EvaluationTimings;
}

export interface QueryResult {
  readonly value: QueryValue;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  readonly stats: QueryStats;
}

export interface RemoteResult {
  readonly matrix: StepMatrix;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  /** The samples queried for this result. Absent means none. */
  readonly samples?: SampleStats;
}

export interface RemoteSource {
  fetch(fragment: Fragment, signal: AbortSignal): Promise<RemoteResult>;
}
