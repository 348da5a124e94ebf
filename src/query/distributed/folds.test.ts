import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../lib/model/index.ts';
import { Coordinator } from './coordinator.ts';
import type { ExternalSeries } from './external_series.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

/** The value of each sample is its time. */
function samplesAt(...times: number[]): SeriesColumns[] {
  const labels = Labels.fromRecord({ __name__: 'm', job: 'j', instance: 'i' });
  return [{ labels, timestamps: Float64Array.from(times), values: Float64Array.from(times) }];
}

const older = samplesAt(1, 2, 4);
const newer = samplesAt(4, 8);

async function sumAt(cluster: MemoryCluster, external?: ExternalSeries): Promise<number[]> {
  cluster.nearNode = 'a';
  const range = { startMs: 10, endMs: 10, stepMs: 1, instant: true };
  const query = { range, limits: testLimits, subqueryStepMs: 1, partialResponse: false, external };
  const { value } = await new Coordinator(testEngine(), cluster, systemClock).run(
    { ...query, expr: 'sum_over_time(m[1d]) > 0' },
    new AbortController().signal,
  );
  assert.ok(value.type === 'vector');
  return [...value.values];
}

test('folds are not used for a series whose samples are on several nodes', async () => {
  assert.deepEqual(await sumAt(new MemoryCluster([new Map([['a', older]])])), [7]);

  const duringHandoff = new MemoryCluster([new Map(Object.entries({ a: older, b: newer }))]);
  assert.deepEqual(await sumAt(duringHandoff), [15]);

  const placedAnew = new MemoryCluster([new Map([['a', older]]), new Map([['b', newer]])]);
  placedAnew.placed = { since: 1, mixed: [{ job: 'j', labels: [], mixedUntilMs: 5 }] };
  assert.deepEqual(await sumAt(placedAnew), [15]);

  const external = { select: async () => [newer], warnings: new Set<string>() };
  assert.deepEqual(await sumAt(new MemoryCluster([new Map([['a', older]])]), external), [15]);
});
