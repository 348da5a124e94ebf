/** A deletion that reaches a node late may remove samples that were written after it, but never without a warning. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gapId } from '../../../src/lib/model/index.ts';
import { DeletionScene } from './deletion_scene.ts';
import type { VirtualNode } from './node.ts';

const minuteMs = 60_000;

/** The only gap is about `m`, and has that time. Every result of `m` warns until the gap is accepted. */
async function assertGapAt(scene: DeletionScene, timeMs: number): Promise<void> {
  const { cluster } = scene;
  await cluster.whole();
  const node = cluster.node('node-1');
  const [gap, ...more] = node.services?.gaps.list ?? [];
  assert.ok(gap !== undefined, 'there is no gap');
  assert.deepEqual([gap.cause, gap.series, more], ['deleted_late', [{ __name__: 'm' }], []]);
  assert.ok(
    gap.fromMs <= timeMs && gap.fromMs > timeMs - minuteMs && gap.toMs >= timeMs,
    JSON.stringify(gap),
  );
  for (const one of cluster.nodes)
    assert.deepEqual([await scene.queried(one), await scene.queried(one, 'other')], [undefined, 0]);
  const codes = cluster.nodes.flatMap((one) => one.cluster?.problems.list() ?? []).map(({ code }) => code);
  assert.equal(codes.filter((code) => code === 'deletion_applied_late').length, 1);
  await node.use(({ gaps }) => gaps.change((all) => all.filter((one) => gapId(one) !== gapId(gap))));
  await cluster.pause(1_000);
  await scene.assertSamples(0);
}

const interruptions = {
  'runs on': () => undefined,
  'restarts a worker': (node: VirtualNode) => node.crashWorker(0),
  restarts: (node: VirtualNode) => {
    node.kill();
    return node.start();
  },
};

for (const [what, interrupt] of Object.entries(interruptions))
  test(`a write after a deletion leaves a gap if its node is cut off and ${what}`, () =>
    DeletionScene.run({}, async (scene, a, _, c) => {
      const { cluster } = scene;
      await scene.restore(a);
      cluster.network.cut(c.id);
      await cluster.pause(20_000);
      await scene.delete(a, '{__name__=~"m|other"}');
      await cluster.pause(5_000);
      const timeMs = scene.nowMs - 5 * minuteMs;
      await scene.send(c, timeMs);
      await interrupt(c);
      await cluster.pause(10_000);
      cluster.network.mend(c.id);
      await assertGapAt(scene, timeMs);
    }));

test('no result lacks a write without a warning when an older copy of the disk has forgotten a deletion', () =>
  DeletionScene.run({ nodes: 2 }, async (scene, a, b) => {
    const { cluster } = scene;
    const copy = b.disk.copy();
    await cluster.pause(20_000);
    await scene.delete(a);
    cluster.network.cut(b.id);
    b.loseDisk(copy);
    await b.start();
    await cluster.pause(20_000);
    const timeMs = scene.nowMs - 5 * minuteMs;
    await scene.send(b, timeMs);
    cluster.network.mend(b.id);
    const results = [];
    for (let i = 0; i < 200; i++) {
      for (const node of [a, b]) results.push(scene.queried(node).catch(() => undefined));
      await cluster.pause(50);
    }
    assert.ok(!(await Promise.all(results)).includes(0));
    await assertGapAt(scene, timeMs);
  }));

test('a node that has stopped before a deletion reports no gap for its writes without a quorum', () =>
  DeletionScene.run({}, async (scene, a, _, c) => {
    const { cluster } = scene;
    cluster.network.cut(c.id);
    await cluster.pause(20_000);
    for (const ageMs of [5 * minuteMs, 0]) await scene.send(c, scene.nowMs - ageMs);
    c.kill();
    await cluster.pause(20_000);
    await scene.delete(a);
    await c.start();
    await cluster.pause(20_000);
    cluster.network.mend(c.id);
    await scene.assertSamples(0);
    assert.deepEqual([...cluster.gaps.values()], []);
  }));

test('a deletion that a recovery had lost leaves a gap when a member brings it back', () =>
  DeletionScene.run({ copies: 3 }, async (scene, a, b, c) => {
    const { cluster } = scene;
    a.kill();
    await cluster.pause(20_000);
    await scene.delete(b);
    for (const node of [b, c]) node.kill();
    await a.start();
    await cluster.pause(20_000);
    await a.services?.recovery.run([b.id, c.id], true);
    await cluster.pause(20_000);
    const timeMs = scene.nowMs - 5 * minuteMs;
    await scene.send(a, timeMs);
    await Promise.all([b.start(), c.start()]);
    await cluster.whole();
    await cluster.pause(20_000);
    const gaps = a.services?.gaps.list.map(({ cause, fromMs, toMs }) => [cause, fromMs, toMs > timeMs]);
    assert.deepEqual(gaps, [['deleted_late', 0, true]]);
    assert.equal(await scene.queried(b), undefined);
  }));

test('a follower reports the gap if the owner of the write loses its disk', () =>
  DeletionScene.run({ nodes: 5, copies: 5, shards: 1 }, async (scene, ...nodes) => {
    const { cluster } = scene;
    const owner = cluster.node(cluster.table.shards[0]?.owner ?? '');
    const [follower, other] = nodes.filter((one) => one !== owner) as [VirtualNode, VirtualNode];
    cluster.network.cut(owner.id, [follower.id]);
    cluster.network.cut(follower.id, [owner.id]);
    await cluster.pause(20_000);
    await scene.delete(other);
    const timeMs = scene.nowMs - 5 * minuteMs;
    await scene.send(owner, timeMs);
    owner.loseDisk();
    for (const { id } of [owner, follower]) cluster.network.mend(id);
    await owner.start();
    await assertGapAt(scene, timeMs);
  }));

test('members that a recovery gave up leave a gap if they accepted writes with their own quorum', () =>
  DeletionScene.run({ copies: 3 }, async (scene, a, b, c) => {
    const { cluster } = scene;
    cluster.network.cut(a.id);
    await cluster.pause(30_000);
    await a.services?.recovery.run([b.id, c.id], true);
    await scene.delete(a);
    await scene.send(b, scene.nowMs - 5 * minuteMs);
    cluster.network.mend(a.id);
    await cluster.whole();
    await cluster.pause(20_000);
    assert.deepEqual(
      a.services?.gaps.list.map(({ cause }) => cause),
      ['deleted_late'],
    );
  }));
