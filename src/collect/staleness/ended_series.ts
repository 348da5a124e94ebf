/**
 * Finds the series that a writer has left behind: those whose newest sample is from one of its runs (a scrape or an
 * evaluation), and that a later run lacks. If the writer has ended, the later run is the one that did not happen.
 */
import { type Clock, forEachPaced } from '../../lib/base/index.ts';
import {
  FloatHistogram,
  fromFlat,
  isStaleAt,
  type Labels,
  lowerBound,
  type Matcher,
  metricNameLabel,
  outageMsMax,
  type SeriesColumns,
  scopeTest,
  setStaleNaN,
  type WriteBatch,
  WriteBatchBuilder,
  withoutAlerts,
} from '../../lib/model/index.ts';
import {
  heartbeatName,
  isOnSchedule,
  matchersOf,
  type RuleWriter,
  selectorOf,
  type TargetWriter,
  type Writer,
} from './writer.ts';

export interface SeriesRequest {
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
  /** Older samples of a series may be left out. */
  readonly isNewestOnly: boolean;
}

/** Reads raw samples from the whole cluster. */
export type ReadSeries = (request: SeriesRequest) => Promise<readonly SeriesColumns[]>;

export interface Search {
  readonly writer: Writer;
  readonly nowMs: number;
  readonly lookbackMs: number;
  readonly read: ReadSeries;
  /** Whether all reads so far were complete. */
  readonly isComplete: () => boolean;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Rule results can have all labels of a target, and by chance its timestamps. */
  readonly isRuleResult: (labels: Labels, timeMs: number | undefined, exceptId?: string) => boolean;
}

export interface Successor {
  /** The timestamp of a run whose samples are all stored. */
  readonly completedMs: number;
  /** The successor has itself marked the series that ended after this run. */
  readonly firstMs: number;
  /** For series whose stored samples do not show their last run: they have exposed timestamps, or are read in part. */
  readonly exposes?: () => (labels: Labels) => boolean;
  readonly isUp?: (() => boolean) | undefined;
}

/** Proven markers hold whatever an incomplete read has missed. */
export type Markers = WriteBatch & { readonly isProven?: boolean };

export interface Leftovers {
  readonly markers: WriteBatch;
  /** Whether a series that matches the selector has a newer sample from another writer. */
  readonly isContinued: boolean;
}

/** The timestamps of a writer's runs. */
interface Runs {
  has(timeMs: number): boolean;
  /** The run after `timeMs`, or when it would have been due. */
  after(timeMs: number): number;
}

/** Samples may be this far ahead of the clock. */
const aheadMsMax = 10 * 60_000;

const staleValue = new Float64Array(1);
setStaleNaN(staleValue, 0);

const newestMs = ({ timestamps }: SeriesColumns): number => timestamps.at(-1) ?? Number.NaN;

function rangeOf({ writer, nowMs, lookbackMs }: Search): { fromMs: number; toMs: number } {
  const offsetMs = writer.kind === 'rule' ? writer.queryOffsetMs : 0;
  return { fromMs: Math.floor(nowMs - offsetMs - lookbackMs), toMs: Math.floor(nowMs + aheadMsMax) };
}

/** The recent samples of all series that have these labels. */
export function readAll(labels: Labels, search: Search): Promise<readonly SeriesColumns[]> {
  return search.read({ matchers: matchersOf(selectorOf(labels)), ...rangeOf(search), isNewestOnly: false });
}

/** The timestamps of the target's recent scrapes, on any node. */
export async function scrapeTimes(writer: TargetWriter, search: Search): Promise<Float64Array> {
  const labels = fromFlat(writer.heartbeat);
  const found = await readAll(labels, search);
  return found.find((series) => series.labels.equals(labels))?.timestamps ?? new Float64Array(0);
}

/** Markers for the series that were written before the successor's run, and not by it. */
export async function replacedSeries(search: Search, successor: Successor): Promise<Markers | undefined> {
  const { writer } = search;
  const { completedMs, firstMs, exposes, isUp } = successor;
  const times = writer.kind === 'target' ? await scrapeTimes(writer, search) : undefined;
  if (times !== undefined && !((times[0] ?? firstMs) < firstMs)) return undefined;
  // A deletion has removed the successor's scrape, so it does not show which series have ended.
  const isScraped = writer.kind === 'target' && writer.heartbeat.includes(heartbeatName);
  if (isScraped && (times?.at(-1) ?? 0) < completedMs) return undefined;
  const runs = runsOf(writer, times);
  const markers = new WriteBatchBuilder();
  let isExposed: ((labels: Labels) => boolean) | undefined;
  const live = await liveSeries(search);
  // An incomplete read does not show when a series ended, but the target's own response shows that it has.
  const isProven = !search.isComplete() && writer.kind === 'target' && !writer.isShared && isUp?.() === true;
  await forEachPaced(live, search, (series) => {
    const timeMs = newestMs(series);
    if (timeMs >= completedMs) return;
    if (hasExposedTimestamps(writer) || (isProven && runs.has(timeMs))) {
      isExposed ??= exposes?.();
      if (isExposed?.(series.labels) === false) mark(markers, series, completedMs);
    } else if (runs.has(timeMs)) mark(markers, series, Math.min(runs.after(timeMs), completedMs));
  });
  return { ...markers.finish(), isProven };
}

/** Markers for the series of a writer that has no successor. Runs of the last interval are left alone. */
export async function abandonedSeries(search: Search, times: Float64Array | undefined): Promise<Leftovers> {
  const { writer, nowMs } = search;
  const runs = runsOf(writer, times);
  const untilMs = nowMs - writer.intervalMs - (writer.kind === 'rule' ? writer.queryOffsetMs : 0);
  const lastRunMs = times?.findLast((timeMs) => timeMs <= untilMs);
  const markers = new WriteBatchBuilder();
  let ownMs = Number.NEGATIVE_INFINITY;
  let foreignMs = Number.NEGATIVE_INFINITY;
  await forEachPaced(await liveSeries(search), search, (series) => {
    const timeMs = newestMs(series);
    if (hasExposedTimestamps(writer) && lastRunMs !== undefined) {
      const endMs = runs.after(lastRunMs);
      if (timeMs < endMs) mark(markers, series, endMs);
    } else if (!runs.has(timeMs)) foreignMs = Math.max(foreignMs, timeMs);
    else if (timeMs <= untilMs) {
      ownMs = Math.max(ownMs, timeMs);
      mark(markers, series, runs.after(timeMs));
    }
  });
  return { markers: markers.finish(), isContinued: foreignMs > ownMs };
}

/**
 * For a rule that was removed during an outage: markers for its series that have left the lookback, without which the
 * rule would seem to have been due until it is added again. They are placed at `endMs`, because older times may be
 * closed to writes. `lastMs` is the rule's last run, if that had results.
 */
export async function expiredSeries(
  writer: RuleWriter,
  search: Search,
  endMs: number,
): Promise<{ markers: WriteBatch; lastMs: number | undefined }> {
  const range = rangeOf({ ...search, lookbackMs: outageMsMax });
  const found = await search.read({ matchers: matchersOf(writer.selector), ...range, isNewestOnly: true });
  const own = found.filter((series) => isOnSchedule(writer, newestMs(series)));
  const latestMs = own.reduce((max, series) => Math.max(max, newestMs(series)), 0);
  const markerMs = endMs - ((endMs - writer.phaseMs) % writer.intervalMs);
  const markers = new WriteBatchBuilder();
  let lastMs: number | undefined;
  await forEachPaced(await liveSeries({ ...search, read: async () => own }), search, (series) => {
    if (newestMs(series) === latestMs) lastMs = latestMs;
    if (newestMs(series) < markerMs) mark(markers, series, markerMs);
  });
  return { markers: markers.finish(), lastMs };
}

/** Only the labels tell such series from those of other targets, so the selector must be the target's own. */
const hasExposedTimestamps = (writer: Writer): boolean =>
  writer.kind === 'target' && writer.tracksTimestamps && !writer.isShared;

function runsOf(writer: Writer, times: Float64Array = new Float64Array(0)): Runs {
  const { intervalMs } = writer;
  if (writer.kind === 'rule') {
    return { has: (timeMs) => isOnSchedule(writer, timeMs), after: (ms) => ms + intervalMs };
  }
  return {
    has: (timeMs) => times[lowerBound(times, 0, times.length, timeMs)] === timeMs,
    after: (timeMs) => times[lowerBound(times, 0, times.length, timeMs + 1)] ?? timeMs + intervalMs,
  };
}

/** The series that match the writer's selector and are not stale, without those that are known to be another's. */
async function liveSeries(search: Search): Promise<SeriesColumns[]> {
  const { writer, read, isRuleResult } = search;
  const matchers = matchersOf(writer.selector).concat(writer.kind === 'target' ? withoutAlerts : []);
  const found = await read({ matchers, ...rangeOf(search), isNewestOnly: true });
  const filter = async (
    all: readonly SeriesColumns[],
    keeps: (series: SeriesColumns) => boolean,
  ): Promise<SeriesColumns[]> => {
    const kept: SeriesColumns[] = [];
    await forEachPaced(all, search, (series) => {
      if (keeps(series)) kept.push(series);
    });
    return kept;
  };
  const live = await filter(
    found,
    (series) => series.timestamps.length > 0 && !isStaleAt(series, series.values.length - 1),
  );
  if (writer.kind === 'rule') {
    const isInScope = scopeTest(writer.scope ?? [[]]);
    // Aligned groups have the same timestamps, so a series that either may have written is left to expire.
    const isShared = (series: SeriesColumns): boolean =>
      isOnSchedule(writer, newestMs(series)) && isRuleResult(series.labels, newestMs(series), writer.id);
    return filter(live, (series) => isInScope(series.labels) && !isShared(series));
  }
  const own = fromFlat(writer.heartbeat);
  const heartbeats = await filter(live, ({ labels }) => labels.get(metricNameLabel) === heartbeatName);
  const otherTargets = Map.groupBy(
    heartbeats.filter(({ labels }) => !labels.equals(own)).map(({ labels }) => labels.withoutMetricName()),
    (labels) => labels.get('instance'),
  );
  const isOfOtherTarget = (labels: Labels): boolean =>
    otherTargets
      .get(labels.get('instance'))
      ?.some((target) => [...target].every(([name, value]) => labels.get(name) === value)) === true;
  const timeOf = (series: SeriesColumns): number | undefined =>
    hasExposedTimestamps(writer) ? undefined : newestMs(series);
  return filter(
    live,
    (series) => !isRuleResult(series.labels, timeOf(series)) && !isOfOtherTarget(series.labels),
  );
}

function mark(markers: WriteBatchBuilder, { labels, histograms }: SeriesColumns, timeMs: number): void {
  if (histograms?.has(histograms.length - 1)) markers.addHistogram(labels, timeMs, FloatHistogram.stale);
  else markers.addFrom(labels, timeMs, staleValue, 0);
}
