/** The requests of the Explore API, as the control thread hands them to a worker, and their results. */
import type { QuerySpec } from '../serving/index.ts';

export type Range = Pick<QuerySpec, 'startMs' | 'endMs' | 'stepMs' | 'instant'>;

export interface ChangesTask {
  readonly kind: 'changes';
  readonly selector: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly limit: number;
  /** The type of each metric family that has metadata. */
  readonly types: ReadonlyMap<string, string>;
}

export interface EmptyTask extends Range {
  readonly kind: 'empty';
  readonly expr: string;
}

export interface ExploreSpec
  extends Pick<
    QuerySpec,
    'scope' | 'consumer' | 'limits' | 'partialResponse' | 'isTableOld' | 'otherQuorum'
  > {
  readonly task: ChangesTask | EmptyTask;
}

/** What is compared: a counter's rate, a gauge's value, a histogram's mean or percentile, or the number of series. */
export type Measure = 'rate' | 'value' | 'mean' | 'percentile' | 'series';

export interface Change {
  readonly metric: string;
  readonly measure: Measure;
  /** Set if the measure is a percentile, such as 0.99. */
  readonly quantile?: number;
  readonly score: number;
  /** The label values that account for the change. Empty if the whole metric changed. */
  readonly labels: Readonly<Record<string, readonly string[]>>;
  /**
   * For the series with those labels, `before` is the median of the baseline, and `after` the value in the range that
   * is farthest from it.
   */
  readonly before: number;
  readonly after: number;
  /** Draws the measure for the series with those labels. */
  readonly query: string;
  /** The number of further metrics whose series stopped or started in the same way. */
  readonly similar: number;
  /** When the same change began earlier, in Unix seconds. */
  readonly alsoAt: readonly number[];
}

/** Several metrics that changed for one label value, such as a service or pod. */
export interface ChangeGroup {
  readonly label: string;
  readonly value: string;
  readonly score: number;
  readonly metrics: readonly string[];
}

/** Times are Unix seconds. */
export interface ChangesView {
  readonly baselineStart: number;
  readonly start: number;
  readonly end: number;
  readonly step: number;
  /** How many were compared. */
  readonly metrics: number;
  readonly series: number;
  readonly groups: readonly ChangeGroup[];
  readonly changes: readonly Change[];
  /** The next in rank, which do not stand out. A quiet time has them too. */
  readonly slightChanges: readonly Change[];
}

export interface EmptyReason {
  /** The first part of the query that returns nothing. */
  readonly expr: string;
  readonly cause: 'metric' | 'matcher' | 'time' | 'range' | 'matching' | 'filter' | 'function' | 'incomplete';
  readonly message: string;
  /** The whole query, changed so that this part returns series. */
  readonly suggestion?: string;
}
