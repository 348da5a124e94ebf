/** A cluster that grew from one node: that node loses its disk, and then a new one takes a member's ID. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { query } from '../../harness/api.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';

test('the first node rejoins with an empty disk, and a node with a duplicate ID is refused', async (context) => {
  const nodes = new TestNodes(context);
  const first = await nodes.start({ name: 'node-1', flags: ['--cluster.shards=6'] });
  await first.waitFor('it has a table', async () => (await first.view()).shards.length === 6);
  const flags = ['--cluster.shards=6', `--cluster.join=${first.clusterAddress}`];
  const second = await nodes.start({ name: 'node-2', flags });
  const third = await nodes.start({ name: 'node-3', flags });
  await second.replicated(3);
  const ledger = new Ledger();
  assert.equal(await write(first.url, ledger.next('sender', Date.now()).batch), 204);

  for (const end of [() => first.kill(), () => first.stop()]) {
    await end();
    rmSync(first.data, { recursive: true });
    first.start();
    await first.replicated(3);
    const { data, warnings } = await query(first.url, 'count(count_over_time(ledger[1h]))');
    assert.deepEqual([data.result[0]?.value[1], warnings], ['12', undefined]);
  }

  const twin = await nodes.start({ name: 'twin', flags: [...flags, '--node.id=node-3'] });
  await second.waitFor('the status names it', () => second.hasProblem('duplicate_node'));
  const reason = `${twin.clusterAddress} has the ID node-3, which the member at ${third.clusterAddress} is using`;
  await twin.waitFor('it logs the reason', async () => twin.logLines().some((line) => line.includes(reason)));
  for (const path of ['/-/ready', '/alertmanager/-/ready']) {
    assert.equal((await twin.get(path)).status, 503, path);
    assert.equal((await third.get(path)).status, 200, path);
  }
  await third.replicated(3);
});
