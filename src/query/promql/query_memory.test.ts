import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { MemoryLimitError, NodeMemoryError, queryMemory, Reservation } from '../../lib/promql/index.ts';
import { fakeNodeMemory } from '../../lib/promql/testing/node_memory.ts';
import { Engine } from './engine.ts';
import { GivenStorage } from './testing/storage.ts';
import type { EngineLimits } from './types.ts';

const memoryMax = 1 << 20;
const range = { startMs: 0, endMs: 999, stepMs: 1, instant: false };
/** Hardly any data, but 9 MB once every series has a column. Each series has the highest value at one step. */
const storage = new GivenStorage(
  Array.from({ length: 1000 }, (_, i) => ({
    labels: Labels.fromRecord({ __name__: 'x', i: `${i}`, g: `${i % 20}` }),
    timestamps: Float64Array.of(i),
    values: Float64Array.of(i),
  })),
);

function run(expr: string, own: Partial<EngineLimits>, hasRoom = true): Promise<unknown> {
  const limits = { samplesMax: 1e9, timeoutMs: 60_000, lookbackMs: 60_000, ...own };
  const features = { experimentalFunctions: true };
  const engine = new Engine({
    limits,
    features,
    clock: systemClock,
    memory: fakeNodeMemory((_, isRule) => hasRoom || isRule),
  });
  return engine.evaluate(expr, range, { storage }, new AbortController().signal);
}

const heavy = [
  ...['sum', 'avg', 'count', 'group', 'min', 'max', 'stddev', 'stdvar'].map((op) => `${op} by (i) (x)`),
  'count_values("v", x)',
  'count_values by (i) ("v", x)',
  'topk(1, x)',
  'topk(1000, x)',
  'bottomk by (i) (1, x)',
  'quantile(0.5, x)',
  'limitk(1, x)',
  'timestamp(x)',
  'x smoothed',
  'max_over_time(x[1m])',
  'max_over_time(vector(1)[10m:1ms])',
  'x{g="1"} or (x{g="2"} or (x{g="3"} or x{g="4"}))',
];

for (const expr of heavy) {
  test(`${expr} is counted against the memory limit`, async () => {
    await assert.rejects(run(expr, { memoryMax }), MemoryLimitError);
  });
}

test('operands and states are released when their operator is done', async () => {
  const terms = Array.from({ length: 20 }, (_, g) => `sum(max by (i) (x{g="${g}"}))`);
  await assert.doesNotReject(run(terms.join(' + '), { memoryMax }));
});

test('a node near its memory limit refuses heavy queries, but neither light ones nor those of rules', async () => {
  await assert.rejects(run('x', {}, false), NodeMemoryError);
  await assert.doesNotReject(run('sum(x)', {}, false));
  await assert.doesNotReject(run('x', { isEssential: true }, false));
});

test('a query reuses the memory of its last batch without a new reservation, but ends if the node has filled up', () => {
  let roomBytes = Number.POSITIVE_INFINITY;
  const node = fakeNodeMemory((bytes) => bytes < roomBytes);
  const charge = queryMemory(Number.POSITIVE_INFINITY, new Reservation(node, 'query'));
  charge(500e6);
  charge(-500e6);
  roomBytes = 1e6;
  charge(50e6);
  assert.throws(() => charge(50e6), NodeMemoryError);
  charge(-100e6);
  roomBytes = 0;
  assert.throws(() => charge(50e6), NodeMemoryError);
});
