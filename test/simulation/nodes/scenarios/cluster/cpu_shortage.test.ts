/** Short of CPU is not sick. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { repeat } from '../../../../../src/lib/base/index.ts';
import { sicknesses, starve } from '../../simulator/faults/sicknesses.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { EgressScene } from '../alerts/egress_scene.ts';
import { forSeeds } from '../seeds.ts';
import { type Scene, scenario } from './demotion_scene.ts';

const usualWaitsMs = [50, 100, 150];
const leaderOf = ({ cluster }: Scene, node: VirtualNode) => cluster.node(node.cluster?.raft.leader() ?? '');

scenario(
  'twelve nodes that are short of CPU keep their leader, owners and replicas, take writes and say so once',
  async (scene, a) => {
    const { cluster } = scene;
    const leader = leaderOf(scene, a);
    const [entry, unlucky] = cluster.nodes.filter((node) => node !== leader) as [VirtualNode, VirtualNode];
    const traced = cluster.trace.length;
    const waitsMs = new Map(cluster.nodes.map((node) => [node, [...usualWaitsMs]]));
    const heals = Array.from(waitsMs, ([node, own]) => starve(cluster, node, own));
    await cluster.pause(4_000);
    // Both would be replaced if the others had CPU to spare.
    waitsMs.get(leader)?.push(500, 3_500);
    waitsMs.get(unlucky)?.push(500, 7_000);
    let accepted = 0;
    const writes = repeat(cluster.world.clock, 500, () =>
      scene.write(entry).then(
        () => accepted++,
        () => undefined,
      ),
    );
    await cluster.pause(45_000);
    writes.cancel();
    const { verdict } = await entry.use(({ status }) => status.view());
    const disruption = /slow|leader|is down|Removed a lagging|table \d+/;
    assert.deepEqual(
      cluster.trace.slice(traced).filter((line) => disruption.test(line)),
      [],
    );
    assert.ok(accepted >= 3, `${accepted} writes`);
    const problems = verdict.problems.filter(({ scope }) => scope === 'cluster');
    assert.deepEqual(
      problems.map(({ code }) => code),
      ['cpu_short'],
    );
    assert.match(String(problems[0]?.reason), /12 nodes wait for a CPU/);
    for (const heal of heals) heal();
    await cluster.pause(20_000);
    assert.doesNotMatch(await scene.status(entry), /CPU/);
    assert.deepEqual(scene.demoted, []);
  },
  { nodes: 12, shards: 12, targets: 0 },
);

for (const [when, ownedMin] of [
  ['always', 0],
  // A third of 32, so that each change of owners changes which nodes lack CPU.
  ['while they own over ten shards', 11],
] as const)
  scenario(
    `nodes that lack CPU ${when} share the shards evenly through a restart, and then keep them`,
    async (scene, a) => {
      const { cluster } = scene;
      const leader = leaderOf(scene, a);
      const restarted = cluster.nodes.find((node) => node !== leader) as VirtualNode;
      const owned = (): number[] =>
        cluster.nodes.map(({ id }) => cluster.table.shards.filter(({ owner }) => owner === id).length);
      const heals = new Map<VirtualNode, () => void>();
      const load = repeat(cluster.world.clock, 1_000, () => {
        for (const [i, node] of cluster.nodes.entries()) {
          const lacksCpu = node.services !== undefined && (owned()[i] as number) >= ownedMin;
          if (lacksCpu === heals.has(node)) continue;
          heals.get(node)?.();
          if (!heals.delete(node)) heals.set(node, starve(cluster, node, [60, 80]));
        }
      });
      // Owners change from 1.1 times the mean on.
      const assertEven = (nodes: number): void =>
        assert.ok(Math.max(...owned()) <= (1.1 * 32) / nodes, owned().join('/'));
      await cluster.pause(15_000);
      restarted.kill();
      await cluster.pause(20_000);
      assertEven(2);
      await scene.write(leader);
      await restarted.start();
      await cluster.whole();
      await cluster.pause(20_000);
      assertEven(3);
      const { version } = cluster.table;
      await cluster.pause(60_000);
      assert.equal(cluster.table.version, version);
      load.cancel();
    },
    { nodes: 3, shards: 32, targets: 0 },
  );

scenario('a node that alone is short of CPU is demoted', async (scene, a, b) => {
  starve(scene.cluster, a, [750]);
  await scene.cluster.pause(30_000);
  assert.deepEqual(scene.demoted, [a.id]);
  assert.doesNotMatch(await scene.status(b), /CPU/);
});

scenario(
  'a starved node that keeps its work says that it has stretched its timeouts, once that lasts',
  async (scene, a) => {
    const heal = starve(scene.cluster, a, [60, 80]);
    const isShown = async (): Promise<boolean> =>
      (await a.use(({ status }) => status.view())).verdict.problems.some(
        ({ code }) => code === 'node_cpu_short',
      );
    await scene.cluster.pause(280_000);
    assert.equal(await isShown(), false);
    await scene.cluster.pause(40_000);
    assert.equal(await isShown(), true);
    heal();
    await scene.cluster.pause(15_000);
    assert.equal(await isShown(), false);
  },
  { targets: 0 },
);

scenario(
  'a worker that pauses for a second is not reported as unavailable, but one that pauses for three is',
  async ({ cluster }, a) => {
    const isShownAfterPause = async (ms: number): Promise<boolean> => {
      a.threads[0]?.stall(ms);
      const { verdict } = await a.use(({ status }) => status.view());
      await cluster.pause(ms);
      return verdict.problems.some(({ code }) => code === 'worker_unavailable');
    };
    assert.equal(await isShownAfterPause(1_200), false);
    assert.equal(await isShownAfterPause(3_000), true);
  },
  { targets: 0 },
);

for (const [fault, withinMs] of [
  ['crash', 10_000],
  ['power cut', 35_000],
  ['hung disk', 40_000],
  ['MTU fault', 50_000],
] as const)
  scenario(`a cluster that is short of CPU still replaces a leader with a ${fault}`, async (scene, a, b) => {
    const { cluster } = scene;
    for (const node of cluster.nodes) starve(cluster, node, usualWaitsMs);
    await cluster.pause(10_000);
    const leader = leaderOf(scene, a);
    if (fault === 'crash') leader.kill();
    else if (fault === 'power cut') leader.cutPower();
    else if (fault === 'hung disk') sicknesses.walDisk.infect(cluster, leader, Infinity, leader);
    else sicknesses.packetSize.infect(cluster, leader, 1_400, leader);
    await cluster.pause(withinMs);
    assert.equal(scene.owns(leader), false);
    await scene.write(leader === a ? b : a);
  });

for (const role of ['leader', 'follower'])
  test(`a shortage of CPU does not delay the page of a ${role} whose two peers are killed`, (context) =>
    forSeeds(
      Number(process.env['TORCHRING_SEEDS'] ?? 1),
      (seed) => new EgressScene(context, seed, {}),
      async (scene) => {
        const { cluster, leader } = scene;
        for (const node of cluster.nodes) starve(cluster, node, usualWaitsMs);
        await scene.addPager();
        const last = cluster.nodes.find((node) => (node === leader) === (role === 'leader')) as VirtualNode;
        for (const node of cluster.nodes) if (node !== last) node.kill();
        let waitedMs = 0;
        for (; scene.received.length === 0 && waitedMs < 30_000; waitedMs += 500) {
          last.services?.alerts.post([{ labels: { alertname: 'Alone' } }]).catch(() => undefined);
          await cluster.pause(500);
        }
        // It takes 11.5 s with CPU to spare, and here every step waits for its turn.
        assert.ok(waitedMs <= 15_000, `paged after ${waitedMs} ms`);
      },
    ));

scenario('a slow disk is not excused by the CPU that other nodes lack', async (scene, a) => {
  const { cluster } = scene;
  for (const node of cluster.nodes) if (node !== a) starve(cluster, node, usualWaitsMs);
  await cluster.pause(5_000);
  sicknesses.walDisk.infect(cluster, a, 1_900, a);
  await cluster.pause(30_000);
  assert.deepEqual(scene.demoted, [a.id]);
});
