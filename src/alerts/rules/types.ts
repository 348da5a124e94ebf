/** The dependencies and outputs of a rule group. */
import type { FloatHistogram, Labels, Matcher, SeriesColumns, WriteBatch } from '../../lib/model/index.ts';

export interface VectorSample {
  readonly labels: Labels;
  /** 0 for a histogram sample. */
  readonly value: number;
  readonly histogram?: FloatHistogram;
}

export interface QueryResponse {
  readonly vector: readonly VectorSample[];
  /** Some data that the query needs could not be read. */
  readonly incomplete: boolean;
  /** Older data is missing, even if recent data is complete. */
  readonly lacksPast?: boolean;
  readonly warnings: readonly string[];
  /** Absent: unknown, so the query never joins a batch. */
  readonly samplesRead?: number | undefined;
  /** Default: one for each sample. */
  readonly seriesRead?: number | undefined;
}

/** An instant query at `timeMs`; a scalar result is a vector of one element without labels. */
export type QueryFunc = (expr: string, timeMs: number, signal: AbortSignal) => Promise<QueryResponse>;

/** One evaluation of a group. */
export interface Round {
  readonly group: object;
  /** The metric names that its rules have written so far. */
  readonly written: string[];
}

/** A QueryFunc that also takes the group that runs the query. */
export type GroupQueryFunc = (
  expr: string,
  timeMs: number,
  signal: AbortSignal,
  group: {
    readonly file: string;
    readonly name: string;
    readonly partialData?: PartialDataPolicy | undefined;
  },
  /** For a rule's own query. Queries with the same round may share the results of subexpressions. */
  round?: Round,
) => Promise<QueryResponse>;

/** Runs several small queries at once. A result is undefined if its query must run alone. */
export type BatchQueryFunc = (
  /** `wasEmpty`: the query read no sample the last time. `isNew`: it has never run. */
  queries: readonly { readonly expr: string; readonly wasEmpty: boolean; readonly isNew: boolean }[],
  timeMs: number,
  signal: AbortSignal,
  group: Parameters<GroupQueryFunc>[3],
  round: Round,
) => Promise<readonly (QueryResponse | undefined)[]>;

/** Writes rule results. Any rejection other than PartialWriteError fails all rules of the batch. */
export type Appender = (batch: WriteBatch) => Promise<void>;

/** An alert as it is posted to an Alertmanager (`POST /api/v2/alerts`); times in RFC 3339. */
export interface PostedAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAt: string;
  readonly endsAt: string;
  readonly generatorURL: string;
  /** See Alert. For the built-in Alertmanager only. */
  readonly mayBeOlder?: true;
  readonly isUnreplicated?: true;
  /** For the built-in Alertmanager: the alert fires even if `endsAt` has passed by the leader's clock. */
  readonly isFiring?: true;
}

/** Resolves with the number of alerts that the leader had no room for, if any. Rejects if they did not arrive; they are then retried. */
export type AlertSink = (alerts: readonly PostedAlert[]) => Promise<number | undefined>;

/** Raw samples, stale markers included: an instant query can't tell when a series' last sample was written. */
export type SeriesReader = (
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
  signal: AbortSignal,
  /** Rejects above this size. Default: no limit. */
  bytesMax?: number,
  /** Only the last sample of each series is needed. */
  isLastEnough?: boolean,
) => Promise<{
  readonly series: readonly SeriesColumns[];
  readonly incomplete: boolean;
  /** Recent samples may be missing temporarily, so the rule should wait. */
  readonly isUnsettled?: boolean;
}>;

export type RuleHealth = 'unknown' | 'ok' | 'err';

/** What a rule does when its query's answer is incomplete. */
export type PartialDataPolicy = 'hold' | 'evaluate';
