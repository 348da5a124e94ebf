import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

const options = { skip: process.platform !== 'linux' && 'reads /proc' };
const preload = new URL('./taken_memory.ts', import.meta.url);
const intervalMs = 2_000;

function items(name: string) {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < 20_000; i++)
    builder.add(Labels.fromRecord({ __name__: name, job: name, item: `${i}` }), Date.now(), 1);
  return builder.finish();
}

test('a firing alert does not resolve while its query is refused for memory', options, async (context) => {
  const pages: string[] = [];
  const pager = createServer(async (request, response) => {
    pages.push(((await json(request)) as { status: string }).status);
    response.end();
  });
  await once(pager.listen(0, '127.0.0.1'), 'listening');
  context.after(() => pager.close().closeAllConnections());
  const url = `http://127.0.0.1:${(pager.address() as AddressInfo).port}/`;
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', `global: {evaluation_interval: ${intervalMs}ms}\nrule_files: [rules.yml]`);
  nodes.file(
    'rules.yml',
    `groups: [{name: g, rules: [{alert: LowStock, expr: 'count(stock * on (item) price) > 0'}]}]`,
  );
  const routing = nodes.file(
    'alertmanager.yml',
    `route: {receiver: pager, group_wait: 0s, group_interval: 1s}
receivers: [{name: pager, webhook_configs: [{url: '${url}'}]}]`,
  );
  const node = await nodes.start({
    name: 'node',
    flags: [
      '--memory.limit=512MB',
      `--alertmanager.config.file=${routing}`,
      `--rules.alert.resend-delay=${intervalMs}ms`,
    ],
    // Ballast takes the place of a job that explodes. Rules stop at 96%, and a collection frees some of this.
    environment: { FILLED_MIB: '510' },
    preload,
  });
  await node.ready();
  for (const name of ['stock', 'price']) assert.equal(await write(node.url, items(name)), 204);
  await node.waitFor('pages', () => pages.length > 0);

  const isRefused = async (): Promise<boolean> => {
    process.kill(node.pid, 'SIGUSR2');
    return /close to its memory limit/.test(await (await node.get('/api/v1/rules')).text());
  };
  await node.waitFor('the rule is refused', isRefused);
  // An alert that is not renewed resolves after four intervals.
  for (let i = 0; i < 7; i++) {
    await sleep(intervalMs);
    assert.ok(await isRefused());
  }
  assert.deepEqual(pages, ['firing']);
});
