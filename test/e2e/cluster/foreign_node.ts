/** The scenario in which a separate node, with the same cluster name, starts at the address of a dead member. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';
import { samplesSince, write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';

/** Resolves with a surviving member. */
export async function checkForeignNodeStaysOut(context: TestContext): Promise<TestNode> {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const [a, b, c] = await Promise.all(
    ['a', 'b', 'c'].map((name, index) => nodes.start({ name, flags: memberFlags(addresses, index) })),
  );
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  await a.replicated(3);
  const startMs = Date.now();
  const ledger = new Ledger();
  const { batch, acknowledge } = ledger.next('sender', startMs);
  assert.equal(await write(a.url, batch), 204);
  acknowledge(a.name);
  await c.kill();
  for (const member of [a, b]) {
    await member.waitFor('c is dead and owns no shard', async () =>
      (await member.view()).members.some(
        ({ id, state, shards }) => id === 'c' && state === 'dead' && shards === 0,
      ),
    );
  }

  // It bootstraps at another address, because an empty node joins a cluster that calls it during its start.
  const founder = await nodes.start({ name: 'foreign', flags: ['--node.id=c'] });
  await founder.ready();
  await founder.stop();
  const flags = ['--node.id=c', `--cluster.listen-address=${addresses[2]}`, '--web.enable-admin-api'];
  const foreign = await nodes.start({ name: 'foreign', flags });
  await foreign.ready();
  await a.waitFor('the cluster has met the foreign node', async () => {
    const { problems = [] } = await a.view();
    return problems.some(({ message }) => message.includes('cluster ID mismatch'));
  });
  await foreign.post('/api/v1/admin/tsdb/delete_series?match[]=ledger');

  for (const member of [a, b]) {
    const states = (await member.view()).members.map(({ id, state }) => [id, state === 'dead']);
    assert.deepEqual(Object.fromEntries(states), { a: false, b: false, c: true });
    await member.waitFor('a complete result', async () => {
      const stored = await samplesSince(member.url, 'ledger', startMs);
      if (typeof stored === 'string') throw new Error(stored);
      assert.deepEqual(ledger.faults(stored, ledger.expected(undefined)), []);
      return true;
    });
  }
  return a;
}
