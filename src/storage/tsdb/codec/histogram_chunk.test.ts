import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '../../../lib/base/index.ts';
import {
  CounterResetHint,
  FloatHistogram,
  HistogramColumn,
  HistogramFlag,
} from '../../../lib/model/index.ts';
import { decodeHistogramChunk, encodeHistogramChunk } from './histogram_chunk.ts';

const hinted = (low: number, high: number) =>
  new FloatHistogram({
    count: low + high,
    positiveSpans: [{ offset: 0, length: 2 }],
    positiveBuckets: Float64Array.of(low, high),
    counterResetHint: CounterResetHint.NotReset,
  });
/** The count falls at sample 2, and only a bucket at sample 4. */
const recordedSum = () =>
  HistogramColumn.of([hinted(3000, 3000), hinted(3010, 3010), hinted(20, 20), hinted(30, 30), hinted(5, 90)]);
const resetsOf = (column: HistogramColumn) => [1, 2, 3, 4].filter((at) => column.isReset(at));

test('resets are found although the sender says "no reset"', () => {
  assert.deepEqual(resetsOf(recordedSum()), [2, 4]);
  assert.deepEqual(resetsOf(recordedSum().withoutBuckets()), [2, 4]);
});

test('resets are found in a chunk whose flags repeat that hint, as 0.6.0 wrote them', () => {
  const stored = recordedSum();
  for (let at = 1; at < stored.length; at++) (stored.flags[at] as number) |= HistogramFlag.Continues;
  const out = new ByteWriter();
  encodeHistogramChunk(stored, 0, stored.length, out);
  const bytes = out.finish();
  for (const skipsBuckets of [false, true]) {
    const column = new HistogramColumn(stored.length);
    decodeHistogramChunk(bytes, { column, index: 0, from: 0, to: stored.length }, { skipsBuckets });
    assert.deepEqual(resetsOf(skipsBuckets ? column.withoutBuckets() : column), [2, 4]);
  }
});
