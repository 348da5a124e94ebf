/**
 * Turns the deltas of a batch into running totals, by adding each to the newest sample of its series. This happens on the
 * shard's owner, in the same step as the append, so concurrent requests cannot miss each other. Only totals reach the WAL
 * and the replicas, which is all the state that a next owner needs.
 */
import { deltaStartTime, FloatHistogram, type Labels, type WriteBatch } from '../../../lib/model/index.ts';
import type { HeadSample, HeadStore } from '../memory/head_store.ts';
import { assertConsistent } from './admission.ts';

export const hasDeltas = ({ startTimes }: WriteBatch): boolean =>
  startTimes?.includes(deltaStartTime) === true;

/**
 * A delta whose time has a stored total is a retry, and gets that total. Any other that is not newer than the stored
 * samples keeps its mark: it cannot be added any more, and admission refuses it.
 */
export function withTotals(batch: WriteBatch, head: HeadStore, shard: number): WriteBatch {
  assertConsistent(batch);
  const values = batch.values.slice();
  const histograms = batch.histograms?.slice();
  const startTimes = (batch.startTimes as Float64Array).slice();
  for (const [series, places] of deltasBySeries(batch)) {
    const ref = head.find(shard, batch.series.at(series) as Labels);
    const newest = head.sample(ref);
    const totals = new Map<number, HeadSample | undefined>();
    let total = newest;
    for (const at of places) {
      const timeMs = batch.timestamps[at] as number;
      const delta = { timeMs, value: values[at] as number, histogram: histograms?.[at] ?? null };
      if (newest !== undefined && timeMs <= newest.timeMs) totals.set(timeMs, head.sample(ref, timeMs));
      else {
        total = plus(total, delta);
        totals.set(timeMs, total);
      }
    }
    // Deltas of one time, as from two scopes with the same labels, all get the total that includes them all.
    for (const at of places) {
      const sample = totals.get(batch.timestamps[at] as number);
      if (sample === undefined || (sample.histogram !== null && histograms === undefined)) continue;
      values[at] = sample.value;
      if (histograms !== undefined) histograms[at] = sample.histogram;
      startTimes[at] = 0;
    }
  }
  const { startTimes: _, ...plain } = { ...batch, values, ...(histograms && { histograms }) };
  return startTimes.some((startMs) => startMs !== 0) ? { ...plain, startTimes } : plain;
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
