/** Real nodes do not acknowledge what only a minority would know of, and do not give up samples without a question. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { pushedBody } from '../../../src/formats/remote/testing/pushed_bodies.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const series = Array.from({ length: 300 }, (_, i) => ({ __name__: 'm', job: 'j', instance: `${i}` }));

async function cluster({ url }: TestNode, ...words: string[]): Promise<string> {
  const parts: string[] = [];
  const print = (text: string): void => void parts.push(text);
  const code = await runCli(['cluster', ...words, `--url=${url}`], { out: print, error: print });
  return `${parts.join('')}exit ${code}`;
}

async function post(
  { url }: TestNode,
  path: string,
  type: string,
  body: Uint8Array | string,
): Promise<string> {
  const response = await fetch(url + path, { method: 'POST', headers: { 'content-type': type }, body });
  await response.text();
  return `${response.status} ${response.headers.get('connection')}`;
}

const write = (node: TestNode): Promise<string> =>
  post(node, '/api/v1/write', 'application/x-protobuf', pushedBody(1, series, Date.now()));

test('what was acknowledged stays', async (context) => {
  const flags = ['--cluster.replication-factor=1', '--web.enable-otlp-receiver'];
  const nodes = await new TestNodes(context).addCluster(3, () => ({ flags }));
  const [a, b, c] = nodes as [TestNode, TestNode, TestNode];
  await Promise.all(nodes.map((node) => node.restart()));
  await a.waitFor('three voters that own shards', async () => {
    const { members, controlGroup, movements } = await a.view();
    return (
      controlGroup?.voters.length === 3 && members.every(({ shards }) => shards > 0) && !movements.length
    );
  });
  assert.equal(await write(a), '204 keep-alive');

  await context.test('a node whose peers are silent refuses writes, and names the remedy', async () => {
    for (const node of [b, c]) node.pause();
    try {
      assert.equal(await write(a), '503 close');
      assert.equal(await post(a, '/api/v1/otlp/v1/metrics', 'application/json', '{}'), '503 close');
      assert.match(
        await cluster(a, 'status'),
        /node-2, node-3 may have .*\[writes_refused\]\n.*cluster recover/,
      );
    } finally {
      for (const node of [b, c]) node.resume();
    }
    await a.waitFor('a write', async () => (await write(a)) === '204 keep-alive');
    await a.waitFor('all is well', async () => (await cluster(a, 'wait')).endsWith('exit 0'));
  });

  await context.test('forgetting the node with the only copy of a shard needs --yes', async () => {
    await c.kill();
    await a.waitFor('the question', async () =>
      /node-3 has the only copy of samples in \d+ of 32 shards \(\d.*--yes.*exit 1$/s.test(
        await cluster(a, 'forget', c.id),
      ),
    );
    assert.equal((await a.view()).members.find(({ id }) => id === c.id)?.status, 'active');
    assert.match(await cluster(a, 'forget', c.id, '--yes'), /^node-3 is forgotten\n.*cluster gaps.*exit 0$/s);
    assert.match(await cluster(a, 'gaps'), /node-3 left the cluster with samples/);
  });
});
