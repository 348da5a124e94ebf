import assert from 'node:assert/strict';
import test from 'node:test';
import {
  FloatHistogram,
  HistogramColumn,
  Labels,
  type SeriesColumns,
  setStaleNaN,
} from '../../lib/model/index.ts';
import { completeTimes } from './step_inputs.ts';

/** Samples at these seconds; a negative number is a staleness marker. */
function series(name: string, ...seconds: number[]): SeriesColumns {
  const values = new Float64Array(seconds.length);
  for (const [i, second] of seconds.entries()) if (second < 0) setStaleNaN(values, i);
  const timestamps = Float64Array.from(seconds, (second) => Math.abs(second) * 1000);
  return { labels: Labels.fromRecord({ __name__: name }), timestamps, values };
}

/** Which of the steps at 35, 45 and 55 s are complete, for a selector with a range of 2 s. */
async function complete(
  found: SeriesColumns[],
  { startedS = 0, incomplete = false } = {},
): Promise<number[]> {
  const times = await completeTimes(
    'x[2s]',
    [35_000, 45_000, 55_000],
    {
      plannedReads: async (_, timeMs) => [{ matchers: [], fromMs: timeMs - 2000, toMs: timeMs }],
      hasOpenGaps: (name) => name === 'recorded',
      servingSinceMs: () => startedS * 1000,
      readSeries: async (_, fromMs, toMs) => ({
        series: found.filter(({ timestamps }) => timestamps.some((time) => time >= fromMs && time <= toMs)),
        incomplete,
      }),
    },
    new AbortController().signal,
  );
  return [...times].map((timeMs) => timeMs / 1000);
}

const current = series('x', 10, 20, 30, 40, 50, 60);

for (const [title, found, expected] of [
  ['a series that goes on after the steps', [current], [35, 45, 55]],
  ['a series with a gap that a later sample has closed', [series('x', 10, 60)], [35, 45, 55]],
  ['one of two series with a backlog', [current, series('x', 10, 20, 30)], [35]],
  ['a series with a backlog from before the range', [current, series('x', 8, 9, 10)], []],
  ['a slow series whose next sample is not due', [series('x', 0, 17, 34)], [35, 45]],
  ['an irregular series', [series('x', 0, 10, 34)], []],
  ['a series with a single sample', [series('x', 34)], []],
  ['a series that has ended beside a live one', [current, series('x', 10, -20)], [35, 45, 55]],
  [
    'a histogram that has ended beside a live series',
    [current, { ...series('x', 20), histograms: HistogramColumn.of([FloatHistogram.stale]) }],
    [35, 45, 55],
  ],
  ['only series that have ended', [series('x', 10, -20)], []],
  ['no series', [], []],
  ["a rule's series without a gap", [series('recorded', 10, 20, 30, 40, 50)], [35, 45, 55]],
  ["a rule's series with a gap", [series('recorded', 10, 20, 30, 60)], [35]],
  ["a rule's series at the same steps", [series('recorded', 35, 55)], [35, 55]],
] as const) {
  test(`complete steps for ${title}: ${expected.join(', ') || 'none'}`, async () => {
    assert.deepEqual(await complete([...found]), expected);
  });
}

test('steps from before the start of the node, or with a shard that cannot be read, are not complete', async () => {
  assert.deepEqual(await complete([current], { startedS: 40 }), [45, 55]);
  assert.deepEqual(await complete([current], { incomplete: true }), []);
});
