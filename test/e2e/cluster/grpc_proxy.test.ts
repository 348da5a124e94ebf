/** Three nodes that reach each other only through nginx, configured as in the docs. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePortRange } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { fireAlert, startReceiver } from '../../compatibility/upgrade/alerting.ts';
import type { QueryResponse } from '../../harness/api.ts';
import { Child } from '../../harness/child.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

const skip = spawnSync('nginx', ['-v']).status === 0 ? false : 'nginx is not installed';
const proxyHost = '127.0.0.2';
const seriesCount = 20_000;

/** It refuses the streams that a control thread would relay. */
function nginxConfig(ports: string): string {
  const docs = readFileSync(join(import.meta.dirname, '../../../docs/setup/security.md'), 'utf8');
  const refusal = 'if ($http_torchring_shard != "") { return 503; }';
  const server = (/```nginx\n(.*?)```/s.exec(docs)?.[1] ?? '')
    .replace('10.0.0.1:7946-7954', `${proxyHost}:${ports}`)
    .replace('location', `${refusal} location`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`);
  return `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
    http { access_log off; ${paths.join(' ')} ${server} }`;
}

async function checkHealth(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host).resume();
  await once(socket, 'connect');
  await once(socket.end(), 'close');
  return true;
}

async function assertSum(node: TestNode): Promise<void> {
  const response = await node.get('/api/v1/query?query=sum(m)&explain=true');
  const { data, warnings } = (await response.json()) as QueryResponse & { data: { explain: string } };
  assert.deepEqual([data.result[0]?.value[1], warnings], [`${2 * seriesCount}`, undefined]);
  assert.match(data.explain, /pushed down/i);
  assert.doesNotMatch(data.explain, /not pushed down/);
}

test('behind a gRPC proxy, a pushed-down query is complete without a relay, and the last node pages', {
  skip,
}, async (context) => {
  const nodes = new TestNodes(context);
  const first = await freePortRange();
  const ports = Array.from({ length: 6 }, (_, i) => first + i);
  const config = nodes.file('nginx.conf', nginxConfig(`${first}-${ports.at(-1)}`));
  const words = ['-p', nodes.directory, '-c', config];
  const nginx = new Child('nginx', words, join(nodes.directory, 'nginx.log'), { executable: 'nginx' });
  nginx.start();
  context.after(() => nginx.kill());
  await until('nginx listens', () => checkHealth(proxyHost, first));

  const { flag, received } = await startReceiver(context, nodes);
  const clusterPorts = ports.slice(0, 3);
  for (const port of clusterPorts) {
    const flags = [
      `--cluster.listen-address=127.0.0.1:${port}`,
      `--cluster.advertise-address=${proxyHost}:${port}`,
      `--cluster.worker-ports=${port + 3}-${port + 3}`,
      ...clusterPorts.filter((seed) => seed !== port).map((seed) => `--cluster.join=${proxyHost}:${seed}`),
      flag,
      '--cluster.minority-alert-delay=1h',
      '--cluster.expect=3',
      '--cluster.shards=16',
    ];
    await nodes.start({ name: `node-${port}`, flags });
  }
  for (const node of nodes.all) await node.replicated(3);
  for (const node of nodes.all)
    await node.waitFor('two worker streams', async () => (await node.metric('torchring_worker_lines')) === 2);

  // Each stream carries more than the megabyte to which nginx limits a request by default.
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < seriesCount; i++)
    builder.add(Labels.fromRecord({ __name__: 'm', instance: `${i}`.padEnd(200, 'x') }), Date.now(), 2);
  assert.equal(await write(nodes.all[0]?.url ?? '', builder.finish()), 204);

  for (const host of [proxyHost, '127.0.0.1']) for (const port of ports) await checkHealth(host, port);
  for (const node of nodes.all) await assertSum(node);
  const lines = nodes.all.flatMap((node) => node.logLines());
  assert.deepEqual(
    lines.filter((line) => /level=WARN.*(refused|stream)/i.test(line)),
    [],
  );
  assert.doesNotMatch(nginx.logLines().join('\n'), /too large/);

  // Starved nodes can take longer to replace a leader than a query waits, and its result then has a warning.
  const leader = (await nodes.all[0]?.view())?.leader;
  const killed = nodes.all.find(({ name }) => name !== leader);
  const others = nodes.all.filter((node) => node !== killed);
  await killed?.kill();
  for (const node of others) await assertSum(node);

  const [second, last] = others as [TestNode, TestNode];
  await second.kill();
  const killedMs = Date.now();
  await fireAlert(last, 'Alone');
  await last.waitFor('the page', () => received.includes('firing Alone'));
  context.diagnostic(`the last node paged ${Date.now() - killedMs} ms after the kill`);
});
