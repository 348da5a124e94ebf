import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { write } from '../../stress/replication/client.ts';
import { countMonth, createNodes, samples, writeMonth } from './clocked_nodes.ts';

test('the default retention applies only when neither a time nor a size is set, and 0 is unset', async (context) => {
  const [node] = await createNodes(context, 1);
  const zero = ['--storage.tsdb.retention.time=0d', '--query.lookback-delta=0s'];
  await node.start(node.idle, '--storage.tsdb.retention.size=100GB');
  await writeMonth(node.url);
  await node.start(node.idle, '--storage.tsdb.retention.size=100GB', ...zero);
  assert.equal(await node.value(countMonth), 30);

  await node.start(node.idle, ...zero);
  await node.child.waitFor('the announcement', async () =>
    /lowered from unlimited to 15d/.test(`${await node.problems('history_change_pending')}`),
  );
  assert.equal(await node.value(countMonth), 15);
  await node.start(node.idle, '--storage.tsdb.retention.size=100GB');
  await node.child.waitFor('the hidden samples', async () => (await node.value(countMonth)) === 30);

  const policy = `${node.child.data}.policy.yml`;
  writeFileSync(policy, 'grace_period: 0s');
  await node.start(node.idle, ...zero, `--policy.file=${policy}`);
  await node.child.waitFor('the deletion', async () => {
    await fetch(`${node.url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' });
    return node.log.includes('Retention deleted old samples');
  });
  // The block that contains the boundary stays.
  assert.ok([15, 16].includes(await node.value(countMonth)));
  assert.match(node.log, /Retention deleted old samples.* before=\S+ retentionTime=15d/);
  assert.equal(await write(node.url, samples('after', [Date.now() - 1000])), 204);
  assert.equal(await node.value('count(after)'), 1);

  await node.start(node.idle, '--storage.tsdb.retention.size=1B');
  await fetch(`${node.url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' });
  assert.equal(await node.value(countMonth), 1);
});
