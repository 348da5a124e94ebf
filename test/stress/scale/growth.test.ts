/** The steps of docs/operate/grow.md, with real nodes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import {
  bitsOf,
  connect,
  differing,
  hourMs,
  readAll,
  someSeries,
  writeAll,
} from '../../e2e/transfer/samples.ts';
import { currentProgram, portsPerNode, type TestNode } from '../../harness/node.ts';
import { joinFlags, TestNodes } from '../../harness/nodes.ts';
import { Writer } from '../../integration/writer.ts';

const split = ({ url }: TestNode, ...words: string[]) =>
  promisify(execFile)(process.execPath, [currentProgram, 'cluster', 'split', `--url=${url}`, ...words]);

const identityOf = ({ data }: TestNode) =>
  JSON.parse(readFileSync(join(data, 'node.json'), 'utf8')) as {
    formatVersion: number;
    shards: number;
    stores: number;
    storeOf?: number[];
  };

const storesInUse = ({ data }: TestNode): number =>
  new Set(
    readdirSync(data, { recursive: true }).flatMap(
      (name) => /^(store-\d+)\/.*\.block$/.exec(`${name}`)?.[1] ?? [],
    ),
  ).size;

async function restart(nodes: TestNodes, node: TestNode, ...flags: string[]): Promise<TestNode> {
  await node.stop();
  return nodes.add({ name: node.id, flags: ['--web.enable-admin-api', ...flags] }, node.ports).restart();
}

test('a node splits, uses more workers after a restart, and is joined by one with other flags', async (context) => {
  const nodes = new TestNodes(context);
  let node = await nodes.start({ name: 'node-1', flags: ['--cluster.shards=2', '--web.enable-admin-api'] });
  await node.ready();
  const shape = {
    targets: 60,
    metrics: 2,
    fromMs: Date.now() - 9 * hourMs,
    toMs: Date.now() - 8 * hourMs,
    stepMs: 60_000,
  };
  await writeAll(await connect(context, [node]), someSeries(shape));
  const writer = new Writer();
  await writer.writeEveryShard(node.url, 2);
  const assertComplete = async (at: TestNode): Promise<void> => {
    await writer.assertComplete(at.url);
    const read = await bitsOf(readAll(await connect(context, [at])));
    assert.deepEqual(differing(read, await bitsOf(someSeries(shape))), []);
  };

  node = await restart(nodes, node, '--workers=3');
  const plan = await split(node);
  assert.match(
    plan.stdout,
    /Would split 2 shards into 4.*restart one at a time: node-1\nNothing was changed/s,
  );
  await assert.rejects(split(node, '--yes', '--to=8'), /--to must be 4/);
  assert.equal((await node.post('/api/v1/cluster/split')).status, 400);
  assert.equal((await node.post('/api/v1/cluster/split?shards=8')).status, 400);
  const done = await split(node, '--yes');
  assert.match(done.stdout, /The cluster has 4 shards/);
  assert.match((await split(node, '--yes', '--to=4')).stdout, /The cluster has 4 shards/);
  await node.waitFor('a restart is recommended', () => node.hasProblem('workers_unbalanced'));
  await writer.writeEveryShard(node.url, 4);

  node = await restart(nodes, node, '--workers=3');
  assert.equal(storesInUse(node), 3, node.logTail());
  await assertComplete(node);
  assert.equal(await node.hasProblem('workers_unbalanced'), false);

  await split(node, '--yes');
  await writer.writeEveryShard(node.url, 8);
  await node.kill();
  await node.restart();
  await assertComplete(node);

  const flags = ['--workers=3', '--web.enable-admin-api', `--cluster.join=${node.clusterAddress}`];
  const joiner = await nodes.start({ name: 'node-2', flags });
  await joiner.ready();
  await joiner.replicated(2);
  assert.deepEqual([identityOf(joiner).shards, storesInUse(joiner)], [2, 3]);
  await writer.writeEveryShard(joiner.url, 8);
  await joiner.stop();
  await assert.rejects(split(node, '--yes'), /cannot split now: .*node-2/);
  await assertComplete(await joiner.restart());
});

for (const shards of [2, 8])
  test(`a directory of 4 shards that joins a cluster of ${shards} is reported, and stays usable`, async (context) => {
    const nodes = new TestNodes(context);
    const other = await nodes.start({ name: 'other', flags: [`--cluster.shards=${shards}`] });
    let node = await nodes.start({ name: 'copy', flags: ['--cluster.shards=4'] });
    await Promise.all([other.ready(), node.ready()]);
    const writer = new Writer();
    await writer.writeEveryShard(node.url, 4);
    const startAsCopy = async (...flags: string[]): Promise<void> => {
      await node.stop();
      rmSync(join(node.data, 'control'), { recursive: true });
      node = nodes.add({ name: node.id, flags }, node.ports);
      node.start();
    };
    await startAsCopy(`--cluster.join=${other.clusterAddress}`);
    await other.waitFor('the problem', () => other.hasProblem('shard_count_mismatch'));
    await other.kill();
    await startAsCopy();
    await writer.assertComplete(node.url);
  });

test('a cluster that bootstraps from a directory of 128 shards and two empty nodes has 128 shards', async (context) => {
  const nodes = new TestNodes(context);
  const old = await nodes.start({ name: 'node-3', flags: ['--cluster.shards=128'] });
  await old.ready();
  const writer = new Writer();
  await writer.writeEveryShard(old.url, 128);
  await old.stop();
  rmSync(join(old.data, 'control'), { recursive: true });
  const ports = [await freePorts(portsPerNode), await freePorts(portsPerNode), old.ports];
  const addresses = ports.map(([, , port]) => `127.0.0.1:${port}`);
  const founders = ports.map((own, i) =>
    nodes.add({ name: `node-${i + 1}`, flags: joinFlags(addresses, i) }, own),
  );
  for (const node of founders) node.start();
  for (const node of founders) {
    await node.ready();
    assert.deepEqual([(await node.view()).shards.length, identityOf(node).shards], [128, 128]);
  }
  for (const node of founders) await writer.assertComplete(node.url);
  await founders[0]?.replicated(3);
  for (const node of founders) await writer.assertComplete(node.url);
});

test('a restart and a joining node keep the number of shards, whatever their flags', async (context) => {
  const nodes = new TestNodes(context);
  let node = await nodes.start({ name: 'node-1', flags: ['--cluster.shards=4'] });
  await node.ready();
  node = await restart(nodes, node, '--workers=3', '--cluster.shards=8');
  assert.match(node.logLines().join(), /Ignoring --cluster.shards/);
  const joiner = await nodes.start({ name: 'node-2', flags: [`--cluster.join=${node.clusterAddress}`] });
  await joiner.ready();
  assert.deepEqual([identityOf(joiner).shards, identityOf(joiner).formatVersion], [4, 1]);
  assert.equal(identityOf(node).shards, 4);
});
