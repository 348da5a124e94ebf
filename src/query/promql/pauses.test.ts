/** Long queries pause, so that their worker keeps scraping and notices timeouts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock } from '../../lib/base/index.ts';
import {
  FloatHistogram,
  HistogramColumn,
  Labels,
  matchesAll,
  type SeriesColumns,
} from '../../lib/model/index.ts';
import { MemoryLimitError, QueryTimeoutError } from '../../lib/promql/index.ts';
import { Engine } from './engine.ts';
import type { Storage } from './types.ts';

const samples = 2_000;
const never = new AbortController().signal;

/** A sample every 10 s, in two series that differ. */
function pair(name: string, valueAt: (i: number) => number, more: Partial<SeriesColumns> = {}) {
  return [1, 2].map((factor) => ({
    labels: Labels.fromRecord({ __name__: name, id: `${name}${factor}` }),
    timestamps: Float64Array.from({ length: samples }, (_, i) => (i + 1) * 10_000),
    values: Float64Array.from({ length: samples }, (_, i) => factor * valueAt(i)),
    ...more,
  }));
}

const saw = (i: number): number => (i * 7919) % 101;
const all: SeriesColumns[] = [
  ...pair('saw', saw),
  ...pair('falling', (i) => -i),
  // The huge value makes running sums lose the other values.
  ...pair('lopsided', (i) => (i === 1 ? 1e300 : saw(i))),
  ...pair('native', () => 0, {
    histograms: HistogramColumn.of(
      Array.from({ length: samples }, (_, i) => new FloatHistogram({ count: i, sum: saw(i) })),
    ),
  }),
  ...pair('coarse', saw, {
    summaries: Float64Array.from(
      Array.from({ length: samples }, (_, i) => [2, 10_000, 10_000, 2 * saw(i), 0, 200, 0]).flat(),
    ),
  }),
];
const storage: Storage = {
  select: async ({ matchers }) => all.filter(({ labels }) => matchesAll(matchers, labels)),
};
const range = { startMs: 10_000_000, endMs: 20_000_000, stepMs: 20_000, instant: false };

/** An engine that pauses wherever it can. */
function hurriedEngine(onPause: () => void): Engine {
  let nowMs = 0;
  const clock: Clock = {
    nowMs: systemClock.nowMs,
    monotonicMs: () => (nowMs += 30),
    after: (delayMs, run) => {
      if (delayMs > 0) return systemClock.after(delayMs, run);
      onPause();
      const handle = setImmediate(run);
      return { cancel: () => clearImmediate(handle) };
    },
  };
  return new Engine({
    limits: { samplesMax: 1e6, timeoutMs: 1e9, lookbackMs: 300_000 },
    clock,
    features: { experimentalFunctions: true },
  });
}

async function pausesOf(query: string): Promise<number> {
  let pauses = 0;
  await hurriedEngine(() => pauses++).evaluate(query, range, { storage }, never);
  return pauses;
}

/** `WINDOW` is the range. Each query uses a different window loop, or gets its series from a different operator. */
const queries = [
  'quantile_over_time(0.5, saw[WINDOW])',
  'rate(saw[WINDOW])',
  'max_over_time(falling[WINDOW])',
  'sum_over_time(lopsided[WINDOW])',
  'histogram_sum(sum_over_time(native[WINDOW]))',
  'stddev_over_time(coarse[WINDOW])',
  'sum(stddev_over_time(saw[WINDOW:10s]))',
  'sum(stddev_over_time((saw * 2)[WINDOW:10s]))',
  'sum(stddev_over_time(({__name__=~"saw|falling"} * 2)[WINDOW:10s]))',
  'sum(stddev_over_time(abs(saw)[WINDOW:10s]))',
  'sum(stddev_over_time(max_over_time(falling[1h])[WINDOW:10s]))',
];

for (const query of queries) {
  test(`${query} pauses inside a series with long windows, and gives each step's result`, async () => {
    const long = query.replace('WINDOW', '3h');
    const [few, many] = [await pausesOf(query.replace('WINDOW', '20s')), await pausesOf(long)];
    assert.ok(many >= few + 10, `${many} pauses, and ${few} with short windows`);

    const engine = hurriedEngine(() => {});
    // The second query uses the shared running sums while the first one pauses.
    const [{ value }] = await Promise.all([
      engine.evaluate(long, range, { storage }, never),
      engine.evaluate(
        'sum_over_time(sum_over_time(lopsided[3h] offset 1m)[1m:20s])',
        range,
        { storage },
        never,
      ),
    ]);
    assert.ok(value.type === 'matrix' && value.series.length > 0);
    for (let step = 0; step <= 500; step += 50) {
      const atMs = range.startMs + step * range.stepMs;
      const instant = { startMs: atMs, endMs: atMs, stepMs: 0, instant: true };
      const { value: expected } = await engine.evaluate(long, instant, { storage }, never);
      assert.ok(expected.type === 'vector');
      const found: (number | undefined)[] = value.series.map(({ values }) => values[step]);
      assert.deepEqual(found.sort(), [...expected.values].sort(), `step ${step}`);
    }
  });
}

test('the second pass over a downsampled series pauses too', async () => {
  const [raw, coarse] = [
    await pausesOf('stddev_over_time(saw[3h])'),
    await pausesOf('stddev_over_time(coarse[3h])'),
  ];
  assert.ok(coarse >= raw + 10, `${coarse} pauses, and ${raw} for raw samples`);
});

test('a query ends inside a series, as cancelled or timed out by the reason of its signal', async () => {
  const query = 'quantile_over_time(0.5, saw{id="saw1"}[3h])';
  const reasons = [
    [undefined, 'query was canceled in expression evaluation'],
    [new QueryTimeoutError('expression evaluation'), 'query timed out in expression evaluation'],
  ] as const;
  for (const [reason, message] of reasons) {
    const abort = new AbortController();
    let pauses = 0;
    const engine = hurriedEngine(() => ++pauses === 10 && abort.abort(reason));
    await assert.rejects(engine.evaluate(query, range, { storage }, abort.signal), { message });
    assert.equal(pauses, 10);
  }
});

const rows = 200;

/** Queries over `rows` series of each metric, with one sample each. */
async function pausesOverRows(query: string, steps: number, count = rows): Promise<number> {
  const storage: Storage = {
    select: async ({ matchers }) =>
      Array.from({ length: count }, (_, i) => ({
        labels: Labels.fromRecord({
          __name__: matchers[0]?.value ?? '',
          instance: `i${i}`,
          job: 'j',
          le: '+Inf',
        }),
        timestamps: Float64Array.of(0),
        values: Float64Array.of(i),
        ...(matchers[0]?.value === 'native' && {
          histograms: HistogramColumn.of([new FloatHistogram({ count: 1, sum: 1 })]),
        }),
      })),
  };
  let pauses = 0;
  const grid = { startMs: 0, endMs: steps - 1, stepMs: 1, instant: false };
  await hurriedEngine(() => pauses++).evaluate(query, grid, { storage }, never);
  return pauses;
}

test('operators and functions pause between series, and inside a large group', async () => {
  const cases = [
    ['sin(x)', 'x'],
    ['day_of_year(x)', 'x'],
    ['x ^ 1.1', 'x'],
    ['label_replace(x, "a", "$1", "instance", "(.*)")', 'x'],
    ['histogram_quantile(0.9, x)', 'x'],
    ['histogram_quantile(0.9, native)', 'native'],
    ['histogram_fraction(0, 1, x)', 'x'],
    ['histogram_fraction(0, 1, native)', 'native'],
    ['info(x)', 'x', 'count(target_info)'],
    ['x * on() group_left vector(1)', 'x'],
    ['count_values("v", x)', 'count(x)'],
  ] as const;
  for (const [query, ...operands] of cases) {
    let added = await pausesOverRows(query, 40);
    for (const operand of operands) added -= await pausesOverRows(operand, 40);
    assert.ok(added >= rows - 10, `${query} added ${added} pauses`);
  }
});

test('a quantile pauses between steps, and a sort by label between its merges', async () => {
  const quantile = 'quantile(0.5, x)';
  assert.ok((await pausesOverRows(quantile, 800, 1)) >= (await pausesOverRows(quantile, 40, 1)) + 90);
  const sort = 'sort_by_label(x, "instance")';
  const [few, many] = [1, 20_000];
  const addedBySort = async (count: number): Promise<number> =>
    (await pausesOverRows(sort, 1, count)) - (await pausesOverRows('x', 1, count));
  assert.ok((await addedBySort(many)) >= (await addedBySort(few)) + 7);
});

test('nested functions pause before and after each level', async () => {
  const nested = `${'sort('.repeat(50)}x${')'.repeat(50)}`;
  assert.equal((await pausesOverRows(nested, 1)) - (await pausesOverRows('x', 1)), 100);
});

test('a long series of an instant query is followed by a pause', async () => {
  const pausesWith = async (length: number): Promise<number> => {
    const timestamps = Float64Array.from({ length }, (_, i) => i);
    const select = async () =>
      all.map(({ labels }) => ({
        labels: labels.without(new Set(['__name__'])),
        timestamps,
        values: timestamps,
      }));
    let pauses = 0;
    const instant = { startMs: length, endMs: length, stepMs: 0, instant: true };
    await hurriedEngine(() => pauses++).evaluate(
      'mad_over_time(x[1h])',
      instant,
      { storage: { select } },
      never,
    );
    return pauses;
  };
  assert.equal((await pausesWith(20_000)) - (await pausesWith(10)), all.length);
});

test('a join with duplicates at its first step fails before it pairs any series', async () => {
  let pauses = 0;
  const instant = { startMs: 10_000, endMs: 10_000, stepMs: 0, instant: true };
  const evaluate = (query: string) =>
    hurriedEngine(() => pauses++).evaluate(query, instant, { storage }, never);
  const side = '{__name__=~"saw|falling|lopsided"}';
  await assert.rejects(evaluate(`${side} * on() group_left ${side}`), /found duplicate series/);
  assert.ok(pauses < 6 * 6, `${pauses} pauses`);
});

test('a quantile that differs at every step reaches the memory limit before all of them are computed', async () => {
  const labels = Labels.fromRecord({ __name__: 'x', le: '+Inf' });
  const select = async () => [{ labels, timestamps: Float64Array.of(0), values: Float64Array.of(1) }];
  let pauses = 0;
  const running = hurriedEngine(() => pauses++).evaluate(
    'histogram_quantiles(x, "q", time())',
    { startMs: 0, endMs: 999, stepMs: 1, instant: false },
    { storage: { select } },
    never,
    { limits: { memoryMax: 1 << 20 } },
  );
  await assert.rejects(running, MemoryLimitError);
  assert.ok(pauses < 200, `${pauses} of 1,000 quantiles`);
});
