/**
 * Turns the deltas of a batch into running totals, by adding each to the newest sample of its series. This happens on the
 * shard's owner, in the same step as the append, so concurrent requests cannot miss each other. Only totals reach the WAL
 * and the replicas, which is all the state that a next owner needs.
 */
import {
  deltaStartTime,
  FloatHistogram,
  type Labels,
  lowerBound,
  PackedHistograms,
  type SeriesColumns,
  type WriteBatch,
} from '../../../../lib/model/index.ts';
import type { HeadSample, HeadStore } from '../../memory/head_store.ts';
import type { AppendOptions } from '../shard_store.ts';
import { assertConsistent } from './admission.ts';

/** A total continues after this long without a delta, wherever it is stored. In the head it may last longer. */
export const totalIdleMsMax = 3_600_000;

export const hasDeltas = ({ startTimes }: WriteBatch): boolean =>
  startTimes?.includes(deltaStartTime) === true;

/**
 * Deltas that explain the stored total of their time are a retry, and get that total. Any others that are not newer than
 * the stored samples keep their mark: they cannot be added any more, and admission refuses them.
 */
export function withTotals(
  batch: WriteBatch,
  head: HeadStore,
  shard: number,
  { earlierTotals }: AppendOptions,
): WriteBatch {
  assertConsistent(batch);
  const values = batch.values.slice();
  const histograms = batch.histograms?.toArray();
  const startTimes = (batch.startTimes as Float64Array).slice();
  for (const [series, places] of deltasBySeries(batch)) {
    const labels = batch.series.at(series) as Labels;
    const earlier = earlierTotals?.get(series);
    let newest = newerOf(
      head.sample(head.find(shard, labels)),
      sampleBefore(earlier, Number.POSITIVE_INFINITY),
    );
    let inHead: SeriesColumns | undefined;
    const storedBefore = (timeMs: number): HeadSample | undefined => {
      inHead ??= head.reader.samplesOf(shard, labels, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
      return newerOf(sampleBefore(inHead, timeMs), sampleBefore(earlier, timeMs));
    };
    // Deltas of one time, as from two scopes with the same labels, all get the total that includes them all.
    for (const [timeMs, ofTime] of Map.groupBy(places, (at) => batch.timestamps[at] as number)) {
      const isNew = newest === undefined || timeMs > newest.timeMs;
      const deltas = ofTime.map((at) => sampleAt(batch, at));
      const total = deltas.reduce(plus, isNew ? newest : storedBefore(timeMs)) as HeadSample;
      if (isNew) newest = total;
      else if (!isSame(total, storedBefore(timeMs + 1))) continue;
      for (const at of ofTime) {
        values[at] = total.value;
        if (histograms !== undefined) histograms[at] = total.histogram;
        startTimes[at] = 0;
      }
    }
  }
  const { startTimes: _, ...plain } = {
    ...batch,
    values,
    ...(histograms && { histograms: PackedHistograms.of(histograms) }),
  };
  return startTimes.some((startMs) => startMs !== 0) ? { ...plain, startTimes } : plain;
}

function sampleAt({ timestamps, values, histograms }: SeriesColumns | WriteBatch, at: number): HeadSample {
  return {
    timeMs: timestamps[at] as number,
    value: values[at] as number,
    histogram: histograms?.at(at) ?? null,
  };
}

function sampleBefore(series: SeriesColumns | undefined, timeMs: number): HeadSample | undefined {
  if (series === undefined) return undefined;
  const at = lowerBound(series.timestamps, 0, series.timestamps.length, timeMs) - 1;
  return at < 0 ? undefined : sampleAt(series, at);
}

const newerOf = (a: HeadSample | undefined, b: HeadSample | undefined): HeadSample | undefined =>
  a === undefined || (b !== undefined && b.timeMs > a.timeMs) ? b : a;

function isSame(a: HeadSample, b: HeadSample | undefined): boolean {
  if (a.timeMs !== b?.timeMs) return false;
  if (a.histogram !== null && b.histogram !== null) return a.histogram.equals(b.histogram);
  return a.histogram === b.histogram && Object.is(a.value, b.value);
}

/** The places of each series' deltas, in time order. */
function deltasBySeries({ refs, timestamps, startTimes }: WriteBatch): Map<number, number[]> {
  const places = [...refs.keys()].filter((at) => startTimes?.[at] === deltaStartTime);
  places.sort((a, b) => (timestamps[a] as number) - (timestamps[b] as number));
  return Map.groupBy(places, (at) => refs[at] as number);
}

/** A total that cannot be continued starts again, which queries see as a counter reset. */
function plus(total: HeadSample | undefined, delta: HeadSample): HeadSample {
  if (total === undefined) return delta;
  const [a, b] = [total.histogram, delta.histogram];
  if (a === null && b === null)
    return Number.isFinite(total.value) ? { ...delta, value: total.value + delta.value } : delta;
  if (a === null || b === null || a.isStale || a.usesCustomBuckets !== b.usesCustomBuckets) return delta;
  const { histogram, boundsReconciled } = a.add(b);
  if (boundsReconciled) return delta;
  const fields = { isInteger: a.isInteger && b.isInteger, counterResetHint: b.counterResetHint };
  return { ...delta, histogram: new FloatHistogram({ ...histogram, ...fields }) };
}
