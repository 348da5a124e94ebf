import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { writeOverDirectStream } from '../../e2e/cluster/direct_stream.ts';
import type { NodeSpec, TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { installRelease } from './release.ts';

/** Calls the node as release 0.10.0 does, and resolves with whether its proof passes. */
async function admitsFixedProof({ clusterAddress }: TestNode): Promise<boolean> {
  const session = connect(`http://${clusterAddress}`);
  const call = session.request({
    ':method': 'POST',
    ':path': '/torchring.v1.NodeService/Health',
    'content-type': 'application/grpc',
    'torchring-cluster': 'torchring',
    'torchring-protocol': '1-9',
    'torchring-secret': createHmac('sha256', 'torchring:old').update('torchring').digest('base64url'),
  });
  const [headers] = await once(call.end(Buffer.alloc(5)), 'response');
  session.destroy();
  return /has not joined this cluster/.test(decodeURIComponent(headers['grpc-message']));
}

test('a cluster with a secret upgrades, and then changes the secret, one node at a time', async (context) => {
  const nodes = new TestNodes(context);
  const environment = { TORCHRING_CLUSTER_SECRET: 'old' };
  const program = installRelease();
  let [a, b] = (await nodes.addCluster(2, () => ({
    program,
    environment,
    flags: ['--cluster.shards=8'],
  }))) as [TestNode, TestNode];
  const replace = async (node: TestNode, changes: Partial<NodeSpec> = {}): Promise<TestNode> => {
    await node.stop();
    const { program: _, ...spec } = node.spec;
    return nodes.add({ ...spec, ...changes }, node.ports).restart();
  };
  const assertWorks = async (): Promise<void> => {
    await Promise.all([a.replicated(2), b.replicated(2)]);
    for (const node of [a, b]) await writeOverDirectStream(node);
  };
  await Promise.all([a.restart(), b.restart()]);
  await a.replicated(2);

  const fresh = await nodes.start({
    name: 'fresh',
    environment,
    flags: [`--cluster.join=${b.clusterAddress}`],
  });
  await fresh.waitFor('it names the remedy', () =>
    /runs release 0\.10\.0.*hold-version/.test(fresh.logTail()),
  );
  await fresh.kill();

  a = await replace(a);
  await assertWorks();
  assert.equal(await admitsFixedProof(a), true);

  b = await replace(b);
  for (const node of [a, b])
    await node.waitFor('the upgrade is final', async () => !(await admitsFixedProof(node)));

  const both = { TORCHRING_CLUSTER_SECRET: 'new', TORCHRING_CLUSTER_PREVIOUS_SECRET: 'old' };
  a = await replace(a, { environment: both });
  assert.equal(await admitsFixedProof(a), false);
  await assertWorks();
  assert.equal(await a.hasProblem('previous_secret'), true);
  const files = [`--cluster.secret-file=${nodes.file('secret', 'new\n')}`];
  b = await replace(b, { environment: {}, flags: [...(b.spec.flags ?? []), ...files] });
  await assertWorks();
});

test('a new node joins a cluster of 0.10.0 if it holds the version, or through a node that does', async (context) => {
  const nodes = new TestNodes(context);
  const environment = { TORCHRING_CLUSTER_SECRET: 'old' };
  const old = await nodes.start({
    name: 'old',
    program: installRelease(),
    environment,
    flags: ['--cluster.shards=8'],
  });
  await old.ready();
  const join = (seed: TestNode): string => `--cluster.join=${seed.clusterAddress}`;
  const holding = await nodes.start({
    name: 'holding',
    environment,
    flags: [join(old), '--cluster.hold-version'],
  });
  const third = await nodes.start({ name: 'third', environment, flags: [join(holding)] });
  for (const node of [old, third]) await node.replicated(3);
});
