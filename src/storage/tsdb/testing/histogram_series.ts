/** Series of native histograms with everything that makes storing them hard. Null stands for a float. */
import assert from 'node:assert/strict';
import { type Random, seededRandom } from '../../../lib/base/index.ts';
import {
  CounterResetHint,
  customBucketsSchema,
  FloatHistogram,
  type HistogramColumn,
  type Span,
} from '../../../lib/model/index.ts';
import { isResetSince } from '../../../lib/model/testing/histogram_objects.ts';

export type Samples = readonly (FloatHistogram | null)[];

const oddCounts = [-0, -3, 2 ** 31, 2 ** 49 - 1, 2 ** 49, 2 ** 60, Number.NaN, Number.POSITIVE_INFINITY];

/** Buckets appear and go, schemas change, counters are reset, and floats and staleness markers come between. */
export function histogramSeries(seed: number, length: number): Samples {
  const random = seededRandom(seed);
  const calm = [2, 10, 300][random.below(3)] as number;
  const happens = (): boolean => random.below(calm * 3) === 0;
  const unit = [1, 1, 301, 100_003, 2 ** 33, 0.37][random.below(6)] as number;
  const hasOddCounts = random.below(4) === 0;
  const isGauge = random.below(5) === 0;
  const sides = [new Map<number, number>(), new Map<number, number>()] as const;
  let [schema, sum, zeroCount] = [3, 0, 0];
  return Array.from({ length }, (_, i) => {
    if (happens()) return random.below(2) === 0 ? null : FloatHistogram.stale;
    if (happens()) schema = [3, 2, -4, customBucketsSchema][random.below(4)] as number;
    const isCustom = schema === customBucketsSchema;
    for (const side of sides) {
      if (happens()) side.delete(random.below(12));
      if (happens()) for (const index of side.keys()) side.set(index, 0);
      if (i < 6 || happens()) side.set(random.below(12), 0);
      for (const [index, count] of side) side.set(index, (isGauge ? 0 : count) + random.below(20) * unit);
    }
    sum += random.below(1000) / 7;
    zeroCount += random.below(2);
    const positive = sideOf(sides[0], isCustom ? 0 : -5, random);
    const negative = sideOf(isCustom ? new Map() : sides[1], -5, random);
    if (hasOddCounts && happens())
      positive.buckets.fill(oddCounts[random.below(oddCounts.length)] as number, 0, 1);
    const hint = happens() ? (random.below(3) as CounterResetHint) : CounterResetHint.Unknown;
    return new FloatHistogram({
      schema,
      sum,
      count: [...positive.buckets, ...negative.buckets].reduce((a, b) => a + b, isCustom ? 0 : zeroCount),
      positiveSpans: positive.spans,
      positiveBuckets: positive.buckets,
      negativeSpans: negative.spans,
      negativeBuckets: negative.buckets,
      counterResetHint: isGauge ? CounterResetHint.Gauge : hint,
      isInteger: unit >= 1,
      ...(isCustom
        ? { customValues: Float64Array.from({ length: happens() ? 13 : 12 }, (_, k) => k / 10) }
        : { zeroCount, zeroThreshold: happens() ? 0.001 : 2 ** -128 }),
    });
  });
}

function sideOf(
  counts: ReadonlyMap<number, number>,
  shift: number,
  random: Random,
): { spans: Span[]; buckets: Float64Array } {
  const sorted = [...counts].sort(([a], [b]) => a - b);
  const spans = random.below(500) === 0 && counts.size > 0 ? [{ offset: 0, length: 0 }] : [];
  let next = 0;
  for (const [index] of sorted) {
    const last = spans.at(-1);
    if (last !== undefined && index + shift === next) last.length++;
    else spans.push({ offset: index + shift - next, length: 1 });
    next = index + shift + 1;
  }
  return { spans, buckets: Float64Array.from(sorted, ([, count]) => count) };
}

/** Includes every field, and tells -0 from 0. */
export const exactText = (histogram: FloatHistogram | null): string =>
  JSON.stringify(histogram, (_, value: unknown) => {
    if (typeof value !== 'number') return value;
    return Object.is(value, -0) ? '-0' : `${value}`;
  });

/** Also checks the resets that the column reports. */
export function assertSamples(
  column: HistogramColumn | undefined,
  expected: Samples,
  skipsBuckets = false,
): void {
  assert.equal(column?.length ?? expected.length, expected.length);
  const textOf = (one: FloatHistogram | null): string =>
    skipsBuckets ? `${one?.count} ${one?.sum} ${one?.counterResetHint} ${one?.isStale}` : exactText(one);
  for (const [i, histogram] of expected.entries()) {
    assert.equal(textOf(column?.at(i) ?? null), textOf(histogram), `sample ${i}`);
    // Storage has flags for neighbours only, so the other distance compares buckets.
    for (const before of i % 16 === 0 ? [i - 1, i - 2] : [i - 1]) {
      const previous = expected[before];
      if (histogram?.isStale === false && previous?.isStale === false)
        assert.equal(column?.isReset(i, before), isResetSince(histogram, previous), `reset at sample ${i}`);
    }
  }
}
