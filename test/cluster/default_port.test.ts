/** A node without `--cluster.*` flags uses the default cluster port, so these tests run in their own network namespace. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { write } from '../replication/client.ts';
import { Ledger } from '../replication/ledger.ts';
import { enterOwnNetwork } from '../replication/network.ts';
import { query } from '../scenario/api.ts';
import { TestNodes } from './test_nodes.ts';

const hasIp = spawnSync('ip', ['-V']).status === 0;
const skip = hasIp && enterOwnNetwork() ? false : 'needs `ip` and network namespaces';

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

test('the cluster port of a single node respects web authentication and the admin flag', {
  skip,
}, async (context) => {
  const nodes = new TestNodes(context);
  const webConfig = nodes.file('web.yml', `basic_auth_users: {alice: "${hashSync('secret', 4)}"}\n`);
  const headers = { authorization: `Basic ${btoa('alice:secret')}` };
  const single = await nodes.start({ name: 'single', flags: [`--web.config.file=${webConfig}`], headers });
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
