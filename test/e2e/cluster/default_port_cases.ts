/** `default_port.test.ts` runs these tests. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import { Child } from '../../harness/child.ts';
import { currentProgram } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';
import { Ledger } from '../../stress/replication/ledger.ts';
import { hasOwnNetwork } from '../../stress/replication/network.ts';

assert.ok(hasOwnNetwork, 'these tests use the default ports; run default_port.test.ts');

/** A listener on 127.0.0.1 alone does not accept connections to 127.0.0.2. */
async function listensOnAllAddresses(): Promise<boolean> {
  const socket = connect(7946, '127.0.0.2');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

test('the cluster port of a single node respects web authentication and the admin flag', async (context) => {
  const nodes = new TestNodes(context);
  const webConfig = nodes.file('web.yml', `basic_auth_users: {alice: "${hashSync('secret', 4)}"}\n`);
  const headers = { authorization: `Basic ${btoa('alice:secret')}` };
  const single = await nodes.start({
    name: 'single',
    flags: [`--web.config.file=${webConfig}`],
    omit: ['cluster.listen-address'],
    headers,
  });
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

  await single.kill();
  single.start();
  await single.ready();
  assert.equal(await listensOnAllAddresses(), true, 'a node with known peers stays reachable');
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
