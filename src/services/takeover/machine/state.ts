/**
 * The state of a takeover, which is one entry in Raft. Any node applies an event to the entry that it has read, and
 * commits the result only if the entry has not changed since. Repeating an event changes nothing.
 * docs/design/takeover.md has the rules and their reasons.
 */
import { assert } from '../../../lib/base/index.ts';

/** After this time without a response, a Prometheus counts as dead. */
export const silenceMaxMs = 60_000;
/** How often a response is recorded, so that every node knows that some node reaches the server. */
export const heartbeatMs = 10_000;
/** Each import starts this long before the end of the previous one, for the samples that were still on their way. */
export const overlapMs = 300_000;
/** A longer time since the last import is imported as history: newest first, and with progress. */
const followMaxMs = 3_600_000;
/** Prometheus accepts a sample that is this much older than its newest, also without an out-of-order window. */
export const backlogMs = 3_600_000;
/** Keeps the entry small. Further jobs are read more often. */
const jobsMax = 2_000;

/** Both ends are included. */
export interface Range {
  readonly minMs: number;
  readonly maxMs: number;
}

/** One run of a node's process. A task that it holds is free again once that process has ended. */
export interface Holder {
  readonly node: string;
  readonly startedAtMs: number;
}

/** What decides how old a sample may be that a server accepts from now on. */
export interface Intake {
  /** Its newest sample, or the present if that is earlier or unknown. It is 0 without any sample. */
  readonly newestMs: number;
  readonly outOfOrderWindowMs: number;
  /** Changes with each out-of-order sample that it accepts. Absent if that is unknown. */
  readonly outOfOrderMark?: string | undefined;
}

/** A server that `--take-over` names. */
export interface Source {
  readonly url: string;
  /** When it last responded as Prometheus. Absent if it never has. */
  readonly seenMs?: number | undefined;
  /** Its last response came from Torchring. */
  readonly isTorchring?: boolean | undefined;
  /** The history that is still to be imported. */
  readonly missing?: Range | undefined;
  /** All series are imported from the end of the history to this time. */
  readonly followedMs: number;
  /** While history is missing: at `atMs`, the server had samples from about `oldestMs` on. */
  readonly start?: { readonly oldestMs: number; readonly atMs: number } | undefined;
  /** Every sample that it had accepted by this time is imported, however late it came, except for the missing history. */
  readonly checkedMs?: number | undefined;
  /** At `checkedMs`, or else before the first read. */
  readonly intake?: Intake | undefined;
}

export type Cause = 'complete' | 'source_lost' | 'forced';

/** What the importing node tells the status of the others. */
export interface Report {
  /** The reasons why the cluster must not take over, such as a job that only Prometheus has. */
  readonly obstacles: readonly string[];
  readonly error?: string | undefined;
  readonly percent?: number | undefined;
  readonly secondsLeft?: number | undefined;
}

/** History that was not imported, because it is older than the cluster's retention. */
export interface Skipped {
  readonly oldestMs: number;
  /** For the status. */
  readonly text: string;
}

export interface TakeoverState {
  /** When this attempt began. Going back to Prometheus and forward again begins another. */
  readonly beganMs: number;
  readonly sources: readonly Source[];
  /** Set once the cluster evaluates rules and sends. */
  readonly active?: { readonly sinceMs: number; readonly cause: Cause } | undefined;
  /** The cluster ran before it had the flag, so it may be the only one that pages. */
  readonly wasRunning?: boolean | undefined;
  /** Imports from the servers. */
  readonly importer?: Holder | undefined;
  /** Imports from the directory that it has inherited. Two at a time would double the samples of a pair. */
  readonly reader?: Holder | undefined;
  /** By node, when Prometheus last wrote to the directory that the node has imported in this attempt. */
  readonly directories: Readonly<Record<string, number>>;
  /** The `job` labels of the series that Prometheus scrapes. */
  readonly scrapedJobs: readonly string[];
  /** From this time on, all targets and rules of this attempt are among the remembered writers. */
  readonly listedFromMs?: number | undefined;
  /** A server is Prometheus 2, which stores `le="1"` where the cluster stores `le="1.0"`. */
  readonly isVersion2?: boolean | undefined;
  readonly report: Report;
  /** The skipped history of the source with the oldest samples. No later attempt imports it, so this field outlasts the attempt. */
  readonly skipped?: Skipped | undefined;
  /** Describes the first series that the cluster could not store. */
  readonly damage?: string | undefined;
  /** The missing history as it was last written to the list of gaps, so that a gap that an operator has accepted stays away. */
  readonly recordedGaps?: string | undefined;
}

/** These name their attempt by `beganMs`, and have no effect on another. */
export type ImportEvent =
  /** A resumed import does not look before `oldestMs`, so `skipped` must be committed with it. */
  | {
      readonly type: 'imported';
      readonly url: string;
      readonly range: Range;
      readonly oldestMs: number;
      readonly start?: Source['start'];
      readonly skipped?: Skipped | undefined;
    }
  | { readonly type: 'followed'; readonly url: string; readonly range: Range }
  /** Without `checkedMs`, it gives the intake before the first read. */
  | { readonly type: 'checked'; readonly url: string; readonly intake: Intake; readonly checkedMs?: number }
  | { readonly type: 'damaged'; readonly damage: string }
  | {
      readonly type: 'surveyed';
      readonly scrapedJobs: readonly string[];
      readonly isVersion2?: boolean;
      readonly listedMs?: number | undefined;
    }
  | { readonly type: 'reported'; readonly report: Report }
  | { readonly type: 'gapsRecorded'; readonly gaps: string }
  | { readonly type: 'caughtUp'; readonly nowMs: number }
  | {
      readonly type: 'directoryRead';
      readonly node: string;
      readonly modifiedMs: number;
      readonly skipped?: Skipped | undefined;
    };

export type TakeoverEvent =
  /** The node becomes the importer in place of `from`, and its flags name the sources. */
  | {
      readonly type: 'claimed';
      readonly holder: Holder;
      readonly from: Holder | undefined;
      readonly urls: readonly string[];
      readonly wasRunning?: boolean;
      readonly nowMs: number;
    }
  | { readonly type: 'resigned'; readonly from: Holder }
  | { readonly type: 'readerChanged'; readonly holder: Holder | undefined; readonly from: Holder | undefined }
  /**
   * `upSinceMs` is the start of the oldest running node, and `pagingSinceMs` the start of Prometheus, if it has an
   * Alertmanager. Only a node that has just started gives them.
   */
  | {
      readonly type: 'seen';
      readonly url: string;
      readonly nowMs: number;
      readonly upSinceMs?: number | undefined;
      readonly pagingSinceMs?: number | undefined;
    }
  | { readonly type: 'replaced'; readonly url: string }
  /** The node has had no response from the server for `silenceMaxMs`. */
  | { readonly type: 'silent'; readonly url: string; readonly nowMs: number }
  | { readonly type: 'forced'; readonly nowMs: number }
  | (ImportEvent & { readonly beganMs: number });

export const isSameHolder = (a: Holder | undefined, b: Holder | undefined): boolean =>
  a?.node === b?.node && a?.startedAtMs === b?.startedAtMs;

/** A server that has only ever been Torchring has nothing to give. */
export const isEmpty = ({ seenMs, isTorchring }: Source): boolean =>
  seenMs === undefined && isTorchring === true;

export const hasHistory = ({ sources }: TakeoverState): boolean =>
  sources.every((source) => source.missing === undefined || isEmpty(source));

/** A time before the cluster's first scrape. It is unknown if the cluster ran before it had the flag. */
export const unscrapedUntil = ({ beganMs, wasRunning }: TakeoverState): number | undefined =>
  wasRunning === true ? undefined : beganMs - overlapMs;

/**
 * Whether a response at `nowMs` can show that the team had gone back to Prometheus. That takes a long silence before it.
 * The node's state may be out of date, so a takeover that is still waiting there does not rule it out.
 */
export function mayHaveGoneBack(state: TakeoverState | undefined, url: string, nowMs: number): boolean {
  if (state === undefined) return true;
  const lastMs = state.sources.find((one) => one.url === url)?.seenMs ?? state.beganMs;
  return nowMs - lastMs > silenceMaxMs;
}

/** Returns the same object if the event changes nothing. */
export function next(state: TakeoverState | undefined, event: TakeoverEvent): TakeoverState | undefined {
  const after = event.type === 'claimed' ? claimed(state, event) : state && changed(state, event);
  if (JSON.stringify(after) === JSON.stringify(state)) return state;
  assert(
    state?.active === undefined || after?.active === state.active || after?.beganMs !== state.beganMs,
    'takeover invariant violated: only a new attempt stops the rules again',
  );
  return after;
}

function claimed(
  state: TakeoverState | undefined,
  { holder, from, urls, nowMs, wasRunning }: Extract<TakeoverEvent, { type: 'claimed' }>,
): TakeoverState | undefined {
  if (!isSameHolder(state?.importer, from)) return state;
  const sources = urls.map(
    (url) =>
      state?.sources.find((source) => source.url === url) ?? {
        url,
        missing: { minMs: 0, maxMs: nowMs },
        followedMs: nowMs,
      },
  );
  const initial = { beganMs: nowMs, wasRunning, directories: {}, scrapedJobs: [], report: { obstacles: [] } };
  return { ...(state ?? initial), sources, importer: holder };
}

function changed(state: TakeoverState, event: Exclude<TakeoverEvent, { type: 'claimed' }>): TakeoverState {
  switch (event.type) {
    case 'resigned':
      return isSameHolder(state.importer, event.from) ? { ...state, importer: undefined } : state;
    case 'readerChanged':
      return isSameHolder(state.reader, event.from) ? { ...state, reader: event.holder } : state;
    case 'seen':
      return seen(state, event);
    case 'replaced':
      return withSource(state, event.url, (source) => ({ ...source, isTorchring: true }));
    case 'silent': {
      const seenMs = state.sources.find(({ url }) => url === event.url)?.seenMs;
      const isLost = seenMs !== undefined && event.nowMs - seenMs >= silenceMaxMs;
      return isLost ? activated(state, 'source_lost', event.nowMs) : state;
    }
    case 'forced':
      return activated(state, 'forced', event.nowMs);
    default:
      return event.beganMs === state.beganMs ? progressed(state, event) : state;
  }
}

function progressed(state: TakeoverState, event: ImportEvent): TakeoverState {
  switch (event.type) {
    case 'imported':
      return withSource(withSkipped(state, event.skipped), event.url, (source) => imported(source, event));
    case 'followed': {
      const { minMs, maxMs } = event.range;
      return withSource(state, event.url, (source) =>
        minMs <= source.followedMs && maxMs > source.followedMs ? { ...source, followedMs: maxMs } : source,
      );
    }
    case 'checked':
      return withSource(state, event.url, (source) => checked(source, event, state.beganMs));
    case 'damaged':
      return { ...state, damage: state.damage ?? event.damage };
    case 'surveyed': {
      const scrapedJobs = [...new Set([...state.scrapedJobs, ...event.scrapedJobs])].slice(0, jobsMax);
      const listedFromMs = state.listedFromMs ?? event.listedMs;
      return {
        ...state,
        scrapedJobs,
        listedFromMs,
        isVersion2: state.isVersion2 || event.isVersion2 || undefined,
      };
    }
    case 'reported':
      return { ...state, report: event.report };
    case 'gapsRecorded':
      return { ...state, recordedGaps: event.gaps };
    case 'caughtUp':
      return hasHistory(state) ? activated(state, 'complete', event.nowMs) : state;
    case 'directoryRead': {
      const directories = { ...state.directories, [event.node]: event.modifiedMs };
      // Nothing tells whose directory it was, so the history of several servers needs as many directories.
      const isWhole = Object.keys(directories).length >= state.sources.length;
      const sources = state.sources.map((source) =>
        isWhole ? { ...source, missing: undefined, start: undefined } : source,
      );
      return { ...withSkipped(state, event.skipped), directories, sources, reader: undefined };
    }
  }
}

const withSource = (
  state: TakeoverState,
  url: string,
  change: (source: Source) => Source,
): TakeoverState => ({
  ...state,
  sources: state.sources.map((source) => (source.url === url ? change(source) : source)),
});

const withSkipped = (state: TakeoverState, skipped: Skipped | undefined): TakeoverState =>
  skipped !== undefined && skipped.oldestMs < (state.skipped?.oldestMs ?? Number.POSITIVE_INFINITY)
    ? { ...state, skipped }
    : state;

const activated = (state: TakeoverState, cause: Cause, sinceMs: number): TakeoverState =>
  state.active === undefined ? { ...state, active: { sinceMs, cause } } : state;

/** `range` is stored now, and the server has nothing before `oldestMs`. */
function imported(
  source: Source,
  { range, oldestMs, start }: Extract<ImportEvent, { type: 'imported' }>,
): Source {
  const { missing } = source;
  if (missing === undefined || range.maxMs < missing.maxMs) return source;
  const left = { minMs: Math.max(missing.minMs, oldestMs), maxMs: Math.min(missing.maxMs, range.minMs - 1) };
  if (left.minMs > left.maxMs) return { ...source, missing: undefined, start: undefined };
  return { ...source, missing: left, start: source.start ?? start };
}

function checked(
  source: Source,
  { intake, checkedMs }: Extract<ImportEvent, { type: 'checked' }>,
  beganMs: number,
): Source {
  if (checkedMs !== undefined)
    return checkedMs > (source.checkedMs ?? 0) ? { ...source, intake, checkedMs } : source;
  if (source.intake !== undefined) return source;
  if (source.followedMs === source.missing?.maxMs && source.missing.minMs === 0) return { ...source, intake };
  // Release 0.10.0 has read from the server without noting its intake, so any late sample may have come since.
  const newestMs = Math.min(intake.newestMs, beganMs);
  return { ...source, intake: { newestMs, outOfOrderWindowMs: intake.outOfOrderWindowMs } };
}

/** The oldest sample that a server can have accepted between two looks at its intake. Infinite if it has no samples. */
export function lateFromMs(before: Intake, after: Intake): number {
  if (after.newestMs === 0) return Number.POSITIVE_INFINITY;
  const wasInOrder = before.outOfOrderMark !== undefined && before.outOfOrderMark === after.outOfOrderMark;
  const windowMs = wasInOrder ? 0 : Math.max(before.outOfOrderWindowMs, after.outOfOrderWindowMs);
  return Math.max(0, Math.min(before.newestMs, after.newestMs) - Math.max(backlogMs, windowMs));
}

function seen(
  state: TakeoverState,
  {
    url,
    nowMs,
    upSinceMs,
    pagingSinceMs = Number.POSITIVE_INFINITY,
  }: Extract<TakeoverEvent, { type: 'seen' }>,
): TakeoverState {
  const source = state.sources.find((one) => one.url === url);
  if (source === undefined) return state;
  const lastMs = source.seenMs ?? state.beganMs;
  // Prometheus has paged while the cluster has not run: the cluster lacks that time, and its alerts are out of date.
  const hasGoneBack =
    state.active !== undefined &&
    upSinceMs !== undefined &&
    upSinceMs > Math.max(lastMs, pagingSinceMs) &&
    mayHaveGoneBack(state, url, nowMs);
  const isNews = source.seenMs === undefined || source.isTorchring === true || nowMs - lastMs >= heartbeatMs;
  if (!isNews) return state;
  const after = withSource(state, url, (one) => ({
    ...(nowMs - one.followedMs > followMaxMs ? withUnfollowed(one, nowMs) : one),
    seenMs: Math.max(nowMs, one.seenMs ?? 0),
    isTorchring: undefined,
  }));
  if (!hasGoneBack) return after;
  const sources = after.sources.map((one) => withUnfollowed(one, nowMs));
  return {
    ...after,
    sources,
    beganMs: nowMs,
    active: undefined,
    listedFromMs: undefined,
    directories: {},
    report: { obstacles: [] },
  };
}

/** Adds the time since the last import to the missing history. */
function withUnfollowed(source: Source, nowMs: number): Source {
  const minMs = Math.min(source.missing?.minMs ?? Number.POSITIVE_INFINITY, source.followedMs - overlapMs);
  const maxMs = Math.max(nowMs, source.followedMs);
  return { ...source, missing: { minMs, maxMs }, followedMs: maxMs };
}
