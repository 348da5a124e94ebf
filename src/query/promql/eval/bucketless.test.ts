import assert from 'node:assert/strict';
import test from 'node:test';
import { withoutBuckets } from '../../../formats/series/index.ts';
import { CounterResetHint, FloatHistogram, HistogramColumn, Labels } from '../../../lib/model/index.ts';
import { parseExpr } from '../../../lib/promql/index.ts';
import { bucketlessSelectors } from './bucketless.ts';

function bucketless(text: string): string[] {
  return [...bucketlessSelectors(parseExpr(text))].map(({ matchers }) => String(matchers[0]?.value)).sort();
}

test('buckets are left out where only counts and sums are read', () => {
  assert.deepEqual(bucketless('histogram_count(sum(rate(a[5m]))) + histogram_avg(b) + c'), ['a', 'b']);
});

test('buckets are kept where a function or operator reads them, and below subqueries', () => {
  assert.deepEqual(bucketless('histogram_sum(a </ 1)'), []);
  assert.deepEqual(bucketless('histogram_count(rate(a[5m:1m]))'), []);
  assert.deepEqual(
    bucketless('histogram_count(a + b) + histogram_sum(c == d) + histogram_avg(changes(e[1m]))'),
    [],
  );
  assert.deepEqual(bucketless('histogram_count(a and histogram_stddev(b))'), ['a']);
  assert.deepEqual(bucketless('max_over_time(histogram_count(a)[5m:1m])'), []);
});

test('a counter reset detected in the buckets becomes a hint', () => {
  const histogram = (...buckets: number[]): FloatHistogram =>
    new FloatHistogram({
      count: 9,
      sum: 1,
      positiveSpans: [{ offset: 0, length: buckets.length }],
      positiveBuckets: Float64Array.from(buckets),
    });
  const { histograms } = withoutBuckets({
    labels: Labels.empty,
    timestamps: Float64Array.of(1, 2, 3, 4),
    values: new Float64Array(4),
    histograms: HistogramColumn.of([histogram(4, 5), histogram(5, 4), FloatHistogram.stale, histogram(5, 4)]),
  });
  const { Unknown, Reset, NotReset } = CounterResetHint;
  assert.deepEqual(
    histograms?.toArray().map((one) => [one?.positiveBuckets.length, one?.counterResetHint, one?.isStale]),
    [
      [0, Unknown, false],
      [0, Reset, false],
      [0, Unknown, true],
      [0, NotReset, false],
    ],
  );
});
