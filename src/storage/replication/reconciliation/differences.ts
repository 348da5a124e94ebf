/** Where two replicas differ: first by their digests, then sample by sample. */
import {
  hashHistogram,
  Summary,
  summaryAt,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import {
  compareMetricFirst,
  type Digests,
  digestSliceMs,
  emptyDigest,
  histogramDifference,
  isSameDigest,
  rangeOfSlices,
  type StoredSeries,
  type TimeRange,
} from '../../tsdb/index.ts';

export interface Difference extends TimeRange {
  /** The side that has no sample at all in the range. */
  readonly emptySide: 'ours' | 'theirs' | undefined;
  /** Stays the same as long as the difference does. */
  readonly fingerprint: string;
}

const keysOf = (ours: Digests, theirs: Digests): number[] =>
  [...new Set([...ours.keys(), ...theirs.keys()])].sort((a, b) => a - b);

/** The keys whose digests differ, ascending. */
export function differingKeys(ours: Digests, theirs: Digests): Set<number> {
  return new Set(keysOf(ours, theirs).filter((group) => !isSameDigest(ours.get(group), theirs.get(group))));
}

/** Joins neighbouring slices of `range` that differ in the same way, but not across a multiple of `lengthMsMax`. */
export function differingRanges(
  ours: Digests,
  theirs: Digests,
  range: TimeRange,
  lengthMsMax: number,
): Difference[] {
  const found: Difference[] = [];
  let last: Difference | undefined;
  for (const slice of keysOf(ours, theirs)) {
    const [a, b] = [ours.get(slice) ?? emptyDigest, theirs.get(slice) ?? emptyDigest];
    let { fromMs, toMs } = rangeOfSlices(slice, slice, range);
    if (fromMs > toMs || isSameDigest(a, b)) {
      last = undefined;
      continue;
    }
    const emptySide = a.samples === 0 ? 'ours' : b.samples === 0 ? 'theirs' : undefined;
    let fingerprint = `${slice}:${a.samples - b.samples}/${(a.low - b.low) | 0}/${histogramDifference(a, b)} `;
    const isNear =
      Math.floor((last?.fromMs ?? -1) / lengthMsMax) === Math.floor((slice * digestSliceMs) / lengthMsMax);
    if (last !== undefined && isNear && last.emptySide === emptySide) {
      found.pop();
      [fromMs, fingerprint] = [last.fromMs, last.fingerprint + fingerprint];
    }
    last = { fromMs, toMs, emptySide, fingerprint };
    found.push(last);
  }
  return found;
}

/**
 * The samples that make two replicas equal once both have them, in batches of one epoch. A sample that one side lacks
 * keeps its epoch. Of two values for one timestamp that of the higher epoch wins, or else ours; it gets the next epoch,
 * so that it replaces the other everywhere.
 */
export async function* differingSamples(
  ours: AsyncIterable<StoredSeries>,
  theirs: AsyncIterable<StoredSeries>,
  samplesMax: number,
): AsyncGenerator<{ readonly epoch: number; readonly batch: WriteBatch }> {
  const builders = new Map<number, WriteBatchBuilder>();
  const add: AddSample = ({ labels, timestamps, values, histograms, startTimes }, i, epoch) => {
    const builder = builders.get(epoch) ?? new WriteBatchBuilder();
    builders.set(epoch, builder);
    const histogram = histograms?.at(i) ?? null;
    if (histogram === null) builder.addFrom(labels, timestamps[i] as number, values, i, startTimes?.[i]);
    else builder.addHistogram(labels, timestamps[i] as number, histogram, startTimes?.[i]);
  };
  for await (const [a, b] of paired(ours, theirs)) {
    addDiffering(a, b, add);
    for (const [epoch, builder] of builders)
      if (builder.sampleCount >= samplesMax && builders.delete(epoch))
        yield { epoch, batch: builder.finish() };
  }
  for (const [epoch, builder] of builders) yield { epoch, batch: builder.finish() };
}

type AddSample = (series: StoredSeries, index: number, epoch: number) => void;

const none = new Float64Array(0);

/** Each series of either side once, with an empty one for a side that lacks it. */
async function* paired(
  ours: AsyncIterable<StoredSeries>,
  theirs: AsyncIterable<StoredSeries>,
): AsyncGenerator<readonly [StoredSeries, StoredSeries]> {
  const empty = ({ labels }: StoredSeries): StoredSeries => ({
    labels,
    timestamps: none,
    values: none,
    epochs: none,
  });
  const rest = theirs[Symbol.asyncIterator]();
  let next = await rest.next();
  try {
    for await (const series of ours) {
      for (
        ;
        next.done !== true && compareMetricFirst(next.value.labels, series.labels) < 0;
        next = await rest.next()
      )
        yield [empty(next.value), next.value];
      const other = next.done !== true && next.value.labels.equals(series.labels) ? next.value : undefined;
      yield [series, other ?? empty(series)];
      if (other !== undefined) next = await rest.next();
    }
    for (; next.done !== true; next = await rest.next()) yield [empty(next.value), next.value];
  } finally {
    await rest.return?.();
  }
}

function addDiffering(a: StoredSeries, b: StoredSeries, addSample: AddSample): void {
  // Summaries are exchanged in blocks.
  const add: AddSample = (series, i, epoch) =>
    summaryAt(series.summaries, i, Summary.Count) === 0 ? addSample(series, i, epoch) : undefined;
  const [aWords, bWords] = [wordsOf(a.values), wordsOf(b.values)];
  for (let i = 0, j = 0; i < a.timestamps.length || j < b.timestamps.length;) {
    const aMs = a.timestamps[i] ?? Infinity;
    const bMs = b.timestamps[j] ?? Infinity;
    const aEpoch = a.epochs[i] ?? 0;
    const bEpoch = b.epochs[j] ?? 0;
    if (aMs < bMs) add(a, i, aEpoch);
    else if (bMs < aMs) add(b, j, bEpoch);
    else if (
      aWords[2 * i] !== bWords[2 * j] ||
      aWords[2 * i + 1] !== bWords[2 * j + 1] ||
      hashAt(a, i) !== hashAt(b, j)
    ) {
      if (aEpoch >= bEpoch) add(a, i, aEpoch + 1);
      else add(b, j, bEpoch + 1);
    }
    if (aMs <= bMs) i++;
    if (bMs <= aMs) j++;
  }
}

function hashAt({ histograms }: StoredSeries, i: number): number | undefined {
  const histogram = histograms?.at(i);
  return histogram ? hashHistogram(histogram) : undefined;
}

const wordsOf = ({ buffer, byteOffset, length }: Float64Array): Int32Array =>
  new Int32Array(buffer, byteOffset, length * 2);
