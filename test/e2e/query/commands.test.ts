/** `torchring query` beside promtool, against one node. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { peersDirectory, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { demoHistory } from '../ui/demo_history.ts';

test('query prints what promtool prints', { skip: skipWithoutPeers }, async (context) => {
  const node = await new TestNodes(context).start({
    name: 'n',
    flags: ['--enable-feature=exemplar-storage,native-histograms'],
  });
  const now = Math.floor(Date.now() / 1000);
  const write = { method: 'POST', body: demoHistory(now * 1000) };
  await node.waitFor('the write', async () => (await fetch(`${node.url}/api/v1/write`, write)).ok);
  const run = async (words: string[]) => {
    let text = '';
    const out = (more: string) => {
      text += more;
    };
    return `${await runCli(words, { out, error: out })} ${text}`;
  };
  for (const line of [
    ...['sort(http_requests_total)', 'http_request_duration_seconds', '1/0', 'vector(1e-9)', 'missing'].map(
      (expr) => `instant --time=${now} URL ${expr}`,
    ),
    `range --start=${now - 600} --end=${now} --header=A=b URL sum(http_requests_total)`,
    `-o json range --end=${now} --step=1m URL http_requests_total`,
    'series --match=http_requests_total --match=up URL',
    'labels URL handler',
    'labels URL job --match=http_requests_total -o json',
  ]) {
    const words = ['query', ...line.replace('URL', node.url).split(' ')];
    assert.equal(await run(words), `0 ${execFileSync(join(peersDirectory, 'promtool'), words)}`);
  }
  assert.match(await run(['query', 'instant', node.url, 'sum(']), /^1 .*parse error/);
  assert.match(await run(['query', '--url=a', 'up']), /^2 .*after a subcommand: instant/);
  assert.match(await run(['query', 'instant']), /^2 .*<expr>/);
});
