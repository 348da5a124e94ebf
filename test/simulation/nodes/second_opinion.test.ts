/** One node's routes to the outside fail. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { BucketScene } from './bucket_scene.ts';
import type { ClusterShape, VirtualCluster } from './cluster.ts';
import { EgressScene, signedBy } from './egress_scene.ts';
import type { VirtualNode } from './node.ts';
import { forSeeds } from './seeds.ts';
import { sicknesses } from './sicknesses.ts';

function scenario(
  name: string,
  shape: Partial<ClusterShape>,
  run: (scene: EgressScene, cluster: VirtualCluster) => Promise<void>,
) {
  test(name, (context) =>
    forSeeds(
      Number(process.env['TORCHRING_SEEDS'] ?? 1),
      (seed) => new EgressScene(context, seed, shape),
      async (scene) => {
        await run(scene, scene.cluster);
        assert.deepEqual(scene.cluster.faults, []);
      },
    ),
  );
}

const url = 'http://127.0.0.1:1/';
const numberOf = (name: string) => Number(name.replace(/\D/g, ''));
const scraperOf = ({ targets }: VirtualCluster, host: string) =>
  targets.served.findLast(({ instance }) => instance === host)?.by.id ?? '';
const jobOf = (job_name: string, count: number) => ({
  job_name,
  scrape_interval: '15s',
  static_configs: [{ targets: Array.from({ length: count }, (_, i) => `${job_name}-${i}:80`) }],
});

for (const [fault, groupInterval] of [
  ['dropped', '5m'],
  ['dropped', '2s'],
  ['refused', '5m'],
] as const)
  scenario(
    `pages: a peer sends each once when the leader's are ${fault}, at an interval of ${groupInterval}`,
    {},
    async (scene) => {
      await scene.addPager(groupInterval);
      scene.block(scene.leader.id, fault);
      const pages = await scene.page('123456789', 16_000);
      assert.deepEqual([pages.length, new Set(pages.map(({ key }) => key)).size], [9, 9]);
      assert.equal((await scene.page('a', 2_000)).length, 1, 'the leader remembers who got through');
      assert.match(await scene.status(), new RegExp(`${scene.leader.id} failed to reach the receiver pager`));
      assert.deepEqual(await scene.page('', 20_000), []);
    },
  );

scenario(
  'pages: the leader passes over a peer that has no receivers, is refused, or dies',
  { nodes: 5 },
  async (scene, cluster) => {
    const [bare, refused, dying, last] = cluster.nodes.filter((node) => node !== scene.leader);
    await scene.addPager(
      '5m',
      cluster.nodes.filter((node) => node !== bare),
    );
    scene.statusFor = (id) => (id === refused?.id ? 403 : 200);
    scene.block(scene.leader.id, 'refused');
    const first = await scene.page('1', 5_000);
    assert.deepEqual(
      first.map(({ by }) => by),
      [refused?.id, dying?.id],
    );
    assert.equal(first[0]?.key, first[1]?.key);
    dying?.cutPower();
    assert.deepEqual(
      (await scene.page('2', 16_000)).map(({ by }) => by),
      [refused?.id, last?.id],
    );
  },
);

scenario(
  'pages: a receiver that is slow, down or refusing for everybody gets no duplicate',
  {},
  async (scene, { world }) => {
    const senders = async (ids: string, ms: number) => (await scene.page(ids, ms)).map(({ by }) => by);
    await scene.addPager();
    scene.responseMs = 40_000;
    assert.deepEqual(await senders('1', 45_000), [scene.leader.id]);
    scene.responseMs = 10;
    scene.statusFor = () => 400;
    assert.deepEqual(await senders('2', 5_000), [scene.leader.id]);
    scene.statusFor = () => 429;
    assert.deepEqual([...new Set(await senders('3', 5_000))], [scene.leader.id]);
    scene.statusFor = () => 200;
    world.egress.faultOf = () => 'refused';
    world.egress.attempts = 0;
    await senders('', 15_000);
    assert.ok(world.egress.attempts <= 6, 'the backoff holds across nodes');
    scene.heal();
    assert.equal((await senders('', 40_000)).length, 1);
    assert.doesNotMatch(await scene.status(), /destination_unreachable/);
  },
);

for (const [fault, targets] of [
  ['dropped', 18],
  ['dropped', 1],
  ['refused', 18],
] as const)
  scenario(
    `scrapes: ${targets} targets are scraped within 30 s when one node's are ${fault}`,
    { targets },
    async (scene, cluster) => {
      const id = targets === 1 ? scraperOf(cluster, 'target-0') : scene.leader.id;
      scene.block(id, fault);
      assert.equal((await scene.scrapedWithin(30_000)).size, targets);
      const status = await scene.status();
      assert.match(status, new RegExp(`node_egress_failing: ${id} cannot reach .* ${id} is demoted`));
      assert.match(
        status,
        new RegExp(`${id} cannot reach the target http://target-\\d+.*responds to node-\\d, node-\\d`),
      );
      const { version } = cluster.table;
      await cluster.pause(70_000);
      assert.equal(cluster.table.version, version, 'it does not return while the fault lasts');
      assert.ok(cluster.node(id).isReady);
      assert.equal(
        (await cluster.node(id).query('up == 1', Math.floor(cluster.world.clock.nowMs())))?.length,
        targets,
      );
      scene.heal();
      await cluster.pause(45_000);
      assert.deepEqual(scene.demoted, []);
      assert.doesNotMatch(await scene.status(), /cannot reach/);
    },
  );

scenario(
  'scrapes: a node stays demoted when all targets are replaced',
  { targets: 18 },
  async (scene, cluster) => {
    scene.block('node-2', 'refused');
    await cluster.pause(30_000);
    const { version } = cluster.table;
    await cluster.reload({ sections: { scrape_configs: [jobOf('other', 18)] } });
    await cluster.pause(60_000);
    assert.deepEqual([scene.demoted, cluster.table.version], [['node-2'], version]);
  },
);

scenario(
  'scrapes: a dead target has up 0 at once, and neither it nor flaky ones get a node blamed',
  { targets: 12 },
  async (scene, cluster) => {
    const { egress, clock, random } = cluster.world;
    let hasFailed = false;
    egress.faultOf = (_, host) => {
      hasFailed ||= host === 'target-0';
      return host === 'target-0' || random.below(2) === 0 ? 'refused' : undefined;
    };
    await cluster.until('a scrape fails', () => hasFailed);
    await cluster.pause(100);
    assert.equal(
      (await scene.leader.query('up{instance="target-0:80"} == 0', Math.floor(clock.nowMs())))?.length,
      1,
    );
    await cluster.pause(150_000);
    assert.ok(!scene.wasAnyBlamed);
  },
);

scenario(
  'scrapes: 3,000 dead targets cost 1% more connections, and hide no fault of a node',
  {},
  async (scene, cluster) => {
    const { egress } = cluster.world;
    let blocked = '';
    egress.faultOf = (id, host) => (id === blocked || host.startsWith('dead') ? 'refused' : undefined);
    await cluster.reload({ sections: { scrape_configs: [jobOf('dead', 3_000), jobOf('live', 18)] } });
    await cluster.pause(2_000);
    egress.attempts = 0;
    await cluster.pause(15_000);
    assert.ok(egress.attempts > 3_018 && egress.attempts < 3_018 * 1.01, `${egress.attempts} connections`);
    assert.ok(!scene.wasAnyBlamed);
    blocked = scraperOf(cluster, 'live-0');
    assert.equal((await scene.scrapedWithin(30_000)).size, 18);
  },
);

const divisions: Record<string, (node: number, target: number) => boolean> = {
  'each node alone reaches a third': (node, target) => node % 3 === target % 3,
  'each node misses a third': (node, target) => node % 3 !== target % 3,
  'one node reaches the half that the others miss': (node, target) => (node === 1) === (target % 2 === 0),
};
for (const [name, reaches] of Object.entries(divisions))
  scenario(`scrapes: nothing flaps where ${name}`, { targets: 36 }, async (scene, cluster) => {
    cluster.world.egress.faultOf = (id, host) =>
      reaches(numberOf(id), numberOf(host)) ? undefined : 'dropped';
    await cluster.pause(60_000);
    const { version } = cluster.table;
    const next = cluster.nodes.find((node) => node !== scene.leader) as VirtualNode;
    await scene.leader.cluster?.admin.transferLeadership(next.id);
    await cluster.pause(120_000);
    assert.deepEqual([scene.demoted, cluster.table.version], [[], version]);
    const status = await scene.status();
    for (const { id } of cluster.nodes) {
      const [, target, peers] =
        new RegExp(`${id} cannot reach the target http://target-(\\d+).*?responds to (.*?):`).exec(status) ??
        [];
      const expected = [1, 2, 3].filter((node) => reaches(node, Number(target)));
      assert.deepEqual(peers?.split(',').map(numberOf), expected, status);
    }
  });

for (const worse of ['misses all', 'has a slow disk'])
  scenario(
    `scrapes: a node that misses one target makes room for one that ${worse}`,
    { targets: 18 },
    async (scene, cluster) => {
      const first = scraperOf(cluster, 'target-0');
      const second = cluster.nodes.find(({ id }) => id !== first) as VirtualNode;
      let blocked = '';
      cluster.world.egress.faultOf = (id, host) =>
        id === blocked || (id === first && host === 'target-0') ? 'refused' : undefined;
      await cluster.pause(30_000);
      assert.deepEqual(scene.demoted, [first]);
      if (worse === 'misses all') blocked = second.id;
      else sicknesses.walDisk.infect(cluster, second, 700, second);
      await cluster.pause(50_000);
      const { version } = cluster.table;
      await cluster.pause(60_000);
      assert.deepEqual([scene.demoted, cluster.table.version], [[second.id], version]);
      assert.equal(second.isReady, worse === 'misses all');
    },
  );

const otherWork: Record<string, (node: VirtualNode) => object> = {
  'a provider': () => ({ scrape_configs: [{ job_name: 'found', http_sd_configs: [{ url }] }] }),
  'the remote write receiver': (node) => ({ remote_write: [{ url, name: 'far', ...signedBy(node) }] }),
  'the Alertmanager': (node) => ({
    alerting: { alertmanagers: [{ static_configs: [{ targets: ['127.0.0.1:1'] }], ...signedBy(node) }] },
  }),
};
const rules = JSON.stringify({
  groups: [{ name: 'g', interval: '5s', rules: [{ alert: 'A', expr: 'vector(1)' }] }],
});
for (const [title, sectionsOf] of Object.entries(otherWork))
  scenario(`other work: it moves from a node that cannot reach ${title}`, {}, async (scene, cluster) => {
    const realWork = () => scene.received.filter(({ bytes }) => bytes === 0 || bytes > '[]'.length);
    for (const node of cluster.nodes) await node.reload({ rules, sections: sectionsOf(node) });
    await cluster.until('the work has begun', () => realWork().length > 0);
    const id = realWork()[0]?.by ?? '';
    scene.block(id, 'dropped');
    await cluster.until('the node is demoted', () => scene.demoted.includes(id));
    scene.received.length = 0;
    await cluster.pause(45_000);
    assert.ok(realWork().length > 0);
    assert.match(await scene.status(), new RegExp(`${id} cannot reach ${title}`));
    scene.heal();
    await cluster.until('the node is back', () => scene.demoted.length === 0);
  });

test('other work: blocks reach the bucket although one node does not', () =>
  BucketScene.run({ nodes: 3, shards: 6 }, async (scene) => {
    const { cluster } = scene;
    await scene.import([3]);
    await scene.untilMoved();
    cluster.world.egress.faultOf = (id) => (id === 'node-3' ? 'refused' : undefined);
    await scene.import([2]);
    await scene.untilMoved(cluster.nodes.slice(0, 2));
    assert.deepEqual(scene.node.cluster?.health.demoted, ['node-3']);
    cluster.world.egress.faultOf = () => undefined;
    await cluster.whole();
    await scene.untilMoved();
  }));

scenario(
  'a node that misses its targets owns nothing, but stays in sync',
  { targets: 12 },
  async (scene, cluster) => {
    await cluster.pause(6_000);
    const id = scraperOf(cluster, 'target-0');
    scene.block(id, 'refused');
    await cluster.until('it owns nothing', () => cluster.table.shards.every(({ owner }) => owner !== id));
    await cluster.pause(10_000);
    assert.ok(cluster.table.shards.every(({ inSync }) => inSync.length === 2));
    assert.ok(cluster.table.shards.some(({ inSync }) => inSync.includes(id)));
  },
);
