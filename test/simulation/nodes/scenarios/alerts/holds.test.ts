/** Missing data delays a page only if the rule needs that data, and by five minutes at most. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import { StoreSplitter } from '../../../../../src/storage/tsdb/split/store_splitter.ts';
import { sicknesses } from '../../simulator/faults/sicknesses.ts';
import { RulesScene } from './rules_scene.ts';

const minuteMs = 60_000;
const intervalMs = 15_000;
const pace = { lateMs: 20, copyMs: 20, diskMs: 0 };
const alertmanager = JSON.stringify({
  route: { receiver: 'r', group_by: ['alertname'], group_wait: '1s', group_interval: '5s' },
  receivers: [{ name: 'r', webhook_configs: [{ url: 'http://127.0.0.1:1/' }] }],
});
const rulesOf = (...rules: object[]): string =>
  JSON.stringify({ groups: [{ name: 'g', interval: `${intervalMs}ms`, rules }] });

/** The notifications since the last call. */
const taken = ({ sent }: RulesScene): string[] =>
  sent.splice(0).map(({ intent }) => (intent.firing.length > 0 ? 'fires' : 'resolved'));

async function holdsIn({ node }: RulesScene): Promise<string[]> {
  const { problems = [] } = await node.use(({ status }) => status.view());
  return problems.filter(({ code }) => code === 'rules_lack_data').map(({ message }) => message);
}

test('a job that is slower than the lookback does not hold the rules after a node has died', () => {
  const job = (name: string, interval: string): object => ({
    job_name: name,
    scrape_interval: interval,
    static_configs: [{ targets: [`${name}:80`] }],
  });
  const sections = {
    global: { evaluation_interval: '15s' },
    scrape_configs: [job('fast', '15s'), job('slow', '1h')],
  };
  const rules = rulesOf({ alert: 'Hot', expr: 'heat > 0' });
  return RulesScene.run({ nodes: 3, copies: 1, sections, rules, alertmanager, pace }, async (scene) => {
    const { cluster } = scene;
    cluster.targets.expose = () => 'heat 0\n';
    await cluster.pause(intervalMs);
    cluster.node('node-3').kill();
    cluster.targets.expose = () => 'heat 1\n';
    // The failover, two intervals of the fast job, and an evaluation.
    await cluster.pause(5 * intervalMs);
    assert.deepEqual(taken(scene), ['fires']);
  });
});

test('an alert whose input is refused for good resolves five minutes late, and its next incident pages', () =>
  RulesScene.run(
    { rules: rulesOf({ alert: 'Errors', expr: 'sum(errors) > 0' }), alertmanager, pace },
    async (scene) => {
      const feed = async (value: number, forMs: number, pods = ['stored', 'refused']): Promise<void> => {
        for (let ms = 0; ms < forMs; ms += intervalMs) {
          for (const pod of pods) await scene.write({ __name__: 'errors', pod }, value);
          await scene.cluster.pause(intervalMs);
        }
      };
      await feed(0, intervalMs, ['stored']);
      await scene.cluster.reload({
        policy: `series_limits: [{match: '{__name__="errors"}', max_series: 1}]`,
      });
      await feed(0, minuteMs, ['stored']);
      await feed(1, minuteMs);
      await feed(0, 5 * minuteMs);
      assert.deepEqual(taken(scene), ['fires']);
      assert.match(
        String(await holdsIn(scene)),
        /^Rule "Errors" .* delays the resolution of 1 of its alerts/,
      );
      // An evaluation and `group_interval`.
      await feed(0, 2 * intervalMs);
      assert.deepEqual([taken(scene), await holdsIn(scene)], [['resolved'], []]);
      await feed(1, minuteMs);
      assert.deepEqual(taken(scene), ['fires']);
    },
  ));

test('a demoted node with a hung worker keeps no alert firing', () => {
  const rules = rulesOf({ alert: 'Hot', expr: 'heat > 0' }, { alert: 'Sum', expr: 'sum(heat) > 0' });
  const shape = { nodes: 3, shards: 6, targets: 12, scrapeIntervalMs: minuteMs, rules, pace };
  return RulesScene.run(shape, async (scene) => {
    const { cluster } = scene;
    const sick = cluster.node('node-3');
    cluster.targets.expose = () => 'heat 1\n';
    await cluster.pause(minuteMs);
    sicknesses.worker.infect(cluster, sick, Number.POSITIVE_INFINITY, sick);
    await cluster.pause(minuteMs);
    assert.deepEqual(await scene.query('count(ALERTS)'), ['13']);
    cluster.targets.expose = () => 'heat 0\n';
    await cluster.pause(minuteMs + 2 * intervalMs);
    assert.deepEqual(await scene.query('ALERTS'), []);
  });
});

/** The names of the alerts that have been notified, each with its last status. */
function statuses({ sent }: RulesScene): Map<string, string> {
  return new Map(
    sent.map(({ intent }) => [
      String(intent.groupLabels['alertname']),
      intent.firing.length > 0 ? 'fires' : 'resolved',
    ]),
  );
}

/**
 * Replication factor 1 and a job that is scraped every minute, so that rules wait two minutes for the data of a dead node.
 * Some of the groups move to and from the node that crashes.
 */
function withCrashes(
  interval: string,
  rulesOfGroups: readonly object[][],
  script: (scene: RulesScene, crash: (times: number) => Promise<void>) => Promise<void>,
): Promise<void> {
  const job = (name: string, scrapeInterval: string, length: number): object => ({
    job_name: name,
    scrape_interval: scrapeInterval,
    static_configs: [{ targets: Array.from({ length }, (_, i) => `${name}-${i}:80`) }],
  });
  const sections = { scrape_configs: [job('app', '15s', 12), job('slow', '1m', 1)] };
  const rules = JSON.stringify({
    groups: rulesOfGroups.map((own, i) => ({ name: `g${i}`, interval, rules: own })),
  });
  return RulesScene.run({ nodes: 3, copies: 1, shards: 6, sections, alertmanager, pace }, async (scene) => {
    const { cluster } = scene;
    cluster.targets.expose = () => 'heat 0\n';
    await cluster.pause(minuteMs / 2);
    await cluster.reload({ rules });
    await cluster.pause(minuteMs / 2);
    await script(scene, async (times) => {
      for (let crash = 0; crash < times; crash++) {
        cluster.node('node-3').kill();
        await cluster.pause(100_000);
        await cluster.node('node-3').start();
        await cluster.pause(10_000);
      }
    });
  });
}

test('all holds of a node that crashes again and again delay an alert by five minutes at most', () =>
  withCrashes(
    '15s',
    Array.from({ length: 12 }, (_, i) => [{ alert: `Hot${i}`, expr: 'max(heat) > 0', for: '2m' }]),
    async (scene, crash) => {
      scene.cluster.targets.expose = () => 'heat 1\n';
      // A scrape, `for`, five minutes, an evaluation and `group_wait` make 451 s.
      await crash(4);
      scene.cluster.node('node-3').kill();
      await scene.cluster.pause(15_000);
      assert.deepEqual([...statuses(scene).values()], Array(12).fill('fires'));
    },
  ));

test('groups that run every ten minutes page for an incident, and not for the targets of a node that crashes', () => {
  const hot = Array.from({ length: 12 }, (_, i) => ({ alert: `Hot${i}`, expr: 'max(heat) > 0' }));
  const groups = Array.from({ length: 60 }, (_, i) => [
    { alert: `Few${i}`, expr: 'count(up{job="app"}) < 12' },
    ...hot.slice(i, i + 1),
  ]);
  return withCrashes('10m', groups, async (scene, crash) => {
    scene.cluster.targets.expose = () => 'heat 1\n';
    // An interval and five minutes.
    await crash(8);
    assert.deepEqual(statuses(scene), new Map(hot.map(({ alert }) => [alert, 'fires'])));
  });
});

for (const [flood, labelsOf] of [
  ['series', (id: number) => ({ __name__: 'errors', id: `${id}` })],
  ['metric names', (id: number) => ({ __name__: `errors_${id}` })],
] as const)
  test(`a tenant with too many ${flood} delays no resolution of another tenant`, () => {
    const policy = `{tenants: {label: tenant}, series_limits: [{match: '{tenant=~".+"}', per: [tenant], max_series: 100}]}`;
    return RulesScene.run({ policy, alertmanager, pace, shards: 1 }, async (scene) => {
      const rules = [{ alert: 'Errors', expr: 'sum(errors{job="pods"}) > 0' }];
      await scene.save({ name: 'g', interval: '15s', rules }, { tenant: 'quiet' });
      for (const value of [1, 1, 0, 0, 1, 1]) {
        const builder = new WriteBatchBuilder();
        for (let id = 0; id < (flood === 'series' ? 1_500 : 9_000); id++)
          builder.add(Labels.fromRecord({ ...labelsOf(id), job: 'pods', tenant: 'loud' }), scene.nowMs, 1);
        await scene.node.ingest(builder.finish());
        await scene.write({ __name__: 'errors', job: 'pods', tenant: 'quiet' }, value);
        await scene.cluster.pause(intervalMs);
      }
      assert.deepEqual(taken(scene), ['fires', 'resolved', 'fires']);
    });
  });

/** The first worker that splits its stores fails at that, until the returned function is called. */
function stallSplit(context: TestContext): () => void {
  const { split } = StoreSplitter.prototype;
  let broken: StoreSplitter | undefined;
  const { mock } = context.mock.method(
    StoreSplitter.prototype,
    'split',
    function (this: StoreSplitter, ...args: Parameters<typeof split>) {
      broken ??= this;
      return broken === this ? Promise.reject(new Error('EMLINK')) : split.apply(this, args);
    },
  );
  return () => mock.restore();
}

const ofHot = ({ sent }: RulesScene): string[] =>
  sent.flatMap(({ alerts, intent }) =>
    alerts[0]?.labels['alertname'] === 'Hot' ? (intent.firing.length > 0 ? 'fires' : 'resolved') : [],
  );

test('a query that fails during a split resolves no alert of a group that runs every ten minutes', (context) => {
  const group = { name: 'g', interval: '10m', rules: [{ alert: 'Hot', expr: 'sum(heat) > 0' }] };
  const rules = JSON.stringify({ groups: [group] });
  const shape = { copies: 1, targets: 2, scrapeIntervalMs: intervalMs, rules, alertmanager, pace };
  return RulesScene.run(shape, async (scene) => {
    const { cluster } = scene;
    cluster.targets.expose = () => 'heat 1\n';
    while (ofHot(scene).length === 0) await cluster.pause(intervalMs);
    await cluster.pause(9 * minuteMs);
    const repair = stallSplit(context);
    await cluster.splitShards();
    await cluster.pause(2 * minuteMs);
    assert.match(String(await holdsIn(scene)), /keeps its state/);
    repair();
    await cluster.pause(5 * minuteMs);
    assert.deepEqual([ofHot(scene), await holdsIn(scene)], [['fires'], []]);
  });
});

for (const stalled of ['one node', 'the only node'])
  test(`a split that stalls on ${stalled} holds the rules for five minutes`, (context) => {
    const rules = rulesOf({ alert: 'Hot', expr: 'sum(heat) > 0' });
    const shape = {
      copies: 1,
      shards: 4,
      targets: 12,
      scrapeIntervalMs: intervalMs,
      rules,
      alertmanager,
      pace,
    };
    return RulesScene.run({ ...shape, nodes: stalled === 'one node' ? 2 : 1 }, async (scene) => {
      const { cluster } = scene;
      cluster.targets.expose = () => 'heat 1\n';
      await cluster.pause(minuteMs);
      assert.deepEqual(taken(scene), ['fires']);
      stallSplit(context);
      await cluster.splitShards();
      cluster.targets.expose = () => 'heat 0\n';
      await cluster.pause(4 * minuteMs);
      assert.deepEqual(ofHot(scene), []);
      await cluster.pause(minuteMs + 2 * intervalMs);
      assert.deepEqual(ofHot(scene), ['resolved']);
      assert.match(String(await holdsIn(scene)), /evaluates incomplete data/);
    });
  });
