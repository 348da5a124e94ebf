import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import {
  FloatHistogram,
  HistogramColumn,
  isStaleNaN,
  type SeriesColumns,
  Summary,
  seriesWithin,
  summaryFields,
} from '../../lib/model/index.ts';
import { dayMs, downsampled, originMs, sampledSeries } from '../../storage/tsdb/testing/history_store.ts';
import { plainSamplesFor } from './plain_samples.ts';

const increaseOf = ({ values }: SeriesColumns): number =>
  values.reduce((sum, value, i) => {
    const previous = values[i - 1] ?? value;
    return sum + (value < previous ? value : value - previous);
  }, 0);

test('a remote reader gets the increase and the extremes of the raw samples', () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = seededRandom(seed);
    let total = 0;
    const raw = sampledSeries({ a: 'b' }, originMs, originMs + dayMs, 60_000, () => {
      total = (random.below(seed * 5) === 0 ? 0 : total) + random.below(seed + 1);
      return total;
    });
    const points = downsampled(raw, 3_600_000);
    const counter = plainSamplesFor('increase', points);
    assert.equal(increaseOf(counter), increaseOf(raw), `seed ${seed}`);
    assert.ok(counter.timestamps.every((timeMs, i, all) => timeMs > (all[i - 1] ?? 0)));
    for (const extreme of ['min', 'max'] as const)
      assert.equal(
        Math[extreme](...plainSamplesFor(`${extreme}_over_time`, points).values),
        Math[extreme](...raw.values),
      );
    assert.equal(plainSamplesFor('last_over_time', points), points);
  }
});

test('a remote reader gets the number and the sum of the raw samples of each interval', () => {
  const hourMs = 3_600_000;
  const sumOf = (values: Float64Array): number => values.reduce((sum, value) => sum + value, 0);
  for (let seed = 1; seed <= 20; seed++) {
    const random = seededRandom(seed);
    const stepMs = () => 1 + random.below(random.below(50) === 0 ? hourMs : 120_000);
    const raw = sampledSeries({ a: 'b' }, originMs, originMs + dayMs, stepMs, () =>
      random.below(99) === 0 ? 'stale' : random.next(),
    );
    const read = plainSamplesFor(`${['count', 'sum', 'avg'][seed % 3]}_over_time`, downsampled(raw, hourMs));
    assert.ok(
      read.timestamps.every((timeMs, i, all) => Number.isInteger(timeMs) && timeMs > (all[i - 1] ?? 0)),
    );
    for (let endMs = originMs; endMs <= originMs + dayMs; endMs += hourMs) {
      const ofHour = (series: SeriesColumns) =>
        seriesWithin(series, endMs - hourMs + 1, endMs).values.filter((_, i, all) => !isStaleNaN(all, i));
      assert.equal(ofHour(read).length, ofHour(raw).length, `seed ${seed}`);
      assert.equal(ofHour(read).at(-1), ofHour(raw).at(-1), `seed ${seed}`);
      assert.ok(Math.abs(sumOf(ofHour(read)) - sumOf(ofHour(raw))) < 1e-9, `seed ${seed}`);
    }
  }
});

test('a series that stands for millions of samples is refused rather than miscounted', () => {
  const points = downsampled(
    sampledSeries({ a: 'b' }, originMs, originMs + dayMs, 60_000, () => 1),
    dayMs,
  );
  points.summaries?.set([3e6], summaryFields + Summary.Count);
  assert.throws(() => plainSamplesFor('count_over_time', points), /read a shorter time range/);
});

test('a function that needs the raw samples is refused, unless its range has them', () => {
  const raw = sampledSeries({ a: 'b' }, originMs, originMs + dayMs, 60_000, () => 1);
  const points = downsampled(raw, 3_600_000);
  for (const func of ['changes', 'resets', 'irate', 'delta', 'quantile_over_time', 'first_over_time'])
    assert.throws(
      () => plainSamplesFor(func, points),
      RegExp(`${func} needs raw samples.* downsampled to 1h`),
    );
  for (const func of [undefined, 'sum', 'abs', 'series', 'present_over_time'])
    assert.equal(plainSamplesFor(func, points), points);
  const [firstMs, lastMs] = [raw.timestamps[0] as number, raw.timestamps.at(-1) as number];
  assert.equal(plainSamplesFor('changes', points, { fromMs: lastMs + 1, toMs: lastMs + dayMs }), points);
  assert.equal(plainSamplesFor('changes', points, { fromMs: 0, toMs: firstMs }), points);
  const betweenPoints = { fromMs: originMs + 4_000_000, toMs: originMs + 4_300_000 };
  assert.throws(() => plainSamplesFor('changes', points, betweenPoints), /needs raw samples/);
  const histograms = Array.from(points.timestamps, () => FloatHistogram.stale);
  assert.throws(
    () => plainSamplesFor('sum_over_time', { ...points, histograms: HistogramColumn.of(histograms) }),
    /needs raw samples/,
  );
});

test('a selector without a range finds a sample at every step, and a range that is too short is refused', () => {
  const raw = sampledSeries({ a: 'b' }, originMs, originMs + dayMs, 60_000, (timeMs) => timeMs);
  const points = downsampled(raw, 3_600_000);
  const read = (func: string | undefined, lengthMs: number, stepMs: number, rangeMs: number) => {
    const fromMs = originMs + 7_500_000;
    return plainSamplesFor(func, points, { fromMs, toMs: fromMs + lengthMs, hints: { stepMs, rangeMs } });
  };
  for (const [lengthMs, stepMs] of [
    [300_000, 0],
    [36_000_000, 60_000],
  ] as const) {
    const { timestamps, values } = read(undefined, lengthMs, stepMs, 0);
    for (let atMs = originMs + 7_800_000; atMs <= originMs + 7_500_000 + lengthMs; atMs += 60_000) {
      const last = timestamps.findLastIndex((timeMs) => timeMs <= atMs);
      assert.ok(atMs - (timestamps[last] as number) < 300_000);
      assert.equal(values[last], points.values[points.timestamps.findLastIndex((timeMs) => timeMs <= atMs)]);
    }
  }
  assert.equal(read(undefined, 7_200_000, 0, 0), points, 'a copy gets the points');
  assert.throws(() => read('rate', dayMs, 60_000, 3_600_000), /rate over 1h needs raw samples/);
  assert.throws(() => read('max_over_time', dayMs, 60_000, 300_000), /needs raw samples/);
  for (const [func, rangeMs] of [
    ['rate', 7_200_000],
    ['sum_over_time', 300_000],
  ] as const)
    read(func, dayMs, 60_000, rangeMs);
});
