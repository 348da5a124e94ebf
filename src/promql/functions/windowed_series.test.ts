import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, CodedError, systemClock } from '../../base/index.ts';
import { FloatHistogram, Labels, matchesAll, type SeriesColumns } from '../../model/index.ts';
import { Engine } from '../engine.ts';
import type { Storage } from '../types.ts';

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
  // Running sums cannot hold the others beside the first.
  ...pair('lopsided', (i) => (i === 1 ? 1e300 : saw(i))),
  ...pair('native', () => 0, {
    histograms: Array.from({ length: samples }, (_, i) => new FloatHistogram({ count: i, sum: saw(i) })),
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
  return new Engine({ limits: { samplesMax: 1e6, timeoutMs: 600_000, lookbackMs: 300_000 }, clock });
}

async function pausesOf(query: string): Promise<number> {
  let pauses = 0;
  await hurriedEngine(() => pauses++).evaluate(query, range, { storage }, never);
  return pauses;
}

/** `WINDOW` is the range. Each has another loop over windows, or gets its series from another operator. */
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
    [new CodedError('timeout', 'too late'), 'query timed out in expression evaluation'],
  ] as const;
  for (const [reason, message] of reasons) {
    const abort = new AbortController();
    let pauses = 0;
    const engine = hurriedEngine(() => ++pauses === 10 && abort.abort(reason));
    await assert.rejects(engine.evaluate(query, range, { storage }, abort.signal), { message });
    assert.equal(pauses, 10);
  }
});
