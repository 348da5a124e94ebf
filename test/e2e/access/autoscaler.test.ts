/** A client that reads no warnings, with the requests of KEDA's Prometheus scaler. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sha256 } from '../../../src/server/access/tokens.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

test('a user without partial responses gets an error in place of an incomplete sum', async (context) => {
  const nodes = new TestNodes(context);
  const user = `{name: keda, token_sha256: ${sha256('secret')}, role: viewer, partial_response: false}`;
  const file = nodes.file('access.yml', `{anonymous: admin, users: [${user}]}`);
  const flags = ['--cluster.shards=4', '--cluster.replication-factor=1', `--web.access.file=${file}`];
  const [first, second] = (await nodes.addCluster(2, () => ({ flags }))) as [TestNode, TestNode];
  for (const node of nodes.all) node.start();
  const time = new Date().toISOString().replace(/\.\d+/, '');
  const sum = `/api/v1/query?query=${encodeURIComponent('sum(rate(requests_total[2m]))')}&time=${time}`;
  const statusOf = async (path: string, token?: string) =>
    (await fetch(first.url + path, { headers: token ? { authorization: `Bearer ${token}` } : {} })).status;
  await first.waitFor('a complete result', async () => (await statusOf(sum, 'secret')) === 200);

  await second.kill();
  await first.waitFor('an error', async () => (await statusOf(sum, 'secret')) === 503);
  for (const path of [sum, `${sum}&partial_response=true`, '/api/v1/labels', '/federate?match[]=up'])
    assert.deepEqual([await statusOf(path, 'secret'), await statusOf(path)], [503, 200], path);
});
