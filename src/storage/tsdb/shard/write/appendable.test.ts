import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deltaStartTime } from '../../../../lib/model/index.ts';
import { appendable } from './appendable.ts';
import { SampleVerdict } from './verdicts.ts';

const { tooOld, tooFarInFuture, outOfOrder } = SampleVerdict;
const strict = {
  floorMs: 10,
  ceilingMs: 90,
  outOfOrderWindowMs: 0,
  merge: false,
  minValidMs: 50,
  lateMs: 30,
  flushedEarlyMs: Infinity,
};

test('each limit on the time of a sample includes its own millisecond', () => {
  const cases: [typeof strict, number, unknown, unknown][] = [
    [strict, 50, tooOld, 'inOrder'],
    [strict, 91, 'inOrder', tooFarInFuture],
    [{ ...strict, merge: true }, 10, tooOld, 'outOfOrder'],
    [{ ...strict, flushedEarlyMs: 40 }, 40, tooOld, 'outOfOrder'],
    [{ ...strict, outOfOrderWindowMs: 1 }, 30, tooOld, 'outOfOrder'],
    [{ ...strict, outOfOrderWindowMs: 1, lateMs: 70 }, 70, 'inOrder', 'anyOrder'],
  ];
  for (const [limits, timeMs, before, from] of cases)
    assert.deepEqual(
      [timeMs - 1, timeMs].map((ms) => appendable(ms, 0, limits, limits)),
      [before, from],
    );
  assert.equal(appendable(60, deltaStartTime, strict, strict), outOfOrder);
});
