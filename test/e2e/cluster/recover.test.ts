/** Two of three real nodes lose their data directories. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import {
  assertSilenceExists,
  createSilence,
  fireAlert,
  startReceiver,
} from '../../compatibility/upgrade/alerting.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';

async function cluster({ url }: TestNode, ...words: string[]): Promise<string> {
  const parts: string[] = [];
  const print = (text: string): void => void parts.push(text);
  const code = await runCli(['cluster', ...words, `--url=${url}`], { out: print, error: print });
  return `${parts.join('')}exit ${code}`;
}

test('the survivor keeps paging, the status names the remedy, and "cluster recover" restores the quorum', async (context) => {
  const nodes = new TestNodes(context);
  const { flag, received } = await startReceiver(context, nodes);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const start = (name: string, index: number) =>
    nodes.start({ name, flags: [...memberFlags(addresses, index), flag] });
  const [a, ...lost] = (await Promise.all(['a', 'b', 'c'].map(start))) as [TestNode, ...TestNode[]];
  await a.replicated(3);
  await createSilence(a);
  const lostShards = (await a.view()).shards
    .filter(({ inSync }) => !inSync.includes('a'))
    .map(({ shard }) => shard);
  assert.match(await cluster(a, 'recover', '--yes'), /has a quorum.*exit 1$/s);

  for (const node of lost) await node.kill();
  await a.waitFor('a refusal', async () =>
    /did not respond and may have their data: b, c\..*--gone/.test(await cluster(a, 'recover', '--yes')),
  );
  const query = (more: string) => fetch(`${a.url}/api/v1/query?query=sum(up)${more}`);
  const refused = await query('');
  assert.equal(refused.status, 503);
  assert.match(await refused.text(), /b, c/);
  assert.match(await (await query('&partial_response=true')).text(), /"success".*incomplete answer/);
  for (const node of lost) rmSync(join(nodes.directory, node.name), { recursive: true });
  const [b] = (await Promise.all(lost.map(({ spec }) => nodes.start(spec)))) as [TestNode];
  await a.waitFor('the diagnosis', async () =>
    /\(b, c\): .*\[awaiting_state\]/.test(await cluster(a, 'status')),
  );
  const status = await cluster(a, 'status');
  context.diagnostic(status);
  assert.match(status, /1 of 3 voters are up \(data lost: b, c\)/);
  assert.match(status, /lost for good.*\[quorum_lost\]\n.*torchring cluster recover.*exit 3$/s);
  for (const name of ['Silenced', 'During']) await fireAlert(a, name);
  await a.waitFor('a page', () => received.length > 0);

  const history = `${lostShards.length} of 16 shards lost history.*: ${lostShards.join(', ')}\n`;
  assert.match(
    await cluster(b, 'recover'),
    new RegExp(`^Would form .* log of a,.*${history}.*--yes.*exit 0$`, 's'),
  );
  assert.equal((await a.view()).frozen, true);
  const done = await cluster(a, 'recover', '--yes');
  context.diagnostic(done);
  assert.match(done, new RegExp(`^Formed .*${history}.*exit 0$`, 's'));
  await b.replicated(3);
  await assertSilenceExists(b);
  await fireAlert(b, 'After');
  await b.waitFor('another page', () => received.length > 1);
  assert.deepEqual(received, ['firing During', 'firing After']);

  await a.kill();
  const restarted = await nodes.start(a.spec);
  await restarted.replicated(3);
  await restarted.waitFor('no errors', async () => (await cluster(restarted, 'status')).endsWith('exit 0'));
});
