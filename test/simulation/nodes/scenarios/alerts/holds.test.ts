/** Missing data delays a page only if the rule needs that data, and by five minutes at most. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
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
      const { split } = StoreSplitter.prototype;
      let broken: StoreSplitter | undefined;
      context.mock.method(
        StoreSplitter.prototype,
        'split',
        function (this: StoreSplitter, ...args: Parameters<typeof split>) {
          broken ??= this;
          return broken === this ? Promise.reject(new Error('EMLINK')) : split.apply(this, args);
        },
      );
      const ofRule = (): string[] =>
        scene.sent.flatMap(({ alerts, intent }) =>
          alerts[0]?.labels['alertname'] === 'Hot' ? (intent.firing.length > 0 ? 'fires' : 'resolved') : [],
        );
      await cluster.splitShards();
      cluster.targets.expose = () => 'heat 0\n';
      await cluster.pause(4 * minuteMs);
      assert.deepEqual(ofRule(), []);
      await cluster.pause(minuteMs + 2 * intervalMs);
      assert.deepEqual(ofRule(), ['resolved']);
      assert.match(String(await holdsIn(scene)), /evaluates incomplete data/);
    });
  });
