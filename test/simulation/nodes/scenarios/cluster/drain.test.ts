/** A node can be stopped as soon as its status is `drained`, also shortly after a network partition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { isDrained } from '../../simulator/faults/injuries.ts';
import type { VirtualNode } from '../../simulator/node.ts';

type Script = (
  cluster: VirtualCluster,
  nodes: Record<'leader' | 'leaving' | 'other', VirtualNode>,
) => Promise<void>;

/** Runs the script, stops the leaving node once it is drained, and checks that no query warns about it. */
function stopAfter(script: Script, end: 'stop' | 'kill'): Promise<void> {
  const cluster = new VirtualCluster({ seed: 1, nodes: 5, copies: 2, shards: 8, targets: 12 });
  const run = async (): Promise<void> => {
    await cluster.start();
    await cluster.pause(15_000);
    const leader = cluster.nodes.find((node) => node.cluster?.raft.isLeader());
    const [leaving, other] = cluster.nodes.filter((node) => node !== leader);
    assert.ok(leader && leaving && other);
    await script(cluster, { leader, leaving, other });
    await cluster.until('the node is drained', () => isDrained(leader, leaving.id));
    await leaving[end]();
    await cluster.pause(40_000);
    const nowMs = Math.floor(cluster.world.clock.nowMs());
    for (const node of cluster.nodes.filter((one) => one !== leaving)) {
      const { warnings } = await node.answer('up', {
        startMs: nowMs,
        endMs: nowMs,
        stepMs: 1,
        instant: true,
      });
      assert.deepEqual(warnings ?? [], [], node.id);
    }
    assert.deepEqual(cluster.faults, []);
  };
  return cluster.world.runUntil(run());
}

/** Two nodes reach only each other. Each then flags unlisted data until ten seconds after the other's last write. */
async function partition(cluster: VirtualCluster, side: readonly VirtualNode[]): Promise<void> {
  const ids = side.map(({ id }) => id);
  for (const id of ids) cluster.network.cut(id, ids);
  await cluster.pause(20_000);
  for (const id of ids) cluster.network.mend(id);
}

for (const end of ['stop', 'kill'] as const)
  test(`a node that has stored samples without a quorum is drained only when it has declared them (${end})`, () =>
    stopAfter(async (cluster, { leader, leaving, other }) => {
      await partition(cluster, [leaving, other]);
      await leader.cluster?.admin.setMember(leaving.id, 'draining');
    }, end));

test('a drained node stays drained when a peer loses the quorum', () =>
  stopAfter(async (cluster, { leader, leaving, other }) => {
    await leader.cluster?.admin.setMember(leaving.id, 'draining');
    await cluster.until('the node is drained', () => isDrained(leader, leaving.id));
    cluster.network.cut(other.id, [leaving.id]);
    await cluster.until('the peer works alone', () => other.cluster?.shards.isProvisional === true);
    await cluster.pause(1_000);
    assert.equal(leaving.cluster?.unlisted.isThere, false);
    cluster.network.mend(other.id);
  }, 'kill'));
