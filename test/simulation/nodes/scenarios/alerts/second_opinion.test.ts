/** One node's routes to the outside fail. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { NoRoomError, ScrapeError } from '../../../../../src/collect/scrape/index.ts';
import type { ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import { sicknesses } from '../../simulator/faults/sicknesses.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { forSeeds } from '../seeds.ts';
import { BucketScene } from '../storage/bucket_scene.ts';
import { EgressScene, signedBy } from './egress_scene.ts';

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
  'pages: a receiver that is slow, down or refusing for everybody gets no more than from three Alertmanagers',
  { nodes: 5 },
  async (scene, { world }) => {
    const senders = async (ids: string, ms: number) => (await scene.page(ids, ms)).map(({ by }) => by);
    await scene.addPager();
    for (const [id, ms, requests] of [
      ['a', 14_000, 1],
      ['b', 20_000, 2],
      ['c', 70_000, 3],
    ] as const) {
      scene.responseMsFor = () => ms;
      assert.equal((await senders(id, ms + 5_000)).length, requests);
      assert.equal(await scene.status(), '');
    }
    scene.responseMsFor = () => 10;
    scene.statusFor = () => 400;
    assert.deepEqual(await senders('2', 5_000), [scene.leader.id]);
    scene.statusFor = () => 429;
    assert.ok((await senders('3', 5_000)).length <= 6);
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

for (const groupInterval of ['5m', '2s'])
  scenario(
    `pages: a peer sends when the leader's proxy hangs, at an interval of ${groupInterval}`,
    {},
    async (scene) => {
      await scene.addPager(groupInterval);
      const { id } = scene.leader;
      scene.responseMsFor = (by) => (by === id ? 1e7 : 10);
      const pages = await scene.page('1', 16_500);
      assert.deepEqual(
        pages.map(({ by, key }) => [by === id, key]),
        [
          [true, pages[0]?.key],
          [false, pages[0]?.key],
        ],
      );
      assert.match(
        await scene.status(),
        new RegExp(`^destination_unreachable: ${id} failed to reach the receiver[^\\n]*$`),
      );
      assert.deepEqual(
        (await scene.page('2', 20_000)).map(({ by }) => by),
        [pages[1]?.by],
      );
    },
  );

scenario("pages: the retry is another node's, and Retry-After binds all", {}, async (scene) => {
  await scene.addPager();
  const areOwn = async (ids: string, ms: number) =>
    (await scene.page(ids, ms)).map(({ by }) => by === scene.leader.id);
  for (const [i, status] of [503, 407, 403].entries()) {
    await scene.configurePager(`/${status}`);
    scene.statusFor = (by) => (by === scene.leader.id ? status : 200);
    assert.deepEqual(await areOwn(`${i}`, 2_500), [true, false]);
  }
  await scene.configurePager('/wait');
  scene.statusFor = (by) => (by === scene.leader.id ? 503 : 200);
  scene.responseHeaders = { 'retry-after': '10' };
  assert.deepEqual(await areOwn('a', 2_000), [true]);
  assert.deepEqual(await areOwn('b', 8_000), []);
  assert.deepEqual(await areOwn('', 2_000), [false, false]);
});

scenario('pages: a Retry-After of an hour holds all groups for a minute', {}, async (scene) => {
  await scene.addPager();
  scene.statusFor = () => 503;
  scene.responseHeaders = { 'retry-after': '3600' };
  assert.equal((await scene.page('a', 2_000)).length, 1);
  scene.statusFor = () => 200;
  assert.equal((await scene.page('b', 58_000)).length, 0);
  assert.equal((await scene.page('', 2_000)).length, 2);
});

scenario('pages: a further Retry-After does not renew the wait of another group', {}, async (scene) => {
  await scene.addPager();
  scene.statusFor = () => 429;
  scene.responseHeaders = { 'retry-after': '60' };
  // The first request is refused only while the second's wait already holds group c.
  scene.responseMsFor = () => (scene.received.length === 1 ? 14_000 : 10);
  await scene.page('ab', 2_000);
  const sent = await scene.page('c', 61_000);
  assert.ok(sent.some(({ body }) => body?.includes('"id":"c"')));
});

scenario('pages: a corrected URL is used at once', {}, async (scene) => {
  await scene.addPager();
  scene.statusFor = (_, path) => Number(path.slice(1)) || 200;
  scene.responseMsFor = (_, path) => (path === '/hangs' ? 1e7 : 10);
  for (const [i, wrong] of ['/404', '/503', '/hangs'].entries()) {
    await scene.configurePager(wrong);
    await scene.page(`${i}`, 10_000);
    await scene.configurePager('/right');
    assert.deepEqual(
      (await scene.page('', 1_000)).map(({ path }) => path),
      ['/right'],
      wrong,
    );
  }
});

for (const sender of ['leader', 'peer'])
  scenario(
    `pages: "resolved" is the last message although a paused ${sender} sends "firing" late`,
    {},
    async (scene, cluster) => {
      await scene.addPager('2s');
      if (sender === 'peer') scene.block(scene.leader.id, 'refused');
      const woken = Promise.withResolvers<void>();
      scene.beforeSend = (id) => {
        scene.beforeSend = undefined;
        scene.paused = cluster.node(id);
        scene.paused.pause();
        return woken.promise;
      };
      const statuses = async (...page: Parameters<typeof scene.page>) =>
        (await scene.page(...page)).map(({ status }) => status);
      assert.deepEqual(await statuses('1', 18_000), ['firing']);
      assert.deepEqual(await statuses('1', 3_000, new Date(cluster.world.clock.nowMs()).toISOString()), [
        'resolved',
      ]);
      scene.paused?.resume();
      woken.resolve();
      assert.deepEqual(await statuses('', 10_000), ['firing', 'resolved']);
      assert.deepEqual(await statuses('1', 5_000), ['firing']);
    },
  );

scenario(
  'pages: a leader that is paused before the response causes one correction, and no more',
  {},
  async (scene, cluster) => {
    await scene.addPager('2s');
    scene.responseMsFor = (id) => {
      scene.responseMsFor = () => 10;
      scene.paused = cluster.node(id);
      scene.paused.pause();
      // It reads the response when it has resumed.
      return 21_000;
    };
    const [first, completed, ...others] = await scene.page('1', 18_000);
    assert.deepEqual([first?.status, completed?.key, others], ['firing', first?.key, []]);
    const statuses = async (...page: Parameters<typeof scene.page>) =>
      (await scene.page(...page)).map(({ status }) => status);
    const endsAt = new Date(cluster.world.clock.nowMs()).toISOString();
    assert.deepEqual(await statuses('1', 3_000, endsAt), ['resolved']);
    // The former leader cannot tell this history from those above, in which its request arrives late.
    scene.paused?.resume();
    assert.deepEqual(await statuses('', 60_000), ['resolved']);
  },
);

/** The hosts with an `up` of 0 in the past time. */
async function downWithin({ leader, cluster }: EgressScene, ms: number) {
  const series = await leader.query(
    `min_over_time(up[${ms}ms]) == 0`,
    Math.floor(cluster.world.clock.nowMs()),
  );
  assert.ok(series);
  return series.map(({ metric }) => metric['instance']?.replace(':80', '') ?? '');
}

async function assertScrapedOnce(scene: EgressScene) {
  const { targets } = scene.cluster;
  targets.served.length = 0;
  await scene.cluster.pause(75_000);
  const counts = Array.from(
    Map.groupBy(targets.served, ({ instance }) => instance).values(),
    (all) => all.length,
  );
  assert.deepEqual(counts, Array(targets.count).fill(5));
}

for (const fault of ['dropped', 'refused'] as const)
  scenario(
    `scrapes: only a host at which its owner's are ${fault} is fetched by a peer`,
    { targets: 18 },
    async (scene, cluster) => {
      const scrapers = () => Array.from({ length: 18 }, (_, i) => scraperOf(cluster, `target-${i}`));
      const [[owner, ...others], { version }] = [scrapers(), cluster.table];
      cluster.world.egress.faultOf = (id, host) => (id === owner && host === 'target-0' ? fault : undefined);
      await cluster.pause(80_000);
      const peer = scraperOf(cluster, 'target-0');
      assert.deepEqual(
        [await downWithin(scene, 80_000), cluster.table.version, scrapers().slice(1)],
        [[], version, others],
      );
      assert.match(
        await scene.status(),
        new RegExp(
          `destination_unreachable: ${owner} cannot reach the target http://target-0.* through ${peer}: .*(timeout|refused)`,
        ),
      );
      scene.heal();
      await cluster.pause(80_000);
      assert.deepEqual([scraperOf(cluster, 'target-0'), await scene.status()], [owner, '']);
    },
  );

scenario(
  'scrapes: all are up if only one of five nodes reaches them',
  { nodes: 5, targets: 18 },
  async (scene, cluster) => {
    cluster.world.egress.faultOf = (id) => (id === 'node-4' ? undefined : 'dropped');
    await cluster.pause(30_000);
    await assertScrapedOnce(scene);
    assert.deepEqual([await downWithin(scene, 105_000), scene.wasAnyBlamed], [[], false]);
  },
);

scenario(
  'scrapes: no peer fetches a local address, or a target that it does not have',
  {},
  async (scene, cluster) => {
    const hosts = [
      'localhost',
      'a.localhost',
      '127.0.0.2',
      '[::1]',
      '[::ffff:7f00:3]',
      '169.254.7.7',
      '[fe80::1]',
    ];
    const tried = new Map<string, Set<string>>();
    cluster.world.egress.faultOf = (id, host) => {
      tried.set(host, (tried.get(host) ?? new Set<string>()).add(id));
      return 'refused';
    };
    for (const node of cluster.nodes) {
      const own = Array.from({ length: 12 }, (_, i) => `only-${node.id}-${i}`);
      const targets = [...hosts, ...own, 'shared'].map((host) => `${host}:80`);
      await node.reload({
        sections: { scrape_configs: [{ ...jobOf('j', 0), static_configs: [{ targets }] }] },
      });
    }
    await cluster.pause(31_000);
    assert.ok((await downWithin(scene, 31_000)).length > hosts.length + 1);
    assert.deepEqual(
      [...tried].flatMap(([host, ids]) => (ids.size > 1 ? host : [])),
      ['shared'],
    );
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

const statusError = (status: number) =>
  new ScrapeError('http_status', `server returned HTTP status ${status}`, { status });

scenario(
  'scrapes: every 503 of flaky targets is stored, and gets no node blamed',
  {},
  async (scene, cluster) => {
    const { clock, random } = cluster.world;
    let failures = 0;
    let isFlaky = true;
    cluster.targets.expose = () => {
      if (!isFlaky || random.below(5) > 0) return 'scraped 1\n';
      failures++;
      throw statusError(503);
    };
    await cluster.reload({
      sections: { scrape_configs: [{ ...jobOf('flaky', 40), scrape_interval: '2s' }] },
    });
    for (let i = 0; i < 12; i++) {
      await cluster.pause(10_000);
      assert.equal(await scene.status(), '');
    }
    isFlaky = false;
    await cluster.pause(2_000);
    const stored = 'sum(count_over_time(up[5m]) - sum_over_time(up[5m]))';
    const [series] = (await scene.leader.query(stored, Math.floor(clock.nowMs()))) ?? [];
    assert.equal(Number(series?.values[0]?.[1]), failures);
  },
);

scenario(
  'scrapes: targets that allow two of five nodes keep their fetcher and stay up through restarts',
  { nodes: 5, shards: 10, targets: 10, scrapeIntervalMs: 5_000 },
  async (scene, cluster) => {
    const { targets, world } = cluster;
    const allowed = ['node-1', 'node-2'];
    const denied: string[] = [];
    targets.expose = () => {
      const { by, instance } = targets.served.at(-1) ?? assert.fail();
      if (allowed.includes(by.id)) return 'scraped 1\n';
      denied.push(instance);
      throw statusError(403);
    };
    await cluster.pause(40_000);
    const startMs = world.clock.nowMs();
    const restart = async (id: string) => {
      await cluster.node(id).stop();
      await cluster.pause(11_000);
      await cluster.node(id).start();
      await cluster.whole();
      await cluster.pause(11_000);
    };
    const settled = denied.splice(0);
    await restart('node-5');
    const deniedAgain = denied.filter((host) => settled.includes(host));
    assert.deepEqual([deniedAgain, await scene.status()], [[], '']);
    await restart('node-1');
    await cluster.pause(20_000);
    assert.deepEqual(await downWithin(scene, Math.floor(world.clock.nowMs() - startMs)), []);
    assert.equal((await scene.scrapedWithin(6_000)).size, 10);
  },
);

scenario(
  'scrapes: 3,000 dead targets cost less than twice the connections, and hide no fault of a node',
  {},
  async (scene, cluster) => {
    const { egress } = cluster.world;
    let blocked = '';
    egress.faultOf = (id, host) => (id === blocked || host.startsWith('dead') ? 'refused' : undefined);
    await cluster.reload({ sections: { scrape_configs: [jobOf('dead', 3_000), jobOf('live', 18)] } });
    await cluster.pause(16_000);
    egress.attempts = 0;
    await cluster.pause(15_000);
    assert.ok(egress.attempts > 3_018 && egress.attempts < 3_018 * 1.75, `${egress.attempts} connections`);
    assert.ok(!scene.wasAnyBlamed);
    blocked = scraperOf(cluster, 'live-0');
    assert.equal((await scene.scrapedWithin(16_000)).size, 18);
  },
);

scenario(
  'scrapes: a node in each of three networks monitors all, also through restarts',
  {},
  async (scene, cluster) => {
    const reaches = (id: string, host: string) => numberOf(id) % 3 === numberOf(host) % 3;
    cluster.world.egress.faultOf = (id, host) => (reaches(id, host) ? undefined : 'dropped');
    await cluster.reload({ sections: { scrape_configs: [jobOf('far', 36)] } });
    await cluster.pause(80_000);
    assert.deepEqual([await downWithin(scene, 80_000), await scene.status()], [[], '']);
    for (const node of cluster.nodes) {
      const startMs = cluster.world.clock.nowMs();
      await node.stop();
      await cluster.pause(20_000);
      await node.start();
      await cluster.whole();
      await cluster.pause(35_000);
      const down = await downWithin(scene, Math.floor(cluster.world.clock.nowMs() - startMs));
      assert.deepEqual([down.length, down.filter((host) => !reaches(node.id, host))], [12, []]);
      assert.equal((await scene.scrapedWithin(18_000)).size, 36);
    }
  },
);

scenario(
  'scrapes: skipped ones delay the resolutions of their target by five minutes, and no other',
  { targets: 3 },
  async (scene, cluster) => {
    const exprs = {
      Gauge: 'hot > 0',
      Rate: 'rate(ticks[40s]) > 0',
      Recorded: 'sum(ticks:rate) > 0',
      Other: 'sum(other) > 0',
    };
    const alerts = Object.entries(exprs).map(([alert, expr]) => ({ alert, expr }));
    const groups = [
      {
        name: 'alerts',
        interval: '15s',
        rules: [...alerts, { alert: 'Pending', expr: exprs.Rate, for: '4m' }],
      },
      { name: 'records', interval: '15s', rules: [{ record: 'ticks:rate', expr: 'rate(ticks[40s])' }] },
    ];
    let phase: 'firing' | 'skipped' | 'back' | 'over' = 'firing';
    cluster.targets.expose = ({ hostname }) => {
      if (hostname !== 'target-0') return phase === 'firing' ? 'hot 1\nother 1\n' : 'hot 0\nother 0\n';
      if (phase === 'skipped') throw new NoRoomError(1);
      return phase === 'over' ? 'hot 0\nticks 0\n' : `hot 1\nticks ${cluster.world.clock.nowMs()}\n`;
    };
    const alertsAfter = async (ms: number) => {
      await cluster.pause(ms);
      const series = await scene.leader.query('ALERTS_FOR_STATE', Math.floor(cluster.world.clock.nowMs()));
      return series
        ?.map(({ metric, values }) => `${metric['alertname']} ${metric['instance']} since ${values[0]?.[1]}`)
        .sort();
    };
    await cluster.reload({ rules: JSON.stringify({ groups }) });
    const own = (await alertsAfter(90_000))?.filter((alert) => /target-0|Recorded/.test(alert));
    assert.equal(own?.length, 4);
    phase = 'skipped';
    // As in Prometheus, a pending alert ends with its data.
    const firing = own?.filter((alert) => !alert.startsWith('Pending'));
    assert.deepEqual(await alertsAfter(45_000), firing);
    assert.deepEqual(await alertsAfter(225_000), firing);
    // The five minutes of the rates began within their range, and those of the gauge only after the lookback.
    const gauge = own?.filter((alert) => alert.startsWith('Gauge'));
    assert.deepEqual(await alertsAfter(90_000), gauge);
    phase = 'back';
    const returned = await alertsAfter(75_000);
    assert.deepEqual([returned?.length, returned?.[0]], [4, gauge?.[0]]);
    phase = 'over';
    assert.deepEqual(await alertsAfter(75_000), []);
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
  'a node that misses a service stays in sync, and makes room for a slow one',
  { targets: 12 },
  async (scene, cluster) => {
    for (const node of cluster.nodes)
      await node.reload({
        sections: {
          ...cluster.targets.configSections,
          remote_write: [{ url, name: 'far', ...signedBy(node) }],
        },
      });
    const id = scraperOf(cluster, 'target-0');
    scene.block(id, 'refused');
    await cluster.until('it owns nothing', () => cluster.table.shards.every(({ owner }) => owner !== id));
    await cluster.pause(10_000);
    assert.match(
      await scene.status(),
      new RegExp(`node_egress_failing: ${id} cannot reach .* ${id} is demoted`),
    );
    assert.ok(cluster.table.shards.every(({ inSync }) => inSync.length === 2));
    assert.ok(cluster.table.shards.some(({ inSync }) => inSync.includes(id)));
    const slow = cluster.nodes.find((node) => node.id !== id) as VirtualNode;
    sicknesses.walDisk.infect(cluster, slow, 700, slow);
    await cluster.pause(50_000);
    assert.deepEqual(scene.demoted, [slow.id]);
  },
);
