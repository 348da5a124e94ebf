/** What a series limit does to a team that is below it, close to it, or replaces its series all the time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seriesGroupsCall } from '../../../../../src/actors/index.ts';
import { pushedBody } from '../../../../../src/formats/remote/testing/pushed_bodies.ts';
import { RulesScene } from '../alerts/rules_scene.ts';

const minuteMs = 60_000;
const never = new AbortController().signal;
const pace = { lateMs: 20, copyMs: 20, diskMs: 0 };
const policyOf = (max: number): string =>
  `series_limits: [{match: '{team=~".+"}', per: [team], max_series: ${max}}]`;

/** They have one job and instance, so one worker owns them all. */
const seriesOf = (team: string, from: number, count: number, more = {}): Record<string, string>[] =>
  Array.from({ length: count }, (_, i) => ({
    __name__: 'm',
    job: team,
    instance: 'i',
    team,
    id: `${from + i}`,
    ...more,
  }));

/** Repeats the request after a 503, as Prometheus does. Resolves with the last response, and the time until then. */
async function send(scene: RulesScene, series: Record<string, string>[]) {
  const { nowMs } = scene;
  for (;;) {
    const { status, message = '' } = await scene.node.receive((remote) =>
      remote.write(pushedBody(1, series, nowMs), 1, never, {}),
    );
    const waitedMs = scene.nowMs - nowMs;
    if (status !== 503 || waitedMs > minuteMs) return { status, message, waitedMs };
    assert.match(message, /divide a series limit/);
    await scene.cluster.pause(400);
  }
}

async function headSeries({ cluster }: RulesScene): Promise<number[]> {
  const calls = cluster.nodes.map((node) => node.use(({ calls }) => calls.here(seriesGroupsCall, undefined)));
  return (await Promise.all(calls)).flat().flatMap(({ headSeries = 0 }) => headSeries || []);
}

for (const [name, extra, more] of [
  ['one sender', '', {}],
  ['a pair of senders', '\nha_senders: {replica_label: replica}', { replica: 'a' }],
] as const)
  test(`below its limit a team loses no sample of ${name}, and above it gets 400 within seconds`, () =>
    RulesScene.run({ nodes: 4, shards: 8, policy: policyOf(400) + extra, pace }, async (scene) => {
      // The last request fills the limit to the last series.
      for (const count of [120, 390, 400]) {
        const { status, message, waitedMs } = await send(scene, seriesOf('new', 0, count, more));
        assert.deepEqual([status, message], [204, '']);
        assert.ok(waitedMs <= 10_000, `${waitedMs} ms`);
      }
      assert.deepEqual(await scene.query('sum(count_over_time(m[5m]))'), ['910']);
      for (const instance of 'abcd') {
        const { status, message, waitedMs } = await send(scene, seriesOf('new', 0, 5, { ...more, instance }));
        assert.equal(status, 400);
        assert.match(message, /400 series for \{team=~".\+", team="new"\}.*raise max_series/);
        assert.ok(waitedMs <= (instance === 'a' ? 5_000 : 500), `${waitedMs} ms`);
      }
    }));

test('below its limit a target loses no sample, although its worker holds a part of the limit', () => {
  const job = { job_name: 'new', static_configs: [{ targets: ['t:80'], labels: { team: 'new' } }] };
  const sections = { global: { scrape_interval: '5s' }, scrape_configs: [job] };
  return RulesScene.run({ nodes: 4, shards: 8, sections, policy: policyOf(400), pace }, async (scene) => {
    const { cluster } = scene;
    let scrapes = 0;
    cluster.targets.expose = () =>
      ++scrapes > 10 ? '' : Array.from({ length: 350 }, (_, id) => `m{id="${id}"} 1\n`).join('');
    await cluster.pause(2 * minuteMs);
    assert.deepEqual(await scene.query('sum(count_over_time(m[5m]))'), ['3500']);
    assert.deepEqual(await scene.query('count(m)'), []);
  });
});

test('a team that replaces its series all the time holds a bounded number in the head of each replica', () => {
  const [max, perScrape] = [300, 100];
  const job = { job_name: 'churn', static_configs: [{ targets: ['t:80'], labels: { team: 'churn' } }] };
  const sections = { global: { scrape_interval: '10s' }, scrape_configs: [job] };
  return RulesScene.run(
    { nodes: 2, shards: 2, workers: 1, sections, policy: policyOf(max), pace, hasBuiltinAlerts: true },
    async (scene) => {
      const { cluster } = scene;
      let id = 0;
      cluster.targets.expose = () => Array.from({ length: perScrape }, () => `m{id="${id++}"} 1\n`).join('');
      const inHead = () =>
        Promise.all(cluster.nodes.map((node) => node.counted('prometheus_tsdb_head_series')));
      let [most, mostShown] = [0, 0];
      for (let minute = 0; minute < 24; minute++) {
        await cluster.pause(minuteMs);
        most = Math.max(most, ...(await inHead()));
        mostShown = Math.max(mostShown, ...(await headSeries(scene)));
      }
      assert.ok(most <= 7 * max, `${most} of ${id} series were in one head`);
      assert.ok(mostShown >= 3 * max && mostShown <= most, `the usage has shown ${mostShown}`);
      const [stored] = (await scene.query('count(last_over_time(m[1h]))')) ?? [];
      assert.ok(Number(stored) >= 8 * max, `only ${stored} series are stored`);
      assert.equal((await send(scene, seriesOf('other', 0, 10))).status, 204);
      assert.deepEqual(alertsOf(scene), ['churn firing']);
    },
  );
});

const alertsOf = ({ sent }: RulesScene): string[] => [
  ...new Set(
    sent
      .splice(0)
      .flatMap(({ alerts, intent }) =>
        intent.groupLabels['alertname'] === 'TorchringSeriesLimitNear'
          ? alerts.map(
              ({ labels }) => `${labels['team']} ${intent.firing.length > 0 ? 'firing' : 'resolved'}`,
            )
          : [],
      ),
  ),
];

test('a rollout of everything and its rollback are not refused, also at 90% of the limit', () => {
  const job = { job_name: 'shop', static_configs: [{ targets: ['t:80'], labels: { team: 'shop' } }] };
  const sections = { global: { scrape_interval: '5s' }, scrape_configs: [job] };
  return RulesScene.run({ nodes: 1, shards: 2, sections, policy: policyOf(400), pace }, async (scene) => {
    for (const version of [1, 2, 3, 4]) {
      scene.cluster.targets.expose = () =>
        Array.from({ length: 360 }, (_, id) => `m{id="${id}",version="${version}"} 1\n`).join('');
      await scene.cluster.pause(minuteMs);
      assert.deepEqual(await scene.query('count by (version) (m)'), [`${version} 360`]);
    }
  });
});

test('a team at 80% of its limit gets one alert with its own labels, also when the leader changes', () =>
  RulesScene.run({ nodes: 3, policy: policyOf(100), pace, hasBuiltinAlerts: true }, async (scene) => {
    const feed = async (minutes: number, near: number): Promise<void> => {
      for (let minute = 0; minute < minutes; minute += 2) {
        await send(scene, [...seriesOf('near', 0, near), ...seriesOf('far', 0, 70)]);
        await scene.cluster.pause(2 * minuteMs);
      }
    };
    await feed(12, 81);
    assert.deepEqual(alertsOf(scene), ['near firing']);
    const leader = scene.cluster.node(scene.node.cluster?.raft.leader() ?? '');
    leader.kill();
    await scene.cluster.pause(20_000);
    await leader.start();
    await scene.cluster.whole();
    await feed(2, 81);
    assert.ok(!alertsOf(scene).includes('near resolved'));
    await feed(8, 50);
    assert.equal(alertsOf(scene).at(-1), 'near resolved');
  }));
