/** The plan of a day: a fleet, its rules, and what happens to both. Times count from the start of the day. */

export const secondMs = 1_000;
export const minuteMs = 60_000;
export const lookbackMs: number = 5 * minuteMs;

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export const always: Span = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };

export const isWithin = (timeMs: number, { fromMs, toMs }: Span): boolean =>
  timeMs >= fromMs && timeMs < toMs;

/** The series `level{id}` of `count` IDs from `firstId` on have this value, instead of 0. */
export interface Incident extends Span {
  readonly firstId: number;
  readonly count: number;
  readonly level: number;
}

/** A target, or a sender of remote write. */
export interface Source {
  readonly instance: string;
  /** While it is in the configuration or in discovery's result. */
  readonly listed: Span;
  readonly series: number;
  /** More series, which appear later and stay 0. */
  readonly lateSeries?: { readonly fromMs: number; readonly count: number };
  readonly incidents: readonly Incident[];
  /** The share of the series that are 1 at random. */
  readonly noise: number;
  readonly responseMs: number;
  /** A number is an HTTP status. */
  readonly failure: 'refused' | 'timeout' | number;
  /** The share of scrapes that fail at random, at most two in a row. */
  readonly flakiness: number;
  /** A target fails meanwhile. A sender keeps its samples, and sends them afterwards. */
  readonly outages: readonly Span[];
}

/** `max_series` for each tenant. */
export const tenantSeriesMax = 100;

export interface Job {
  readonly name: string;
  readonly kind: 'static' | 'discovered' | 'pushed';
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly sources: readonly Source[];
  /** `max_series` for the job's `level`. */
  readonly seriesMax?: number;
  /** The job's senders belong to the tenant `quiet`. The tenant `loud` sends this many series of the same metric and job. */
  readonly neighbourSeries?: number;
}

export interface Route {
  readonly receiver: 'steady' | 'failing';
  /** One group for all alerts of the rule, or one for each alert. */
  readonly isGrouped: boolean;
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  readonly repeatIntervalMs: number;
}

/** `files.ts` has the expression of each kind, and `reference.ts` its meaning. */
export type RuleKind = 'down' | 'level' | 'recent' | 'sum' | 'recordedSum' | 'absent';
/** The range that a rule of the kind `recent` reads. */
export const recentMs: number = 60 * secondMs;

export interface Rule {
  readonly name: string;
  readonly kind: RuleKind;
  readonly job: string;
  readonly forMs: number;
  readonly keepFiringForMs: number;
  /** A reload adds the rule at this time. */
  readonly addedMs: number;
  /** A reload raises its threshold from 0 to 1 at this time. */
  readonly raisedMs?: number;
  readonly route: Route;
}

export interface Group {
  readonly name: string;
  readonly intervalMs: number;
  readonly rules: readonly Rule[];
}

export interface ReceiverOutage extends Span {
  readonly retryAfterSeconds?: number;
}

export interface NodeEvent {
  /** A killed node stays down. One that `crashes` is killed and started again until the day is nearly over. */
  readonly kind: 'restart' | 'kill' | 'join' | 'crashes';
  readonly atMs: number;
  readonly node: number;
  /** How long a restarted or crashed node is down. */
  readonly downMs: number;
}

/**
 * One node has other files than the rest for the whole day. `old`: those of before the first job and rule. `newer`: ones
 * that the rest never get. `missing`: no rule file, and no jobs. The others get each change one at a time.
 */
export interface OddFiles {
  readonly kind: 'old' | 'newer' | 'missing';
  /** Beyond the first nodes, it is the one that joins. */
  readonly node: number;
}

export interface Day {
  readonly seed: number;
  readonly durationMs: number;
  readonly nodes: number;
  readonly workers: number;
  readonly shards: number;
  readonly copies: number;
  readonly jobs: readonly Job[];
  readonly groups: readonly Group[];
  /** The outages of the receiver `failing`. */
  readonly receiverOutages: readonly ReceiverOutage[];
  readonly events: readonly NodeEvent[];
  readonly oddFiles?: OddFiles;
}

/**
 * Between two crashes, every group has an evaluation with complete data. A rule that had none for five minutes would evaluate
 * incomplete data, and might then page wrongly.
 */
const upBetweenCrashesMs = 40 * secondMs;

/** When the event's node is killed. */
export function killTimes(
  { kind, atMs, downMs }: NodeEvent,
  { durationMs }: Pick<Day, 'durationMs'>,
): number[] {
  if (kind !== 'crashes') return kind === 'kill' ? [atMs] : [];
  const cycleMs = downMs + upBetweenCrashesMs;
  return Array.from({ length: Math.floor((durationMs - atMs) / cycleMs) }, (_, i) => atMs + i * cycleMs);
}

export const thresholdAt = ({ raisedMs }: Rule, timeMs: number): number =>
  Number(raisedMs !== undefined && timeMs >= raisedMs);

const inOrder = (times: readonly number[]): number[] =>
  [...new Set([0, ...times])].filter(Number.isFinite).sort((a, b) => a - b);

export const editTimes = ({ rules }: Group): number[] =>
  inOrder(rules.flatMap(({ addedMs, raisedMs }) => [addedMs, raisedMs ?? 0]));

export function reloadTimes({ jobs, groups, durationMs }: Day): number[] {
  const listings = jobs
    .filter(({ kind }) => kind === 'static')
    .flatMap(({ sources }) => sources.flatMap(({ listed }) => [listed.fromMs, listed.toMs]));
  return inOrder([...listings, ...groups.flatMap(editTimes)]).filter((timeMs) => timeMs < durationMs);
}
