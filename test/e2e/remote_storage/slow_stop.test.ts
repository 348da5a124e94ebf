import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { query } from '../../harness/api.ts';
import { startNode } from '../../harness/nodes.ts';

test('a stopping node syncs its stores before it waits for a slow receiver', async (context) => {
  let [writes, openWrites] = [0, 0];
  const server = createServer(({ method }, response) => {
    if (method === 'GET') return void response.setHeader('content-type', 'text/plain').end('m 1\n');
    writes++;
    openWrites++;
    response.on('close', () => openWrites--);
  }).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = {
    scrape_configs: [{ job_name: 'j', scrape_interval: '1s', static_configs: [{ targets: [address] }] }],
    remote_write: [
      { url: `http://${address}/`, remote_timeout: '1h', queue_config: { batch_send_deadline: '1s' } },
    ],
  };
  const node = await startNode(
    context,
    ['--workers=1', '--storage.remote.flush-deadline=1h'],
    JSON.stringify(config),
  );
  await node.waitFor('sends', async () => writes > 0);
  // With this file, a start after a reboot records a power failure.
  const mark = join(node.data, 'unsynced');
  assert.ok(existsSync(mark));
  const stopping = node.stop();
  await node.waitFor('has synced', async () => !existsSync(mark));
  assert.ok(openWrites > 0, 'the node is still flushing');
  await Promise.allSettled([node.kill(), stopping]);
  await node.restart();
  assert.equal((await query(node.url, 'm')).data.result.length, 1);
});
