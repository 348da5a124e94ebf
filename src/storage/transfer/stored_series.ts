/** Reads many series of a shard with bounded memory, and compares series with the stored ones. */
import { inSlices, Pace } from '../../lib/base/index.ts';
import {
  histogramAt,
  isStaleAt,
  type Labels,
  lowerBound,
  type Matcher,
  matchersCovering,
  pickPoints,
  pointsOf,
  type SeriesColumns,
  Summary,
  seriesOfPoints,
  seriesPage,
  seriesWithin,
  summaryAt,
} from '../../lib/model/index.ts';
import { BatchMemory, BatchTooLargeError } from '../../lib/promql/index.ts';
import {
  compactedBlockRangeMs,
  compareMetricFirst,
  findLabels,
  findSeries,
  type Pausing,
  type ShardStore,
} from '../tsdb/index.ts';
import { decodedBytes } from './blocks.ts';
import type { BlockCounts, TimeRange } from './protocol.ts';

type Store = Pick<ShardStore, 'series' | 'select' | 'keptFromMs' | 'labelSource'>;

/** Series are read in groups of about this decoded size. */
const groupBytes = 4 << 20;
const groupSeriesMin = 16;
/**
 * Series sizes differ widely between metrics, so this bounds a group whose series are much larger than the
 * previous group's.
 */
const groupSeriesMax = 512;
/** Label sets that are listed at a time. Each page takes a pass over the shard's index. */
const listedMax = 1 << 15;
/** A group is halved if its read exceeds this size, including the other series that its matchers select. */
const selectedBytesMax = 32 << 20;
const sliceMs = 2;
/** Samples that are further apart leave a gap in queries, with the default lookback. */
const scrapeIntervalMsMax = 5 * 60_000;
const gapIntervalsMin = 1.5;

/** The series that pass any of the matcher sets, in the order of `compareMetricFirst`, starting behind `after`. */
export async function* storedSeries(
  store: Store,
  anyOf: readonly (readonly Matcher[])[],
  range: TimeRange,
  { clock, breathe }: Pausing,
  after?: Labels,
): AsyncGenerator<SeriesColumns> {
  const pace = new Pace(clock, { sliceMs, breathe });
  let last = after;
  do {
    const page = seriesPage({ after: last, limit: listedMax }, compareMetricFirst);
    for (const matchers of anyOf) await findSeries(store.labelSource, { ...range, matchers }, page, pace);
    const sorted = await inSlices(page.sorted(), pace);
    yield* samplesOf(store, sorted, range, pace);
    last = sorted[listedMax - 1];
  } while (last !== undefined);
}

async function* samplesOf(
  store: Store,
  sorted: readonly Labels[],
  range: TimeRange,
  pace: Pace,
): AsyncGenerator<SeriesColumns> {
  for (let from = 0, size = groupSeriesMin; from < sorted.length;) {
    const group = sorted.slice(from, from + size);
    let bytes = 1;
    for (const series of await selectExactly(store, group, range, pace)) {
      if (series === undefined) continue;
      bytes += decodedBytes(series);
      yield series;
    }
    from += size;
    size = Math.min(Math.ceil((size * groupBytes) / bytes), groupSeriesMax);
    await pace.pause();
  }
}

/** The samples of each of these series; undefined where there are none. Reads few others if the series are neighbours. */
async function selectExactly(
  store: Store,
  wanted: readonly Labels[],
  { fromMs, toMs }: TimeRange,
  pace?: Pace,
): Promise<(SeriesColumns | undefined)[]> {
  const range = { fromMs, toMs };
  const matchers = matchersCovering(wanted);
  let series: SeriesColumns[];
  try {
    const { charge } = new BatchMemory(() => undefined, selectedBytesMax);
    series = await store.select(matchers, fromMs, toMs, { pace, charge });
  } catch (error) {
    if (!(error instanceof BatchTooLargeError)) throw error;
    await pace?.pause();
    const half = wanted.length >> 1;
    if (half > 0) {
      const first = await selectExactly(store, wanted.slice(0, half), range, pace);
      return first.concat(await selectExactly(store, wanted.slice(half), range, pace));
    }
    const names = await findLabels([store.labelSource], { ...range, matchers, name: undefined });
    series = await store.select(matchersCovering(wanted, names.unsorted()), fromMs, toMs, { pace });
  }
  const found = new Map(series.map((one) => [one.labels.key(), one]));
  return wanted.map((labels) => found.get(labels.key()));
}

/**
 * Counts which samples of `given`, all of them within the range, the store has already. `keep` gets each series without the
 * summaries that must not replace stored samples.
 */
export async function compareWithStored(
  store: Store,
  given: AsyncIterable<SeriesColumns>,
  { fromMs, toMs }: TimeRange,
  keep?: (series: SeriesColumns) => void,
): Promise<BlockCounts> {
  const counts = { added: 0, present: 0, conflicting: 0, expired: 0 };
  // Summaries reach back from their time, so the rest of the day matters too.
  const dayMs = fromMs - (fromMs % compactedBlockRangeMs);
  const range = {
    fromMs: keep === undefined ? fromMs : dayMs,
    toMs: toMs - (toMs % compactedBlockRangeMs) + compactedBlockRangeMs - 1,
  };
  const stored = new Set((await store.series([], range.fromMs, range.toMs)).map((labels) => labels.key()));
  let group: SeriesColumns[] = [];
  let bytes = 0;
  const compareGroup = async (): Promise<void> => {
    const wanted = group.map(({ labels }) => labels);
    const found = await selectExactly(store, wanted, range);
    for (const [i, series] of group.entries()) {
      const kept = withoutReplacing(series, found[i]);
      counts.present += series.timestamps.length - kept.timestamps.length;
      compareSeries(kept, found[i], counts);
      keep?.(kept);
    }
    [group, bytes] = [[], 0];
  };
  for await (const all of given) {
    const series = seriesWithin(all, store.keptFromMs(all.labels), Number.POSITIVE_INFINITY);
    counts.expired += all.timestamps.length - series.timestamps.length;
    if (stored.size === 0 || !stored.has(series.labels.key())) {
      counts.added += series.timestamps.length;
      keep?.(series);
      continue;
    }
    group.push(series);
    bytes += decodedBytes(series);
    if (bytes >= groupBytes || group.length >= groupSeriesMax) await compareGroup();
  }
  if (group.length > 0) await compareGroup();
  return counts;
}

/** Leaves out each summary that would replace stored samples, unless it closes a gap in them. */
function withoutReplacing(given: SeriesColumns, stored: SeriesColumns | undefined): SeriesColumns {
  if (given.summaries === undefined || stored === undefined) return given;
  const { timestamps: times, summaries } = stored;
  const kept: number[] = [];
  for (const [i, timeMs] of given.timestamps.entries()) {
    const count = summaryAt(given.summaries, i, Summary.Count);
    const first = lowerBound(
      times,
      0,
      times.length,
      timeMs - summaryAt(given.summaries, i, Summary.SpanMs) + 1,
    );
    const firstMs = times[first] ?? Number.POSITIVE_INFINITY;
    if (
      firstMs > timeMs ||
      (firstMs === timeMs &&
        (summaryAt(summaries, first, Summary.Count) >= count || isSame(given, i, stored, first))) ||
      closesGap(given, i, stored, first)
    )
      kept.push(i);
  }
  return seriesOfPoints(given.labels, pickPoints(pointsOf(given), kept));
}

/**
 * Whether summary `i` closes a gap: it stands for more samples than the store has within its span, starting
 * at index `first`, and the stored samples have a gap there. Stored samples without a gap are kept, even if
 * another server scraped more often.
 */
function closesGap(given: SeriesColumns, i: number, stored: SeriesColumns, first: number): boolean {
  const { timestamps: times, summaries } = stored;
  const endMs = given.timestamps[i] as number;
  let previousMs = endMs - summaryAt(given.summaries, i, Summary.SpanMs);
  let [samples, gapMs, intervalMs] = [0, 0, Number.POSITIVE_INFINITY];
  for (let j = first; (times[j] ?? Number.POSITIVE_INFINITY) <= endMs; j++) {
    const [count, spanMs] = [summaryAt(summaries, j, Summary.Count), summaryAt(summaries, j, Summary.SpanMs)];
    const sinceMs = (times[j] as number) - spanMs - previousMs;
    // The stored summary also covers samples before this span.
    if (sinceMs < 0) return false;
    samples += count || 1;
    gapMs = Math.max(gapMs, sinceMs);
    if (count > 0 || j > first) intervalMs = Math.min(intervalMs, count > 0 ? spanMs / count : sinceMs);
    previousMs = times[j] as number;
  }
  gapMs = Math.max(gapMs, endMs - previousMs);
  const hasGap = intervalMs > scrapeIntervalMsMax || gapMs > intervalMs * gapIntervalsMin;
  return hasGap && summaryAt(given.summaries, i, Summary.Count) > samples;
}

function isSame(given: SeriesColumns, i: number, stored: SeriesColumns, j: number): boolean {
  const a = histogramAt(given.histograms, i);
  const b = histogramAt(stored.histograms, j);
  if (a !== null && b !== null) return a.equals(b);
  return (
    a === b && Object.is(given.values[i], stored.values[j]) && isStaleAt(given, i) === isStaleAt(stored, j)
  );
}

function compareSeries(given: SeriesColumns, stored: SeriesColumns | undefined, counts: BlockCounts): void {
  const times = stored?.timestamps ?? new Float64Array();
  for (let i = 0, j = 0; i < given.timestamps.length; i++) {
    const timeMs = given.timestamps[i] as number;
    while (j < times.length && (times[j] as number) < timeMs) j++;
    if (stored === undefined || times[j] !== timeMs) {
      const isCovered = (times[j] ?? Infinity) - summaryAt(stored?.summaries, j, Summary.SpanMs) < timeMs;
      if (isCovered) counts.present++;
      else counts.added++;
      continue;
    }
    if (!isSame(given, i, stored, j)) counts.conflicting++;
    else if (summaryAt(given.summaries, i, Summary.Count) > summaryAt(stored.summaries, j, Summary.Count))
      counts.added++;
    else counts.present++;
  }
}
