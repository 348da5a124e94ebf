/** A node acknowledges remote write and OTLP only if no quorum can exist without it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pushedBody } from '../../../../../src/formats/remote/testing/pushed_bodies.ts';
import { Labels } from '../../../../../src/lib/model/index.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { ModelSeries } from '../../simulator/workload/model.ts';
import { otlpDelta } from '../../simulator/workload/requests.ts';

const never = new AbortController().signal;
const series = Array.from({ length: 16 }, (_, i) => ({ __name__: 'm', job: 'j', instance: `${i}` }));

type Nodes = [VirtualNode, VirtualNode, VirtualNode];

function stage(
  shape: Partial<ClusterShape>,
  script: (cluster: VirtualCluster, nodes: Nodes) => Promise<void>,
) {
  const flags = { 'web.enable-remote-write-receiver': 'true', ...shape.flags };
  const cluster = new VirtualCluster({ seed: 1, nodes: 3, copies: 2, shards: 4, ...shape, flags });
  return cluster.world.runUntil(cluster.start().then(() => script(cluster, cluster.nodes as Nodes)));
}

const nowMs = ({ world }: VirtualCluster): number => Math.floor(world.clock.nowMs());

const write = (cluster: VirtualCluster, node: VirtualNode) =>
  node.receive((remote) => remote.write(pushedBody(1, series, nowMs(cluster)), 1, never, {}));

/** The query is that of a client that does not send `partial_response`. */
function read(cluster: VirtualCluster, node: VirtualNode) {
  const range = { startMs: nowMs(cluster), endMs: nowMs(cluster), stepMs: 1, instant: true };
  const limits = { samplesMax: 1_000, timeoutMs: 10_000, lookbackMs: 300_000 };
  const spec = {
    expr: 'sum(m)',
    ...range,
    limits,
    seriesMax: 0,
    partialResponse: 'unlessUnreachable',
  } as const;
  return node.use(({ queries }) => queries.query(spec, never, {}));
}

async function recover(cluster: VirtualCluster, survivor: VirtualNode, lost: VirtualNode[]): Promise<void> {
  const gone = lost.map(({ id }) => id);
  await survivor.use(({ recovery }) => recovery.run(gone, true));
  await cluster.pause(10_000);
}

const problems = (node: VirtualNode): string => JSON.stringify(node.cluster?.problems.list());

test('a node that is cut off acknowledges no write, also none that was under way, and the others do', () =>
  stage({}, async (cluster, [other, , apart]) => {
    cluster.network.cut(apart.id);
    assert.equal((await write(cluster, apart)).status, 503);
    await cluster.pause(15_000);
    const { status, closesConnection } = await write(cluster, apart);
    assert.deepEqual([status, closesConnection], [503, true]);
    const delta = otlpDelta(new ModelSeries(Labels.fromRecord({ job: 'j', id: 'a' })), nowMs(cluster), 1);
    assert.equal((await apart.receive(delta)).status, 503);
    assert.match(problems(apart), /"writes_refused","severity":"error".*node-1, node-2 may have a quorum/);
    assert.equal((await write(cluster, other)).status, 204);

    cluster.network.mend(apart.id);
    await cluster.whole();
    assert.equal((await write(cluster, apart)).status, 204);
    assert.doesNotMatch(problems(apart), /writes_refused/);
  }));

test('the survivor of a rack failure refuses writes, also after a restart, until the cluster is recovered', () =>
  stage({}, async (cluster, [survivor, ...lost]) => {
    for (const node of lost) node.cutPower();
    survivor.kill();
    await survivor.start();
    await cluster.pause(15_000);
    assert.equal((await write(cluster, survivor)).status, 503);
    await recover(cluster, survivor, lost);
    assert.equal((await write(cluster, survivor)).status, 204);
  }));

test('refused connections, which a firewall also causes, fail writes and reads until the cluster is recovered', () =>
  stage({ copies: 3 }, async (cluster, [survivor, ...lost]) => {
    assert.equal((await write(cluster, survivor)).status, 204);
    for (const node of lost) node.kill();
    await cluster.pause(15_000);
    assert.equal((await write(cluster, survivor)).status, 503);
    assert.match(problems(survivor), /"writes_refused","severity":"error".*node-2, node-3 may have a quorum/);
    await assert.rejects(read(cluster, survivor), /nodes node-2, node-3 may have a quorum/);

    await recover(cluster, survivor, lost);
    assert.equal((await write(cluster, survivor)).status, 204);
    assert.doesNotMatch(problems(survivor), /writes_refused/);
    await read(cluster, survivor);
  }));

const cutFirst = (cluster: VirtualCluster): void => cluster.network.cut('node-1');
const cases: [string, Partial<ClusterShape>, (cluster: VirtualCluster) => void, number][] = [
  [
    'with --cluster.minority-writes=accept',
    { flags: { 'cluster.minority-writes': 'accept' } },
    cutFirst,
    204,
  ],
  ['as one of two nodes', { nodes: 2 }, cutFirst, 204],
  ['apart from its peer and the witness', { nodes: 2, hasWitness: true }, cutFirst, 503],
  ['as the survivor of two nodes', { nodes: 2 }, (cluster) => cluster.node('node-2').kill(), 204],
];
for (const [name, shape, injure, status] of cases) {
  test(`a node without a quorum responds with ${status} ${name}`, () =>
    stage(shape, async (cluster, [node]) => {
      injure(cluster);
      await cluster.pause(15_000);
      assert.equal(node.cluster?.raft.lacksQuorum, true);
      assert.equal((await write(cluster, node)).status, status);
      assert.equal(/writes_refused/.test(problems(node)), status === 503);
    }));
}
