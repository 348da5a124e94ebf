import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Points, summaryFields } from '../../../lib/model/index.ts';
import { downsample } from './downsample.ts';

const coarse = (points: Points): Points => downsample(points, 300_000, Infinity);

function minutes(from: number, to: number): Points {
  const times = Float64Array.from({ length: to - from }, (_, i) => (from + i) * 60_000);
  return { times, values: times.map((timeMs) => timeMs % 7) };
}

const joined = (...parts: Points[]): Points => ({
  times: Float64Array.from(parts.flatMap(({ times }) => [...times])),
  values: Float64Array.from(parts.flatMap(({ values }) => [...values])),
  summaries: Float64Array.from(
    parts.flatMap(({ times, summaries = new Float64Array(times.length * summaryFields) }) => [...summaries]),
  ),
});

test('replicas get the same points, whichever part of a day they downsampled first', () => {
  const whole = joined(coarse(minutes(0, 20)));
  for (let cut = 1; cut < 20; cut++) {
    const [early, late] = [minutes(0, cut), minutes(cut, 20)];
    assert.deepEqual(joined(coarse(joined(early, coarse(late)))), whole, `from ${cut}`);
    assert.deepEqual(joined(coarse(joined(coarse(early), late))), whole, `before ${cut}`);
  }
});
