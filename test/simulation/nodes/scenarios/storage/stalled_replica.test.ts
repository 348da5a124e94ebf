import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeletionScene } from './deletion_scene.ts';

test('a query waits out a short stall of a node that has the only replica of some of its shards', () =>
  DeletionScene.run({ nodes: 5, shards: 16 }, async (scene, ...nodes) => {
    const { cluster } = scene;
    const leader = nodes.find((node) => node.cluster?.raft.isLeader()) ?? assert.fail();
    await scene.write(leader, scene.nowMs);
    await cluster.pause(1_000);
    const { inSync } =
      cluster.table.shards.find((entry) => !entry.inSync.includes(leader.id)) ?? assert.fail();
    const [stalled = assert.fail(), dead = assert.fail()] = inSync.map((id) => cluster.node(id));
    dead.kill();
    await cluster.pause(10_000);
    stalled.pause();
    cluster.world.clock.after(1_800, () => stalled.resume());
    assert.equal(await scene.queried(leader), 1);
  }));

/** All nodes freeze for 2 s during a write, for which one follower needs `followerMs` more. Resolves with the removals. */
async function removalsAfterFreeze(followerMs: number): Promise<string[]> {
  const freezeMs = 2_000;
  let removals: string[] = [];
  // Otherwise the leader may refuse the removal, depending on which node has reported the freeze first.
  const flags = { 'cluster.demotion': 'false' };
  await DeletionScene.run({ flags }, async (scene, ...nodes) => {
    const { cluster } = scene;
    await scene.write(cluster.node('node-1'), scene.nowMs);
    await cluster.pause(12_000);
    const { owner, inSync } = cluster.table.shards[0] ?? assert.fail();
    const follower = cluster.node(inSync.find((id) => id !== owner) ?? assert.fail());
    for (const thread of follower.threads) thread.stall(freezeMs + followerMs);
    const written = scene.write(cluster.node(owner), scene.nowMs);
    await cluster.pause(100);
    for (const node of nodes) node.pause();
    await cluster.pause(freezeMs);
    for (const node of nodes) node.resume();
    await written;
    await cluster.pause(3_000);
    removals = cluster.trace.filter((line) => line.includes('Removed a lagging replica'));
    await scene.assertSamples(2);
  });
  return removals;
}

test('the time in which an owner did not run does not count against its follower', async () => {
  assert.deepEqual(await removalsAfterFreeze(500), []);
});

test('a follower that stays silent after its owner has resumed is removed', async () => {
  assert.notDeepEqual(await removalsAfterFreeze(3_500), []);
});
