/** Queries and their results as they travel between threads. */
import type { FloatHistogram, Labels, SeriesScope } from '../../lib/model/index.ts';
import type { BatchedQuery, RuleRound } from '../distributed/index.ts';
import type { QueryStats } from '../promql/index.ts';

export interface QueryLimits {
  readonly samplesMax: number;
  readonly timeoutMs: number;
  readonly lookbackMs: number;
  /** Bytes of data and results that a query may hold in one place. Default: any number. */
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
  readonly partialResponse: boolean;
  /** It repeats a rule's past steps, and like them goes on where samples were never produced. */
  readonly isReplay?: boolean;
  /** Result series at most; 0 = all. */
  readonly seriesMax: number;
  /** Statistics in the answer; `steps`: with the samples of each step. */
  readonly stats?: 'samples' | 'steps';
  /** The plan, with what its operators did, in the answer. Default false. */
  readonly explains?: boolean;
  /** Computes every step anew, and remembers none. Default false. */
  readonly isFresh?: boolean;
  /** The span that it belongs to, as in the HTTP header of that name. Absent: it is not traced. */
  readonly traceparent?: string;
  /** How long it waited for its turn. */
  readonly queueSeconds?: number;
  /** The shard table may be stale, so the result warns that data may be missing. */
  readonly isTableOld?: boolean;
  /** Set for the query of a rule, which never leaves its thread. */
  readonly round?: RuleRound | undefined;
}

/** A result ready for the HTTP API. */
export interface ResponseMessage {
  /** UTF-8 JSON of the `data` field. */
  readonly data: Uint8Array<ArrayBuffer>;
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  /** Of queries. */
  readonly stats?: QueryStats;
}

/** An instant vector as rules need it. */
export interface VectorResult {
  readonly samples: readonly {
    readonly labels: Labels;
    /** 0 beside a histogram. */
    readonly value: number;
    readonly histogram?: FloatHistogram;
  }[];
  readonly warnings: readonly string[];
  /** Data of the present may be missing. */
  readonly isUnsettled: boolean;
  readonly stats?: QueryStats;
}

/** Small instant queries at one time. */
export interface BatchSpec extends Omit<QuerySpec, 'expr'> {
  readonly queries: readonly BatchedQuery[];
}

/** For each query of a batch; see BatchOutcome. Queries beyond its end were not run. */
export type BatchResults = readonly (VectorResult | 'empty' | 'failed')[];

export interface LookupSpec extends Partial<Pick<QuerySpec, 'scope' | 'partialResponse' | 'isTableOld'>> {
  /** `format` and `tree` read no data: they lay an expression out, or give its syntax tree. */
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
  /** Of exemplars, `format` and `tree`: one whole expression. Of value counts: the names of labels. */
  readonly selectors: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly limit: number;
}
