/** `cluster maintenance`, `cluster wait` and a start from an older copy, with real nodes. */
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

test('a node is stopped for maintenance, waited for, and later started from an older copy', async (context) => {
  const flags = ['--cluster.shards=6', '--cluster.replace-after=1s'];
  const nodes = await new TestNodes(context).addCluster(3, () => ({ flags }));
  const [a, , c] = nodes as [TestNode, TestNode, TestNode];
  const cluster = async (...words: string[]): Promise<string> => {
    const parts: string[] = [];
    const print = (text: string): void => void parts.push(text);
    const code = await runCli(['cluster', ...words, `--url=${a.url}`], { out: print, error: print });
    return `${parts.join('')}exit ${code}`;
  };
  const replicas = async () => (await a.view()).shards.map(({ replicas }) => replicas.toSorted());
  const ready = /the next node may be stopped\nexit 0$/;
  for (const node of nodes) node.start();
  assert.match(await cluster('wait', '--timeout=2m'), ready);
  const before = await replicas();

  assert.match(await cluster('maintenance', 'node-9', '--for=2h'), /has no member node-9\nexit 1$/);
  assert.match(await cluster('maintenance', 'node-3'), /either --for or --end.*exit 2$/s);
  assert.match(await cluster('maintenance', 'node-3', '--for=2h'), /under maintenance for 2h.*\nexit 0$/);
  assert.equal(await c.stop(), 0);
  assert.match(await cluster('wait', '--timeout=4s'), /node-3 is down for maintenance.*\nexit 3$/);
  assert.match(await cluster('status'), /node-3 +stopped, maintenance until .*exit 0$/s);
  assert.deepEqual(await replicas(), before);

  const { data } = c;
  const copy = `${data}.copy`;
  cpSync(data, copy, { recursive: true });
  c.start();
  assert.match(await cluster('wait', '--timeout=2m'), ready);
  assert.doesNotMatch(await cluster('status'), /raft_log_went_back/);
  assert.equal(await c.stop(), 0);
  rmSync(data, { recursive: true });
  renameSync(copy, data);
  c.start();
  assert.match(await cluster('wait', '--timeout=2m'), ready);
  assert.match(await cluster('maintenance', 'node-3', '--end'), /exit 0$/);
  const status = await cluster('status');
  assert.match(status, /warning \(node-3\): .*\[raft_log_went_back\]/);
  assert.doesNotMatch(status, /maintenance/);
  assert.deepEqual(await replicas(), before);
});
