import assert from 'node:assert/strict';
import test from 'node:test';
import { atOnce } from '../../lib/base/index.ts';
import { FloatHistogram, HistogramColumn, Labels, type SeriesColumns } from '../../lib/model/index.ts';
import { mergeSeries } from './merge.ts';

const histogram = new FloatHistogram({ count: 3, sum: 1 });

function column(times: number[], more: Partial<SeriesColumns> = {}): SeriesColumns {
  return {
    labels: Labels.fromRecord({ a: 'b' }),
    timestamps: Float64Array.from(times),
    values: Float64Array.from(times),
    ...more,
  };
}

test('histograms and start times are merged, whichever node has them', () => {
  const native = column([1, 3], {
    histograms: HistogramColumn.of([null, histogram]),
    values: Float64Array.of(1, 0),
  });
  const started = column([2, 3], { startTimes: Float64Array.of(1, 2) });
  const [merged] = atOnce(mergeSeries([[native], [started]]));
  assert.deepEqual([...(merged?.timestamps ?? [])], [1, 2, 3]);
  assert.deepEqual([...(merged?.values ?? [])], [1, 2, 0]);
  assert.deepEqual(merged?.histograms?.toArray(), [null, null, histogram]);
  // The first node's sample wins, including its lack of a start time.
  assert.deepEqual([...(merged?.startTimes ?? [])], [0, 1, 0]);
});

test('columns that no node has stay absent', () => {
  const [merged] = atOnce(mergeSeries([[column([1])], [column([2])]]));
  assert.equal(merged?.histograms, undefined);
  assert.equal(merged?.startTimes, undefined);
});

test('the earlier part of a moved series is left out only if no step looks it up', () => {
  const timesFrom = (firstMs: number): string =>
    `${atOnce(mergeSeries([[column([5])], [column([1])]], { firstMs, stepMs: 1, steps: 3 }))[0]?.timestamps}`;
  assert.deepEqual([timesFrom(4), timesFrom(5)], ['1,5', '5']);
});
