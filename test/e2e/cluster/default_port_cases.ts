/** `default_port.test.ts` runs these tests. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { skipWithoutPeers, startReal } from '../../compatibility/peers/programs.ts';
import { query } from '../../harness/api.ts';
import { Child } from '../../harness/child.ts';
import { currentProgram } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';
import { hasOwnNetwork } from '../../stress/replication/network.ts';

assert.ok(hasOwnNetwork, 'these tests use the default ports; run default_port.test.ts');

/** A listener on 127.0.0.1 alone does not accept connections to 127.0.0.2. */
async function listensOnAllAddresses(port = 7946): Promise<boolean> {
  const socket = connect(port, '127.0.0.2');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

test('without a secret, the cluster ports stay off the network and respect the admin flag', async (context) => {
  const nodes = new TestNodes(context);
  const spec = { name: 'single', omit: ['cluster.listen-address'] } as const;
  const single = await nodes.start(spec);
  await single.ready();
  assert.equal(await listensOnAllAddresses(), false);

  const flags = [
    '--cluster.listen-address=127.0.0.1:0',
    '--cluster.join=localhost',
    '--web.enable-admin-api',
  ];
  const joined = await nodes.start({ name: 'joined', flags });
  await joined.replicated(2);
  assert.equal(await write(joined.url, new Ledger().next('sender', Date.now()).batch), 204);
  for (const action of ['delete_series?match[]=ledger', 'snapshot', 'clean_tombstones']) {
    const response = await joined.post(`/api/v1/admin/tsdb/${action}`);
    assert.match(await response.text(), /node single: .*--web\.enable-admin-api/);
  }
  assert.equal((await query(joined.url, 'ledger')).data.result.length, 12);

  const sockets = spawnSync('ss', ['-Hltn'], { encoding: 'utf8' }).stdout;
  const ports = [...sockets.matchAll(/:(\d+) /g)].map(([, port]) => Number(port));
  assert.ok(ports.length >= 8, `each node has a worker port besides its three others:\n${sockets}`);
  for (const port of ports) assert.equal(await listensOnAllAddresses(port), false, `port ${port}`);

  await Promise.all([single.kill(), joined.kill()]);
  const refusal =
    /ended with 2.*refusing to listen on 0\.0\.0\.0:7946.*--cluster\.secret-file.*--cluster\.insecure/s;
  await assert.rejects(single.restart(), refusal);
  for (const [name, flag] of [
    ['seeded', '--cluster.join=localhost:1'],
    ['waiting', '--cluster.expect=3'],
  ] as const)
    await assert.rejects((await nodes.start({ ...spec, name, flags: [flag] })).ready(), refusal);

  for (const given of [
    { environment: { TORCHRING_CLUSTER_INSECURE: 'true' } },
    { environment: { TORCHRING_CLUSTER_SECRET: 'sesame' } },
  ]) {
    const allowed = await nodes.start({ ...spec, ...given });
    await allowed.waitFor('it listens on all addresses', listensOnAllAddresses);
    await allowed.kill();
  }
});

test('a node without cluster flags takes over without the admin flag', {
  skip: skipWithoutPeers,
}, async (context) => {
  const nodes = new TestNodes(context);
  const server = await startReal(context, 'prometheus', 9089, [
    `--config.file=${nodes.file('prometheus.yml', '{}')}`,
    `--storage.tsdb.path=${nodes.directory}/prometheus`,
    '--web.enable-remote-write-receiver',
  ]);
  assert.equal(await write(server.url, new Ledger().next('sender', Date.now() - 60_000).batch), 204);
  const flags = [`--take-over=${server.url}`];
  const single = await nodes.start({ name: 'single', omit: ['cluster.listen-address'], flags });
  await single.waitFor('the takeover', async () => (await single.get('/-/in-sync')).ok);
  assert.equal((await query(single.url, 'ledger')).data.result.length, 12);
});

test('a taken port names its flag, but a node that notifies nobody starts without port 9093', async (context) => {
  const nodes = new TestNodes(context);
  const taken = createServer().listen(9093);
  await once(taken, 'listening');
  context.after(() => taken.close());
  const words = [
    currentProgram,
    'node',
    '--workers=1',
    `--config.file=${nodes.directory}/prometheus.yml`,
    `--storage.tsdb.path=${nodes.directory}/data`,
  ];
  const receivers = nodes.file('am.yml', 'route: {receiver: r}\nreceivers: [{name: r}]');
  for (const [given, named] of [
    [`--alertmanager.config.file=${receivers}`, '--alertmanager.listen-address'],
    ['--alertmanager.listen-address=0.0.0.0:9093', '--alertmanager.listen-address'],
    ['--cluster.listen-address=127.0.0.1:9093', '--cluster.listen-address'],
  ] as const) {
    const { status, stderr } = spawnSync(process.execPath, [...words, given], {
      encoding: 'utf8',
      timeout: 90_000,
    });
    assert.equal(status, 2, stderr);
    assert.ok(stderr.includes(`:9093 (${named}): `), stderr);
  }
  const node = new Child('node', words, `${nodes.directory}/node.log`);
  node.start();
  try {
    await until('ready', async () => (await fetch('http://127.0.0.1:9090/-/ready')).ok || undefined);
    assert.match(node.logTail(), /The Alertmanager port is taken; starting without it/);
  } finally {
    await node.kill();
  }
});
