/** Queries and their results as they travel between threads. */
import type { FloatHistogram, Labels, PartialResponse, SeriesScope } from '../../lib/model/index.ts';
import type { Reservation } from '../../lib/promql/index.ts';
import type { BlockedQuery } from '../../storage/policy/index.ts';
import type { BatchedQuery, RuleRound } from '../distributed/index.ts';
import type { QueryStats } from '../promql/index.ts';

export interface QueryLimits {
  readonly samplesMax: number;
  readonly timeoutMs: number;
  readonly lookbackMs: number;
  /** Set by the worker that runs the query. */
  readonly reservation?: Reservation | undefined;
  /** Bytes of data and results that a query may hold in one worker. Default: no limit. */
  readonly memoryMax?: number;
  /** Runs even when the node is close to its memory limit, as the queries of rules do. */
  readonly isEssential?: boolean;
}

export interface QuerySpec {
  /** Whose share of the queue and the result cache the query uses. */
  readonly consumer?: string | undefined;
  readonly expr: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
  readonly instant: boolean;
  readonly limits: QueryLimits;
  /** The series that the caller may read. Absent: all. */
  readonly scope?: SeriesScope | undefined;
  readonly partialResponse: PartialResponse;
  /** Only the queries of API clients have this. */
  readonly blocked?: readonly BlockedQuery[] | undefined;
  /** Replays a rule's past steps and, like the rule, tolerates gaps where samples were never produced. */
  readonly isReplay?: boolean;
  /** Gaps that end earlier are ignored. A missed rule step then reads what the step would have read in time. */
  readonly gapsFromMs?: number;
  /** Maximum result series; 0 means unlimited. */
  readonly seriesMax: number;
  /** Statistics in the answer; `steps`: with the samples of each step. */
  readonly stats?: 'samples' | 'steps';
  /** Includes the plan with statistics per operator in the response. Default false. */
  readonly explains?: boolean;
  /** Neither reads nor fills the result cache. Default false. */
  readonly isFresh?: boolean;
  /** The parent span, as in the `traceparent` HTTP header. If absent, the query is not traced. */
  readonly traceparent?: string;
  /** Time spent in the queue. */
  readonly queueSeconds?: number;
  /** The shard table may be stale, so the result warns that data may be missing. */
  readonly isTableOld?: boolean;
  /** Set if other nodes may have a quorum whenever this one lacks it: the voters that are known to be unreachable. */
  readonly otherQuorum?: readonly string[] | undefined;
  /** Set for the query of a rule, which never leaves its thread. */
  readonly round?: RuleRound | undefined;
}

/** A result ready for the HTTP API. */
export interface ResponseMessage {
  /** UTF-8 JSON of the `data` field. */
  readonly data: Uint8Array<ArrayBuffer>;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  /** Set for queries only. */
  readonly stats?: QueryStats;
}

/** An instant vector as rules need it. */
export interface VectorResult {
  readonly samples: readonly {
    readonly labels: Labels;
    /** 0 for a histogram sample. */
    readonly value: number;
    readonly histogram?: FloatHistogram;
  }[];
  readonly warnings: readonly string[];
  /** Recent data may be missing. */
  readonly isUnsettled: boolean;
  /** Data of any age is missing. Absent in a batch. */
  readonly isIncomplete?: boolean | undefined;
  readonly stats?: QueryStats;
}

/** Small instant queries at one time. */
export interface BatchSpec extends Omit<QuerySpec, 'expr'> {
  readonly queries: readonly BatchedQuery[];
}

/** For each query of a batch; see BatchOutcome. Queries beyond its end were not run. */
export type BatchResults = readonly (VectorResult | 'empty' | 'failed')[];

export interface LookupSpec
  extends Partial<Pick<QuerySpec, 'scope' | 'partialResponse' | 'isTableOld' | 'otherQuorum'>> {
  /** `format` and `tree` read no data: they pretty-print an expression or return its syntax tree. */
  readonly what:
    | 'series'
    | 'labelNames'
    | 'labelValues'
    | 'valueCounts'
    | 'cardinality'
    | 'exemplars'
    | 'format'
    | 'tree';
  /** For label values. */
  readonly label: string;
  /** One expression for exemplars, `format` and `tree`; label names for value counts. */
  readonly selectors: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly limit: number;
}
