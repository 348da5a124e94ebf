import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { Coordinator } from './coordinator.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

async function run(expr: string, mayHaveOlderNodes: boolean): Promise<{ rows: string[]; isPushed: boolean }> {
  const shards = ['a', 'b', 'c'].map((instance) => {
    const labels = Labels.fromRecord({ __name__: 'm', __type__: 'gauge', instance });
    return new Map([[instance, [{ labels, timestamps: Float64Array.of(0), values: Float64Array.of(3) }]]]);
  });
  const cluster = Object.assign(new MemoryCluster(shards), { mayHaveOlderNodes, nearNode: 'a' });
  const range = { startMs: 0, endMs: 0, stepMs: 1, instant: false };
  const query = { expr, range, limits: testLimits, subqueryStepMs: 1, partialResponse: false };
  const { value } = await new Coordinator(testEngine(), cluster, systemClock).run(
    query,
    new AbortController().signal,
  );
  assert.equal(value.type, 'matrix');
  return {
    rows: value.series.map(({ labels, values }) => `${labels} ${values}`),
    isPushed: cluster.calls.some((call) => call.includes('partial')),
  };
}

test('while a node runs 0.10.0, all nodes form the groups of `without` as it does', async () => {
  const expr = 'sum without (instance) (m)';
  assert.deepEqual(await run(expr, true), { rows: ['{__type__="gauge"} 9'], isPushed: true });
  assert.deepEqual(await run(expr, false), { rows: ['{} 9'], isPushed: true });
});

test('while a node runs 0.10.0, syntax that it lacks is not sent to other nodes', async () => {
  for (const expr of ['sum(m bitand 1)', 'count(m{k8s.ns=""})', 'count(integral(m[1m]))']) {
    assert.deepEqual(await run(expr, true), { rows: ['{} 3'], isPushed: false }, expr);
    assert.deepEqual(await run(expr, false), { rows: ['{} 3'], isPushed: true }, expr);
  }
  assert.equal((await run('count(m{"k8s.ns"!="bitand"} * 0.5)', true)).isPushed, true);
});
