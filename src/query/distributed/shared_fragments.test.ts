import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { Coordinator } from './coordinator.ts';
import { MemoryCluster, testEngine, testLimits } from './testing/memory_cluster.ts';

const range = { startMs: 1000, endMs: 1000, stepMs: 1, instant: true };

/** The second evaluation of a group with these rules. The metrics `x` and `y` have one series each, with the values 2 and 3. */
async function secondRound(...rules: string[]) {
  const values = { x: Float64Array.of(2), y: Float64Array.of(3) };
  const series = Object.entries(values).map(([name, column]) => ({
    labels: Labels.fromRecord({ __name__: name, job: 'j', instance: 'i' }),
    timestamps: Float64Array.of(0),
    values: column,
  }));
  const cluster = new MemoryCluster([new Map([['a', series]])]);
  const coordinator = new Coordinator(testEngine(), cluster, systemClock);
  const group = {};
  let round = { group, written: [] as string[] };
  const run = async (expr: string) => {
    const query = { expr, range, round, limits: testLimits, subqueryStepMs: 1, partialResponse: true };
    const { value, warnings } = await coordinator.run(query, new AbortController().signal);
    return { value: value.type === 'vector' ? value.values[0] : undefined, warnings };
  };
  for (const rule of rules) await run(rule);
  round = { group, written: [] };
  cluster.calls.length = 0;
  return { cluster, values, run, written: round.written };
}

test('rules of one evaluation share a subexpression, whatever its layout', async () => {
  const rules = ['sum by (job) (x) * 10', '-sum(\n  x\n) by (job)', 'sum by (job) ((x))'];
  const { cluster, values, run, written } = await secondRound(...rules);
  values.x[0] = 4;
  const results = [];
  for (const rule of rules) {
    results.push((await run(rule)).value);
    written.push('other');
  }
  assert.deepEqual(results, [40, -4, 4]);
  assert.deepEqual(cluster.calls, ['a partial 0']);
});

test('a subexpression is computed again after a rule has written a metric that it may read', async () => {
  const cases = { 'sum(y)': 5, 'sum({job="j"})': 7, 'sum(x * on (job) group_left max by (job) (y))': 10 };
  for (const [rule, expected] of Object.entries(cases)) {
    const { values, run, written } = await secondRound(rule, rule);
    await run(rule);
    values.y[0] = 5;
    written.push('y');
    assert.equal((await run(rule)).value, expected, rule);
  }
});

test('an incomplete result is not shared, nor one from before the placement rules changed', async () => {
  const { cluster, values, run } = await secondRound('sum(x)', 'sum(x)', 'sum(y)', 'sum(y)');
  cluster.failing.set('a', new Error('refused'));
  assert.equal((await run('sum(x)')).warnings.length, 1);
  cluster.failing.clear();
  assert.deepEqual(await run('sum(x)'), { value: 2, warnings: [] });
  await run('sum(y)');
  values.y[0] = 5;
  cluster.placed = { since: 9, mixed: [] };
  assert.equal((await run('sum(y)')).value, 5);
});

test("annotations point into each rule's own text", async () => {
  const { run } = await secondRound('quantile(2, x)', '1 + quantile(2, x)');
  assert.match(`${(await run('quantile(2, x)')).warnings}`, /\(1:10\)$/);
  assert.match(`${(await run('1 + quantile(2, x)')).warnings}`, /\(1:14\)$/);
});

test('only the rules of one batch share a raw selection', async () => {
  const rules = ['x * on () y', 'x + on () y', 'x offset 1h', 'x - on () y'] as const;
  const { cluster, values, run, written } = await secondRound(...rules);
  assert.deepEqual([(await run(rules[0])).value, (await run(rules[1])).value], [6, 5]);
  assert.equal(cluster.calls.length, 2);
  assert.equal((await run(rules[2])).value, undefined);
  values.y[0] = 5;
  written.push('other');
  assert.equal((await run(rules[3])).value, -3);
  assert.equal(cluster.calls.length, 5);
});
