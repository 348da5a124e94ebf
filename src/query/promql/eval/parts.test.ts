import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import { MemoryLimitError } from '../../../lib/promql/index.ts';
import { evaluatePartial } from '../distribute/partial.ts';
import { Engine } from '../engine.ts';
import { GivenStorage } from '../testing/storage.ts';
import type { QueryResult, SampleStats, Storage } from '../types.ts';

const limits = { samplesMax: 1e6, timeoutMs: 60_000, lookbackMs: 60_000 };
const engine = new Engine({ limits, clock: systemClock, features: { experimentalFunctions: true } });
const never = new AbortController().signal;
const rounds = 100;
const range = { startMs: 0, endMs: (rounds - 1) * 15_000, stepMs: 15_000 };

const series: readonly SeriesColumns[] = Array.from({ length: 12 }, (_, i) => ({
  labels: Labels.fromRecord({ __name__: 'm', i: `${i}`, g: `${i % 3}` }),
  timestamps: Float64Array.from({ length: rounds }, (_, at) => at * 15_000),
  values: Float64Array.from({ length: rounds }, (_, at) => at * (i + 1)),
}));

class PartedStorage implements Storage {
  readonly whole: GivenStorage = new GivenStorage(series);
  readonly pieces: readonly GivenStorage[] = [2, 0, 1].map(
    (rest) => new GivenStorage(series.filter((_, i) => i % 3 === rest)),
  );
  select: Storage['select'] = (request) => this.whole.select(request);
  parts = (): readonly Storage[] => this.pieces;
}

interface Ran {
  readonly storage: PartedStorage;
  readonly samples: SampleStats;
}

async function run(expr: string, memoryMax?: number): Promise<Ran> {
  const storage = new PartedStorage();
  const own = memoryMax === undefined ? {} : { limits: { memoryMax } };
  const { samples } = await evaluatePartial(engine, expr, range, storage, never, own);
  return { storage, samples };
}

const isRead = ({ requests }: GivenStorage): boolean => requests.length > 0;

test('streamed input is read part by part, once each, and counted as if read at once', async () => {
  const texts = [
    'sum by (g) (rate(m[5m]))',
    'topk(2, m)',
    'count_values("v", m)',
    'max((avg_over_time(m[1m])))',
    'quantile(0.5, m)',
    'limitk by (g) (1, m)',
    'sum(max_over_time(rate(m[1m])[5m:1m]))',
  ];
  for (const text of texts) {
    const { storage, samples } = await run(text);
    assert.ok(!isRead(storage.whole), text);
    assert.deepEqual(
      storage.pieces.map(({ requests }) => requests.length),
      [1, 1, 1],
      text,
    );
    const whole = await evaluatePartial(engine, text, range, new GivenStorage(series), never);
    assert.deepEqual({ ...samples, workMs: 0 }, { ...whole.samples, workMs: 0 }, text);
  }
});

test('an instant query is read part by part, and its series are in label order', async () => {
  const at = { ...range, startMs: range.endMs, instant: true };
  for (const text of ['m', 'm offset 1m', 'rate(m[5m])', '(m)']) {
    const storage = new PartedStorage();
    const parted = await engine.evaluate(text, at, { storage }, never);
    assert.ok(!isRead(storage.whole), text);
    assert.ok(storage.pieces.every(isRead), text);
    const whole = await engine.evaluate(text, at, { storage: new GivenStorage(series) }, never);
    assert.deepEqual(parted.value, whole.value, text);
    const samplesOf = ({ stats }: QueryResult): object => ({ ...stats.samples, workMs: 0 });
    assert.deepEqual(samplesOf(parted), samplesOf(whole), text);
  }
});

test('an instant query of a range selector is read at once, since its samples are the result', async () => {
  const storage = new PartedStorage();
  await engine.evaluate('m[5m]', { ...range, startMs: range.endMs, instant: true }, { storage }, never);
  assert.ok(isRead(storage.whole));
});

test('both sides of a join are read from each part, but a parameter needs all series', async () => {
  const { storage } = await run('sum(m / rate(m[1m]))');
  assert.deepEqual(
    [storage.whole, ...storage.pieces].map(({ requests }) => requests.length),
    [0, 2, 2, 2],
  );
  assert.ok(isRead((await run('topk(scalar(sum(m)), m)')).storage.whole));
});

test('only one part at a time counts against the memory limit', async () => {
  const ofPart = 4 * (rounds * 16 + 200);
  await run('sum(rate(m[5m]))', 2 * ofPart);
  await assert.rejects(run('sum(rate(m[5m]))', ofPart / 2), MemoryLimitError);
});

test('once the storage has refused a part, the next ones of that size are split without being read', async () => {
  let refused = 0;
  const parts = new PartedStorage().pieces.map(
    (piece): Storage => ({
      async select({ onTooLarge }) {
        refused++;
        return onTooLarge?.() ?? [];
      },
      split: async () => [piece],
    }),
  );
  const storage = { select: async () => [], parts: () => parts };
  const options = { limits: { memoryMax: 60_000 } };
  const { samples } = await evaluatePartial(engine, 'sum(m)', range, storage, never, options);
  assert.deepEqual([refused, samples.series], [1, series.length]);
});
