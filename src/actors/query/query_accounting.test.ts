import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry, systemClock } from '../../lib/base/index.ts';
import { type BatchSpec, QueryMetrics } from '../../query/serving/index.ts';
import { QueryAccounting } from './query_accounting.ts';

test('a batch of rules counts as one running query, so that it does not look like a full queue', async () => {
  const registry = new Registry();
  const accounting = new QueryAccounting({ clock: systemClock, metrics: new QueryMetrics(registry, 20) });
  const running = async () => /^prometheus_engine_queries (\S+)$/m.exec(await registry.metrics())?.[1];
  const queries = Array.from({ length: 30 }, () => ({ expr: 'up == 0' }));
  const batch = { queries, startMs: 0, endMs: 0, stepMs: 1, instant: true } as unknown as BatchSpec;
  await accounting.batch(batch, {}, async () => {
    assert.equal(await running(), '1');
    return [];
  });
  assert.equal(await running(), '0');
});
