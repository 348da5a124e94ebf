/** An incident during an outage of the cluster pages on time, unless the missing data could disprove it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import { RulesScene } from './rules_scene.ts';

const pace = { lateMs: 20, copyMs: 20, diskMs: 0 };
const alertmanager = JSON.stringify({
  route: { receiver: 'r', group_by: ['...'], group_wait: '1s', group_interval: '5s' },
  receivers: [{ name: 'r', webhook_configs: [{ url: 'http://127.0.0.1:1/' }] }],
});
const targets = Array.from({ length: 6 }, (_, i) => `app-${i}:80`);
/** The default `evaluation_interval` of a minute makes rules wait two minutes for the data of a dead node. */
const sections = {
  scrape_configs: [{ job_name: 'app', scrape_interval: '5s', static_configs: [{ targets }] }],
};

class Outage {
  readonly scene: RulesScene;
  /** Undefined while the targets are down. */
  heat: number | undefined = 0;

  constructor(scene: RulesScene) {
    this.scene = scene;
    scene.cluster.targets.expose = () => (this.heat === undefined ? 'not metrics' : `heat ${this.heat}\n`);
  }

  /** Each rule runs in three groups, so that some of them move. */
  static run(
    { rules = [{}], copies = 2, group = {} },
    script: (outage: Outage) => Promise<void>,
  ): Promise<void> {
    const groups = [0, 1, 2].map((i) => ({
      name: `g${i}`,
      interval: '5s',
      rules: rules.map((rule) => ({ ...rule, labels: { group: `${i}` } })),
      ...group,
    }));
    const shape = { nodes: 3, copies, shards: 6, sections, alertmanager, pace };
    return RulesScene.run({ ...shape, rules: JSON.stringify({ groups }) }, async (scene) => {
      const outage = new Outage(scene);
      await outage.expect(35, {});
      await script(outage);
    });
  }

  lose(fault: 'kill' | 'cutPower', ...nodes: string[]): void {
    for (const node of nodes) this.scene.cluster.node(node)[fault]();
  }

  /** Writes six series of each metric through node-2, every five seconds. A write may fail during a failover. */
  async send(seconds: number, values: () => Record<string, number>): Promise<void> {
    const { cluster } = this.scene;
    for (let i = 0; i < seconds; i += 5) {
      const builder = new WriteBatchBuilder();
      for (const [name, value] of Object.entries(values()))
        for (const instance of targets)
          builder.add(Labels.fromRecord({ __name__: name, job: 'sent', instance }), this.scene.nowMs, value);
      cluster
        .node('node-2')
        .ingest(builder.finish())
        .catch(() => undefined);
      await cluster.pause(Math.min(5, seconds - i) * 1000);
    }
  }

  /** Lets the time pass, and compares the number of notifications by alert name and status. */
  async expect(seconds: number, expected: Record<string, number>): Promise<void> {
    await this.scene.cluster.pause(seconds * 1000);
    const found: Record<string, number> = {};
    for (const { intent } of this.scene.sent.splice(0)) {
      const key = `${intent.groupLabels['alertname']} ${intent.firing.length > 0 ? 'fires' : 'resolved'}`;
      if (!key.startsWith('Torchring')) found[key] = (found[key] ?? 0) + 1;
    }
    assert.deepEqual(found, expected);
  }
}

const down = { alert: 'Down', expr: 'up == 0', for: '30s' };
const all = 3 * targets.length;

test('the last of three nodes pages for targets that went down with the others, and for no sum', () => {
  const rules = [
    down,
    { alert: 'Few', expr: 'count(up) < 6', for: '20s' },
    { alert: 'Absent', expr: 'absent(up{instance="app-0:80"})', for: '20s' },
    { alert: 'Unless', expr: 'vector(1) unless count(up) == 6', for: '20s' },
  ];
  return Outage.run({ rules }, async (outage) => {
    outage.lose('kill', 'node-2', 'node-3');
    outage.heat = undefined;
    await outage.expect(30, {});
    // The failover, a scrape, an evaluation and `group_wait` come on top of `for`.
    await outage.expect(25, { 'Down fires': all });
    const { node, nowMs } = outage.scene;
    const now = { startMs: nowMs, endMs: nowMs, stepMs: 1, instant: true };
    const { data } = await node.answer('ALERTS{alertname="Down", alertstate="firing"}', now);
    assert.equal((data as { result: unknown[] }).result.length, all);
    outage.heat = 0;
    await outage.expect(50, {});
    await outage.expect(45, { 'Down resolved': all });
  });
});

for (const [interval, forSeconds] of [
  ['5s', 90],
  ['70s', 0],
] as const)
  test(`only the minority's delay postpones the page of a group that runs every ${interval}`, () =>
    Outage.run({ rules: [{ ...down, for: `${forSeconds}s` }], group: { interval } }, async (outage) => {
      outage.lose('cutPower', 'node-2', 'node-3');
      outage.heat = undefined;
      await outage.expect(120, {});
      await outage.expect(22, { 'Down fires': all });
    }));

test('a node that is cut off for less than the delay pages for no target', () =>
  Outage.run({ rules: [down] }, async (outage) => {
    const { cluster } = outage.scene;
    cluster.network.cut('node-1');
    cluster.world.egress.faultOf = (node) => (node === 'node-1' ? 'dropped' : undefined);
    await outage.expect(90, {});
    cluster.network.mend('node-1');
    cluster.world.egress.faultOf = () => undefined;
    await outage.expect(60, {});
  }));

test('a node that is cut off for longer than the delay starts no alert from a sample from before the cut', () => {
  const rules = [
    { alert: 'Silent', expr: 'time() - heartbeat > 60', for: '1m' },
    { alert: 'Queue', expr: 'queue_length > 100', for: '1m' },
    { alert: 'Window', expr: 'last_over_time(queue_length[3m]) > 100', for: '1m' },
  ];
  return Outage.run({ rules }, async (outage) => {
    const { scene } = outage;
    const values = (length: number) => () => ({ heartbeat: scene.nowMs / 1000, queue_length: length });
    await outage.send(10, values(0));
    // No evaluation sees this sample before the cut, so no alert is pending yet.
    await outage.send(0.2, values(200));
    scene.cluster.network.cut('node-1');
    await outage.send(165, values(0));
    scene.cluster.network.mend('node-1');
    await outage.send(30, values(0));
    await outage.expect(0, {});
  });
});

test('a condition that comes and goes during a hold does not page', () =>
  Outage.run({ rules: [down], copies: 1 }, async (outage) => {
    outage.lose('kill', 'node-3');
    for (let i = 0; i < 5; i++) {
      outage.heat = undefined;
      await outage.expect(20, {});
      outage.heat = 0;
      await outage.expect(10, {});
    }
  }));

test('a window pages once it no longer reaches into the missing data, and a recorded series does not', () => {
  const rules = [
    { alert: 'Window', expr: 'min_over_time(heat[30s]) > 0' },
    { record: 'total', expr: 'sum(heat)' },
    { alert: 'Recorded', expr: 'total == 0', for: '1m' },
  ];
  return Outage.run({ rules, copies: 1 }, async (outage) => {
    outage.lose('kill', 'node-3');
    outage.heat = 1;
    await outage.expect(25, {});
    await outage.expect(30, { 'Window fires': all });
    await outage.expect(30, {});
  });
});
