import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../lib/model/index.ts';
import { parseSelector } from '../promql/index.ts';
import { Coordinator } from './coordinator.ts';
import { selectInBatches } from './ordered_batches.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

const { signal } = new AbortController();
const limits = { ...testLimits, memoryMax: 20_000 };
const seriesOf = (id: string): SeriesColumns => ({
  labels: Labels.fromRecord({ __name__: 'm', id, job: 'j' }),
  timestamps: Float64Array.of(1000),
  values: Float64Array.of(1),
});
const many = Array.from({ length: 100 }, (_, i) => seriesOf(`${i}`));

test('moving shards that do not fit into memory together are aggregated one at a time', async () => {
  const cluster = new MemoryCluster(many.map((one) => new Map(['a', 'b'].map((node) => [node, [one]]))));
  const range = { startMs: 1000, endMs: 1000, stepMs: 1, instant: true };
  const query = { expr: 'sum(m)', range, limits, subqueryStepMs: 1000, partialResponse: false };
  const { value } = await new Coordinator(testEngine(), cluster, systemClock).run(query, signal);
  assert.deepEqual(value.type === 'vector' && [...value.values], [100]);
});

test('a series is fetched without the many others that have all its labels and more', async () => {
  const replicas = new MemoryCluster([new Map([['a', [...many, seriesOf('')]]])]);
  const read = { replicas, limits, budget: testEngine().budgetFor(signal, limits) };
  let count = 0;
  for await (const { series } of selectInBatches(read, {
    anyOf: [parseSelector('m')],
    fromMs: 0,
    toMs: 1000,
  }))
    count += series.length;
  assert.equal(count, 101);
});
