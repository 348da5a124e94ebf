/** Samples as text that is equal exactly when they are: floats by their bits, histograms without empty buckets. */
import assert from 'node:assert/strict';
import {
  CounterResetHint,
  type FloatHistogram,
  type SeriesColumns,
  staleNaNBits,
} from '../../../lib/model/index.ts';

/** By series, "time value" in the order of time. */
export type RawSamples = Record<string, string[]>;

export function addRaw(into: RawSamples, { labels, timestamps, values, histograms }: SeriesColumns): void {
  const bits = new BigUint64Array(values.buffer, values.byteOffset, values.length);
  const key = String(labels);
  const list = into[key] ?? [];
  into[key] = list;
  for (const [i, timeMs] of timestamps.entries()) {
    const histogram = histograms?.at(i);
    const isStale = histogram?.isStale ?? bits[i] === staleNaNBits;
    list.push(
      `${timeMs} ${isStale ? 'stale' : histogram ? histogramText(histogram) : bits[i]?.toString(16)}`,
    );
  }
}

export function timeOf(sample: string): number {
  return Number.parseInt(sample, 10);
}

/** Sorts by time and drops repetitions. */
export function ordered(samples: RawSamples): RawSamples {
  const entries = Object.entries(samples).map(([key, list]) => [
    key,
    [...new Set(list)].sort((a, b) => timeOf(a) - timeOf(b)),
  ]);
  return Object.fromEntries(entries);
}

export function filtered(
  samples: RawSamples,
  keeps: (series: string, timeMs: number) => boolean,
): RawSamples {
  const entries = Object.entries(samples).map(
    ([key, list]) => [key, list.filter((sample) => keeps(key, timeOf(sample)))] as const,
  );
  return Object.fromEntries(entries.filter(([, list]) => list.length > 0));
}

export function sampleCount(samples: RawSamples): number {
  return Object.values(samples).reduce((sum, list) => sum + list.length, 0);
}

/** Names the first difference, where `deepEqual` would print megabytes. */
export function assertSameSamples(actual: RawSamples, expected: RawSamples): void {
  assert.deepEqual(Object.keys(actual).sort(), Object.keys(expected).sort());
  for (const [key, wanted] of Object.entries(expected)) {
    const got = actual[key] ?? [];
    for (let i = 0; i < Math.max(got.length, wanted.length); i++) {
      if (got[i] !== wanted[i]) assert.fail(`sample ${i} of ${key} is ${got[i]}, expected ${wanted[i]}`);
    }
  }
}

function histogramText(histogram: FloatHistogram): string {
  const isGauge = histogram.counterResetHint === CounterResetHint.Gauge;
  return histogram
    .compact()
    .withHint(isGauge ? CounterResetHint.Gauge : CounterResetHint.Unknown)
    .toNotation();
}
