import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { HistogramError } from '../errors.ts';
import { areEqual, isResetSince, minus, plus, rowOf } from '../testing/histogram_objects.ts';
import { exponentialBound } from './bounds.ts';
import { CounterResetHint, type HistogramFields, mergeHints, type Span } from './fields.ts';
import { FloatHistogram, supportedSchema } from './float_histogram.ts';
import { RowBuilder } from './row.ts';
import { countsFromDeltas, indicesOf, spansOf } from './spans.ts';
import { HistogramTotal } from './total.ts';

const spans = (...pairs: [offset: number, length: number][]): Span[] =>
  pairs.map(([offset, length]) => ({ offset, length }));

const mixed = new FloatHistogram({
  schema: 0,
  count: 12,
  sum: 18.4,
  zeroThreshold: 0.001,
  zeroCount: 2,
  positiveSpans: spans([0, 2], [1, 2]),
  positiveBuckets: Float64Array.of(2, 1, 0, 3),
  negativeSpans: spans([1, 2]),
  negativeBuckets: Float64Array.of(1, 3),
});

const custom = (bounds: number[], counts: number[]): FloatHistogram =>
  new FloatHistogram({
    schema: -53,
    count: counts.reduce((sum, count) => sum + count, 0),
    sum: 7,
    positiveSpans: spans([0, counts.length]),
    positiveBuckets: Float64Array.from(counts),
    customValues: Float64Array.from(bounds),
  });

const times = (histogram: FloatHistogram, factor: number) => rowOf(histogram).times(factor).toHistogram();

function over(histogram: FloatHistogram, divisor: number): FloatHistogram {
  const builder = new RowBuilder();
  builder.load(histogram);
  return builder.divide(divisor).toHistogram();
}

function totalOf(...histograms: FloatHistogram[]): FloatHistogram {
  const sums = new HistogramTotal();
  for (const histogram of histograms) sums.add(rowOf(histogram));
  return sums.result('sum', 'keep')?.toHistogram() as FloatHistogram;
}

/** A model of an exponential histogram: bucket index to count, per side. */
interface Model {
  schema: number;
  zeroThreshold: number;
  zeroCount: number;
  positive: Map<number, number>;
  negative: Map<number, number>;
}

const buckets = fc
  .array(fc.tuple(fc.integer({ min: -12, max: 12 }), fc.integer({ min: 0, max: 9 })), { maxLength: 6 })
  .map((entries) => new Map(entries.sort((a, b) => a[0] - b[0])));

const model: fc.Arbitrary<Model> = fc.record({
  schema: fc.integer({ min: -2, max: 4 }),
  zeroThreshold: fc.constantFrom(0, 2 ** -128, 0.001, 0.5, 0.7071067811865475, 1.5, 8),
  zeroCount: fc.integer({ min: 0, max: 9 }),
  positive: buckets,
  negative: buckets,
});

const total = (side: Map<number, number>): number =>
  [...side.values()].reduce((sum, count) => sum + count, 0);

function histogramOf(from: Model, more: Partial<HistogramFields> = {}): FloatHistogram {
  return new FloatHistogram({
    schema: from.schema,
    zeroThreshold: from.zeroThreshold,
    zeroCount: from.zeroCount,
    count: from.zeroCount + total(from.positive) + total(from.negative),
    sum: 1,
    positiveSpans: spansOf(Int32Array.from(from.positive.keys())),
    positiveBuckets: Float64Array.from(from.positive.values()),
    negativeSpans: spansOf(Int32Array.from(from.negative.keys())),
    negativeBuckets: Float64Array.from(from.negative.values()),
    ...more,
  });
}

/** Buckets of the model that do not overlap its zero bucket, as a real source would have them. */
function outsideZero(from: Model): Model {
  const outside = (side: Map<number, number>): Map<number, number> =>
    new Map([...side].filter(([index]) => exponentialBound(index - 1, from.schema) >= from.zeroThreshold));
  return { ...from, positive: outside(from.positive), negative: outside(from.negative) };
}

const clean = model.map(outsideZero);

const counted = (histogram: FloatHistogram): number =>
  histogram.zeroCount +
  [...histogram.positiveBuckets, ...histogram.negativeBuckets].reduce((sum, count) => sum + count, 0);

/** How many observations lie at or below the value, when the value is a bucket bound of the histogram. */
function countUpTo(histogram: FloatHistogram, value: number): number {
  return histogram.allBuckets().reduce((sum, bucket) => sum + (bucket.upper <= value ? bucket.count : 0), 0);
}

test('printed as Prometheus prints it, buckets ascending and empty ones left out', () => {
  const text = '{count:12, sum:18.4, [-4,-2):3, [-2,-1):1, [-0.001,0.001]:2, (0.5,1]:2, (1,2]:1, (8,16]:3}';
  assert.equal(mixed.toString(), text);
  assert.equal(custom([1, 5], [2, 0, 1]).toString(), '{count:3, sum:7, [-Inf,1]:2, (5,+Inf]:1}');
  assert.equal(new FloatHistogram({}).toString(), '{count:0, sum:0}');
});

test('written in the notation of unit tests, gaps as zeros', () => {
  assert.equal(
    mixed.withHint(CounterResetHint.Gauge).toNotation(),
    '{{count:12 sum:18.4 z_bucket:2 z_bucket_w:0.001 counter_reset_hint:gauge buckets:[2 1 0 0 3] n_offset:1 n_buckets:[1 3]}}',
  );
  assert.equal(
    custom([1, 5], [2, 0, 1]).toNotation(),
    '{{schema:-53 count:3 sum:7 custom_values:[1 5] buckets:[2 0 1]}}',
  );
});

test('a bucket that reaches into the zero bucket is shown as ending at its threshold', () => {
  const histogram = new FloatHistogram({
    zeroThreshold: 0.75,
    zeroCount: 1,
    positiveSpans: spans([0, 1]),
    positiveBuckets: Float64Array.of(2),
    negativeSpans: spans([0, 1]),
    negativeBuckets: Float64Array.of(3),
  });
  const bounds = histogram.allBuckets().map((bucket) => [bucket.lower, bucket.upper, bucket.count]);
  assert.deepEqual(bounds, [
    [-1, -0.75, 3],
    [-0.75, 0.75, 1],
    [0.75, 1, 2],
  ]);
});

test('property: spans and indices describe each other', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.integer({ min: -50, max: 50 })), (list) => {
      const indices = Int32Array.from(list).sort();
      assert.deepEqual(indicesOf(spansOf(indices), indices.length), indices);
    }),
  );
  assert.deepEqual(
    indicesOf(spans([2, 4_000_000_000]), 2),
    Int32Array.of(2, 3),
    'no more than there are buckets',
  );
  assert.deepEqual(indicesOf(spans([2, 1], [3, 0], [0, 1]), 5), Int32Array.of(2, 6));
});

test('property: a sum holds every observation, in buckets of the coarser layout', async () => {
  await fc.assert(
    fc.property(clean, clean, (a, b) => {
      const left = histogramOf(a);
      const right = histogramOf(b);
      const histogram = plus(left, right);
      assert.equal(histogram.schema, Math.min(a.schema, b.schema));
      assert.equal(counted(histogram), counted(left) + counted(right));
      assert.equal(histogram.count, left.count + right.count);
      assert.ok(histogram.zeroThreshold >= Math.max(a.zeroThreshold, b.zeroThreshold));
      // Bounds of the result are bounds of both operands, except for what is inside its zero bucket.
      for (const bucket of histogram.allBuckets()) {
        if (Math.abs(bucket.upper) <= histogram.zeroThreshold && bucket.upper !== histogram.zeroThreshold)
          continue;
        const expected = countUpTo(left, bucket.upper) + countUpTo(right, bucket.upper);
        assert.equal(countUpTo(histogram, bucket.upper), expected, `${left}\n${right}\n${histogram}`);
      }
    }),
    { numRuns: 1000 },
  );
});

test('property: addition commutes, and subtraction undoes it', async () => {
  await fc.assert(
    fc.property(clean, clean, (a, b) => {
      const left = histogramOf(a);
      const right = histogramOf(b);
      const sum = plus(left, right);
      assert.ok(areEqual(sum.compact(), plus(right, left).compact()));
      const back = minus(sum, right).compact();
      const coarse = plus(left, times(right, 0));
      if (coarse.zeroThreshold === back.zeroThreshold)
        assert.ok(areEqual(back, coarse.compact()), `${back}\n${coarse}`);
      assert.equal(counted(back), counted(left));
    }),
    { numRuns: 500 },
  );
});

test('property: operands are never changed', async () => {
  await fc.assert(
    fc.property(model, model, (a, b) => {
      const [rowA, rowB] = [rowOf(histogramOf(a)), rowOf(histogramOf(b))];
      rowA.plus(rowB);
      rowA.detectReset(rowB);
      rowA.times(-2);
      assert.deepEqual([rowA.toHistogram(), rowB.toHistogram()], [histogramOf(a), histogramOf(b)]);
    }),
  );
});

test('the zero buckets meet at a threshold that cuts no populated bucket', () => {
  const wide = new FloatHistogram({ zeroThreshold: 1.5, zeroCount: 1, count: 1 });
  const narrow = new FloatHistogram({
    count: 7,
    positiveSpans: spans([1, 2]),
    positiveBuckets: Float64Array.of(3, 4),
  });
  for (const sum of [plus(wide, narrow), plus(narrow, wide)]) {
    assert.equal(sum.zeroThreshold, 2);
    assert.equal(sum.zeroCount, 4);
    assert.equal(sum.compact().toString(), '{count:8, sum:0, [-2,2]:4, (2,4]:4}');
  }
});

test('observations swallowed by the zero bucket are not counted again in a coarser bucket', () => {
  const fine = new FloatHistogram({
    schema: 1,
    count: 5,
    positiveSpans: spans([1, 2]),
    positiveBuckets: Float64Array.of(2, 3),
  });
  const wide = new FloatHistogram({ schema: 0, zeroThreshold: exponentialBound(1, 1), count: 0 });
  assert.equal(counted(plus(wide, fine)), 5);
  assert.equal(counted(plus(fine, wide)), 5);
});

test('custom buckets that differ meet at the bounds they share', () => {
  const histogram = plus(custom([1, 2, 5], [1, 2, 3, 4]), custom([2, 3, 5], [10, 20, 30, 40]));
  assert.deepEqual([...histogram.customValues], [2, 5]);
  assert.deepEqual([...histogram.positiveBuckets], [13, 53, 44]);
  const apart = minus(custom([1], [1, 2]), custom([2], [3, 4]));
  assert.deepEqual([[...apart.customValues], [...apart.positiveBuckets]], [[], [-4]]);
});

test('exponential and custom buckets do not mix', () => {
  assert.throws(() => plus(mixed, custom([1], [1])), HistogramError);
  assert.throws(() => custom([1], [1]).reduceResolution(-1), HistogramError);
});

test('hints: a gauge wins, a contradiction is unknown and reported', () => {
  const { Unknown, Reset, NotReset, Gauge } = CounterResetHint;
  const cases: [CounterResetHint, CounterResetHint, CounterResetHint, boolean][] = [
    [Reset, Reset, Reset, false],
    [Reset, NotReset, Unknown, true],
    [NotReset, Unknown, Unknown, false],
    [Gauge, Reset, Gauge, false],
    [Unknown, Gauge, Gauge, false],
  ];
  for (const [a, b, hint, collision] of cases) {
    for (const sum of [
      plus(mixed.withHint(a), mixed.withHint(b)),
      minus(mixed.withHint(b), mixed.withHint(a)),
    ]) {
      assert.deepEqual([sum.counterResetHint, mergeHints(a, b).collision], [hint, collision]);
    }
  }
  assert.equal(times(mixed, -1).counterResetHint, Gauge);
});

test('division by zero leaves totals without buckets', () => {
  assert.equal(over(mixed, 0).toString(), '{count:+Inf, sum:+Inf, [-0.001,0.001]:+Inf}');
  assert.equal(over(mixed, 2).toString(), times(mixed, 0.5).toString());
});

test('property: compacting changes the layout and no count', async () => {
  await fc.assert(
    fc.property(model, fc.integer({ min: 0, max: 4 }), (from, emptyMax) => {
      const histogram = histogramOf(from);
      const compact = histogram.compact(emptyMax);
      assert.equal(compact.toString(), histogram.toString());
      let run = 0;
      for (const count of compact.positiveBuckets) {
        run = count === 0 ? run + 1 : 0;
        assert.ok(run <= emptyMax);
      }
      assert.notEqual(compact.positiveBuckets.at(0), 0);
      assert.notEqual(compact.positiveBuckets.at(-1), 0);
      for (const span of compact.positiveSpans.slice(1)) assert.ok(span.offset > emptyMax);
    }),
  );
});

test('property: resolution may be reduced in one step or in several', async () => {
  await fc.assert(
    fc.property(model, (from) => {
      const histogram = histogramOf({ ...from, schema: 4 });
      const atOnce = histogram.reduceResolution(-1);
      assert.ok(areEqual(atOnce, histogram.reduceResolution(2).reduceResolution(-1)));
      assert.equal(counted(atOnce), counted(histogram));
    }),
  );
  assert.throws(() => mixed.reduceResolution(0), HistogramError);
});

test('property: adding something is no reset, taking away from a populated bucket is one', async () => {
  await fc.assert(
    fc.property(clean, clean, (a, b) => {
      const before = histogramOf(a);
      const after = plus(before, histogramOf(b));
      assert.equal(isResetSince(after, before), false, `${before}\n${after}`);
      assert.equal(
        isResetSince(before, after),
        after.count > before.count ||
          after.schema < before.schema ||
          after.zeroThreshold > before.zeroThreshold,
      );
    }),
    { numRuns: 500 },
  );
});

test('a reset is trusted from the hint, and found in bucket, zero bucket, count and bounds', () => {
  assert.equal(isResetSince(mixed.withHint(CounterResetHint.Reset), mixed), true);
  assert.equal(isResetSince(new FloatHistogram({}).withHint(CounterResetHint.NotReset), mixed), true);
  const moved = new FloatHistogram({ ...mixed, positiveBuckets: Float64Array.of(1, 2, 0, 3) });
  assert.equal(isResetSince(moved, mixed), true);
  assert.equal(isResetSince(new FloatHistogram({ ...mixed, zeroCount: 1 }), mixed), true);
  assert.equal(isResetSince(new FloatHistogram({ ...mixed, count: 11 }), mixed), true);
  assert.equal(
    isResetSince(new FloatHistogram({ ...mixed, zeroThreshold: 0.75 }), mixed),
    true,
    'cuts (0.5,1]',
  );
  assert.equal(isResetSince(custom([1, 5], [1, 1, 1]), custom([1], [1, 2])), false);
  assert.equal(isResetSince(custom([1, 5], [0, 2, 1]), custom([1], [1, 2])), true);
  assert.equal(isResetSince(custom([1], [20]), mixed), true);
});

test('property: a total gives the exact sum where single additions lose digits', async () => {
  const big = new FloatHistogram({
    count: 1e16,
    sum: 1e100,
    zeroCount: 1e16,
    positiveSpans: spans([0, 1]),
    positiveBuckets: Float64Array.of(1e16),
  });
  const one = new FloatHistogram({
    count: 1,
    sum: 1,
    zeroCount: 1,
    positiveSpans: spans([0, 2]),
    positiveBuckets: Float64Array.of(1, 1),
  });
  for (const schema of [-1, 0, 1]) {
    const small = new FloatHistogram({ ...one, schema });
    const sum = totalOf(big, small, small, small, new FloatHistogram({ ...times(big, -1), schema: 2 }));
    assert.deepEqual([sum.count, sum.sum, sum.zeroCount, ...sum.positiveBuckets], [3, 3, 3, 3, 3]);
  }
  await fc.assert(
    fc.property(fc.array(clean, { minLength: 1, maxLength: 5 }), (models) => {
      const all = models.map((from, schema) => histogramOf(outsideZero({ ...from, schema })));
      assert.deepEqual(totalOf(...all).compact(), all.reduce(plus).compact());
    }),
    { numRuns: 300 },
  );
});

test('a total reconciles custom bounds', () => {
  const sum = totalOf(
    custom([1, 2, 5], [1, 2, 3, 4]),
    custom([1, 2, 5], [1, 1, 1, 1]),
    custom([2, 3, 5], [10, 20, 30, 40]),
  );
  assert.equal(sum.toString(), '{count:114, sum:21, [-Inf,2]:15, (2,5]:54, (5,+Inf]:45}');
});

test('equality is of layout and bits: empty spans do not count, -0 does', () => {
  const split = new FloatHistogram({ ...mixed, positiveSpans: spans([0, 1], [0, 1], [0, 0], [1, 2]) });
  assert.equal(areEqual(mixed, split), true);
  assert.equal(areEqual(mixed, mixed.compact()), false);
  assert.equal(
    areEqual(mixed, new FloatHistogram({ ...mixed, positiveBuckets: Float64Array.of(2, 1, -0, 3) })),
    false,
  );
  assert.equal(areEqual(mixed, new FloatHistogram({ ...mixed, sum: Number.NaN })), false);
  const nan = new FloatHistogram({ sum: Number.NaN });
  assert.equal(areEqual(nan, new FloatHistogram({ sum: Number.NaN })), true);
  assert.equal(areEqual(nan, FloatHistogram.stale), false);
  assert.equal(FloatHistogram.stale.isStale, true);
});

test('property: what the operations make of valid histograms is valid', async () => {
  await fc.assert(
    fc.property(clean, clean, (a, b) => {
      const left = histogramOf(a, { isInteger: true });
      left.validate();
      plus(left, histogramOf(b)).validate();
      left.compact(1).validate();
      const deltas = left.positiveBuckets.map((count, i, all) => count - (all[i - 1] ?? 0));
      assert.deepEqual(countsFromDeltas(deltas), left.positiveBuckets);
    }),
  );
});

test('validation names what is wrong', () => {
  const cases: [Partial<HistogramFields>, RegExp][] = [
    [{ schema: 9 }, /invalid schema.*got schema 9/],
    [{ schema: 0.5 }, /invalid schema/],
    [{ count: -1 }, /observation count is -1/],
    [{ zeroCount: -1 }, /zero bucket has observation count of -1/],
    [{ zeroThreshold: Number.NaN }, /zero threshold of NaN/],
    [
      { positiveSpans: spans([0, 2]), positiveBuckets: Float64Array.of(1) },
      /positive side: spans need 2 buckets, have 1/,
    ],
    [
      { negativeSpans: spans([0, 1], [-1, 1]), negativeBuckets: Float64Array.of(1, 1) },
      /negative side: span number 2 with offset -1/,
    ],
    [
      { positiveSpans: spans([0, 2]), positiveBuckets: Float64Array.of(1, -1) },
      /positive side: bucket number 2/,
    ],
    [{ positiveSpans: spans([2 ** 31 - 1, 1]), positiveBuckets: Float64Array.of(1) }, /32-bit/],
    [{ customValues: Float64Array.of(1) }, /must not have custom bounds/],
    [{ isInteger: true, count: 3 }, /0 observations found in buckets, but the count is 3/],
    [{ schema: -53, customValues: Float64Array.of(1, 1) }, /strictly increasing/],
    [{ schema: -53, customValues: Float64Array.of(Number.NaN) }, /NaN/],
    [{ schema: -53, customValues: Float64Array.of(Number.POSITIVE_INFINITY) }, /\+Inf/],
    [{ schema: -53, zeroCount: 1 }, /zero count/],
    [{ schema: -53, positiveSpans: spans([1, 1]), positiveBuckets: Float64Array.of(1) }, /too few/],
    [{ schema: -53, positiveSpans: spans([-1, 1]), positiveBuckets: Float64Array.of(1) }, /offset -1/],
    [{ schema: -53, negativeSpans: spans([0, 0]) }, /negative spans/],
  ];
  for (const [fields, message] of cases) {
    assert.throws(
      () => new FloatHistogram(fields).validate(),
      (error) => error instanceof HistogramError && message.test(error.message),
    );
  }
  new FloatHistogram({ isInteger: true, sum: Number.NaN, count: 3 }).validate();
});

test('reserved schemas are read at the finest supported resolution', () => {
  assert.deepEqual(
    [supportedSchema(9), supportedSchema(52), supportedSchema(-53), supportedSchema(3)],
    [8, 8, -53, 3],
  );
  assert.deepEqual(
    [supportedSchema(53), supportedSchema(-5), supportedSchema(1.5)],
    [undefined, undefined, undefined],
  );
});
