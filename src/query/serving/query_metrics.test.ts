import assert from 'node:assert/strict';
import test from 'node:test';
import { Registry } from '../../lib/base/index.ts';
import { QueryMetrics } from './query_metrics.ts';
import type { StatsJson } from './query_stats.ts';

test('the metrics include every query, however few there are', async () => {
  const registry = new Registry();
  const metrics = new QueryMetrics(registry, 20);
  const timings = { evalTotalTime: 0, resultSortTime: 4, queryPreparationTime: 2, innerEvalTime: 3 };
  const stats: StatsJson = {
    timings: { ...timings, execQueueTime: 1, execTotalTime: 0 },
    samples: { totalQueryableSamples: 5, samplesRead: 5, seriesTouched: 1, peakSamples: 5 },
  };
  const count = async (slice: string, what = 'count'): Promise<string | undefined> =>
    new RegExp(`^prometheus_engine_query_duration_seconds_${what}{slice="${slice}"} (.*)$`, 'm').exec(
      await registry.metrics(),
    )?.[1];
  metrics.evaluated(stats);
  assert.equal(await count('inner_eval'), '1');
  for (let i = 0; i < 1000; i++) metrics.evaluated(stats);
  assert.equal(await count('inner_eval'), '1001');
  assert.equal(await count('queue_time', 'sum'), '1001');
  assert.equal(await count('prepare_time', 'sum'), '2002');
  assert.equal(await count('result_sort', 'sum'), '4004');
});
