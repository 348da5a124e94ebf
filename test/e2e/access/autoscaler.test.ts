/** A client that reads no warnings, with the requests of KEDA's Prometheus scaler. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sha256 } from '../../../src/server/access/tokens.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const time = new Date().toISOString().replace(/\.\d+/, '');
const sum = `/api/v1/query?query=${encodeURIComponent('sum(rate(requests_total[2m]))')}&time=${time}`;
const reads = [
  sum,
  '/api/v1/query_range?query=up&start=0&end=60&step=30',
  '/api/v1/query_exemplars?query=up',
  '/api/v1/series?match[]=up',
  '/api/v1/labels?',
  '/api/v1/label/job/values?',
  '/api/v1/explore/empty?query=up',
  '/federate?match[]=up',
];

const read = async ({ url }: TestNode, path: string, token?: string): Promise<string> => {
  const response = await fetch(url + path, { headers: token ? { authorization: `Bearer ${token}` } : {} });
  return `${response.status} ${await response.text()}`;
};

test('a read of unreachable shards fails and names the node, unless the client opts in and may', async (context) => {
  const nodes = new TestNodes(context);
  const user = `{name: keda, token_sha256: ${sha256('secret')}, role: viewer, partial_response: false}`;
  const file = nodes.file('access.yml', `{anonymous: admin, users: [${user}]}`);
  const flags = ['--cluster.shards=4', '--cluster.replication-factor=1', `--web.access.file=${file}`];
  const [first, second] = (await nodes.addCluster(2, () => ({ flags }))) as [TestNode, TestNode];
  for (const node of nodes.all) node.start();
  await first.waitFor('a complete result', async () => /^200/.test(await read(first, sum, 'secret')));

  await second.kill();
  await first.waitFor('no quorum', async () => (await first.view()).frozen);
  for (const path of reads) {
    assert.match(await read(first, path), new RegExp(`^503 .*node ${second.name} `), path);
    assert.match(await read(first, `${path}&partial_response=true`), /^200/, path);
    assert.match(await read(first, `${path}&partial_response=true`, 'secret'), /^503/, path);
    assert.match(await read(first, `${path}&partial_response=yes`), /^400/, path);
  }
});

test('a node with every shard fails reads while the others may have a quorum without it', async (context) => {
  const nodes = new TestNodes(context);
  const flags = ['--cluster.shards=4', '--cluster.replication-factor=3'];
  const [first, ...others] = (await nodes.addCluster(3, () => ({ flags }))) as [TestNode, ...TestNode[]];
  for (const node of nodes.all) node.start();
  await first.waitFor('three replicas and voters', async () => {
    const { shards, members } = await first.view();
    return members.length === 3 && shards.length > 0 && shards.every(({ inSync }) => inSync.length === 3);
  });

  for (const node of others) node.pause();
  try {
    await first.waitFor('no quorum', async () => (await first.view()).frozen);
    const reason = `nodes ${others.map(({ name }) => name).join(', ')} may have a quorum without this node`;
    for (const path of reads) {
      assert.match(await read(first, path), new RegExp(`^503 .*${reason}`), path);
      assert.match(await read(first, `${path}&partial_response=true`), /^200/, path);
    }
    assert.match(await read(first, '/api/v1/query?query=1'), /^200/);
  } finally {
    for (const node of others) node.resume();
  }
});
