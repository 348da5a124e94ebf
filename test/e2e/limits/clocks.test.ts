import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import { write } from '../../stress/replication/client.ts';
import { countMonth, createNodes, dayMs, hourMs, samples, writeMonth } from './clocked_nodes.ts';

const retention = '--storage.tsdb.retention.time=35d';

test('a single node keeps its history and resumes after its clock was wrong', async (context) => {
  const [node] = await createNodes(context, 1);
  await node.start(retention, node.idle);
  await writeMonth(node.url);
  assert.equal(await write(node.url, samples('mixed', [Date.now() + 400 * dayMs, Date.now()], 20)), 400);
  assert.equal(await node.value('count(mixed)'), 20);

  await node.child.stop();
  node.setClock(40 * dayMs);
  await node.start(retention);
  await node.untilRecording(40 * dayMs);
  await node.child.stop();
  node.setClock(0);
  await node.start(retention);
  assert.equal(await node.value(countMonth), 30);
  assert.equal(await write(node.url, samples('after', [Date.now()], 50)), 204);

  for (const offsetMs of [0, -hourMs, 2 * hourMs, 0]) {
    node.setClock(offsetMs);
    await node.untilRecording(offsetMs);
  }
  assert.equal(await node.value(countMonth), 30);
});

test('in a cluster, a wrong clock and uneven retention are reported and cost no samples', async (context) => {
  const nodes = await createNodes(context, 3);
  const [good, outlier = good] = nodes;
  await Promise.all(nodes.map((node) => node.start(retention, node.idle)));
  await writeMonth(good.url, 40);
  await Promise.all(nodes.map((node) => node.child.kill()));
  await Promise.all(nodes.map((node) => node.start(retention)));
  await good.untilRecording();
  const untilProblems = (pattern: RegExp): Promise<true> =>
    until(
      `the clock problems match ${pattern}`,
      async () => pattern.test((await good.problems('clock_offset')).join('\n')) || undefined,
    );

  outlier.setClock(2 * hourMs);
  await untilProblems(/^n1: The system clock is 2h ahead of the cluster.*$/);
  assert.ok(Math.abs((await outlier.metric('torchring_clock_offset_seconds')) - 7200) < 2);
  await good.untilRecording();
  assert.equal(await good.value('count(last_over_time(up[1h]))', 2 * hourMs), 0);

  outlier.setClock(-hourMs);
  await untilProblems(/^n1: The system clock is 1h behind the cluster.*$/);
  assert.equal(await write(outlier.url, samples('written', [Date.now()], 50)), 204);
  outlier.setClock(0);
  await untilProblems(/^$/);
  await good.untilRecording();
  assert.equal(await good.value(countMonth), 30 * 40);

  await outlier.start('--storage.tsdb.retention.time=10d');
  assert.equal(await outlier.value(countMonth), 30 * 40);
  assert.doesNotMatch(outlier.log, /Retention deleted/);

  await outlier.start(retention, '--storage.tsdb.retention.size=1B');
  await fetch(`${outlier.url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' });
  for (const { url } of nodes) {
    await until('a query of the expired range has a warning, and a recent one has none', async () => {
      const [old, recent] = await Promise.all([
        query(url, countMonth),
        query(url, 'count_over_time(up[10s])'),
      ]);
      return (/retention on node n1/.test(`${old.warnings}`) && recent.warnings === undefined) || undefined;
    });
  }

  await outlier.start(retention);
  for (const { url } of nodes) {
    await until('the corrected node has its samples back', async () => {
      const { data, warnings } = await query(url, countMonth);
      const count = data.result[0]?.value[1];
      if (count === '1200' && warnings === undefined) return true;
      throw new Error([count, warnings, ...nodes.map(({ log }) => log)].join('\n'));
    });
  }
});
