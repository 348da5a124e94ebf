import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';
import { writeOverDirectStream } from './direct_stream.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((own) =>
  own?.some(({ address }) => address === '::1'),
);

async function assertClusterWorks(a: TestNode, b: TestNode): Promise<void> {
  await Promise.all([a.replicated(2), b.replicated(2)]);
  await writeOverDirectStream(a);
  assert.equal((await query(b.url, 'ledger')).data.result.length, 12);
}

test('a cluster works over IPv6', { skip: !hasIpv6 }, async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(2)).map((port) => `[::1]:${port}`);
  const a = await nodes.start({ name: 'a', host: '[::1]', flags: memberFlags(addresses, 0) });
  const b = await nodes.start({ name: 'b', host: '[::ffff:127.0.0.1]', flags: memberFlags(addresses, 1) });
  await assertClusterWorks(a, b);
  const urls = (await a.view()).members.map(({ httpAddress }) => `http://${httpAddress}`);
  assert.deepEqual(urls, [a.url, b.url]);
});

test('a cluster works with DNS-only certificates, proxy variables and a fixed worker port', async (context) => {
  let proxied = 0;
  const proxy = createServer((socket) => {
    proxied++;
    socket.destroy();
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  context.after(() => proxy.close());
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const environment = { https_proxy: url, http_proxy: url, grpc_proxy: url, no_proxy: '' };
  const files = join(import.meta.dirname, '../../../src/server/web/testing/tls/dns-only');
  const common = [
    `--cluster.tls-cert-file=${files}.pem`,
    `--cluster.tls-ca-file=${files}.pem`,
    `--cluster.tls-key-file=${files}.key`,
    '--cluster.shards=16',
  ];
  const nodes = new TestNodes(context);
  const [seedPort, workerPort = 0] = await freePorts(2);
  const seedFlags = [`--cluster.listen-address=[127.0.0.1]:${seedPort}`];
  const joinFlags = [
    '--cluster.listen-address=127.0.0.1:0',
    `--cluster.join=localhost:${seedPort}`,
    `--cluster.worker-ports=${workerPort}`,
  ];
  const a = await nodes.start({ name: 'a', environment, flags: [...common, ...seedFlags] });
  const b = await nodes.start({ name: 'b', environment, flags: [...common, ...joinFlags] });
  await assertClusterWorks(a, b);
  const socket = connect(workerPort, '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
  assert.equal(proxied, 0);
  assert.equal(await a.hasProblem('cluster_unauthenticated'), false);
});
