import assert from 'node:assert/strict';
import test from 'node:test';
import type { PostedAlert, QueryResponse, RuleGroupConfig } from '../../alerts/rules/index.ts';
import { groupConfig, ruleConfig } from '../../alerts/rules/testing/world.ts';
import { type ShardTable, singleEntry } from '../../cluster/index.ts';
import { Problems } from '../../lib/base/index.ts';
import { isStaleNaN, Labels, type WriteBatch } from '../../lib/model/index.ts';
import { DeterministicScheduler, MemoryNetwork, testWorld } from '../../lib/runtime/testing/index.ts';
import { testRuleOptions as options, RuleCluster, RuleNode } from './testing/rule_node.ts';

const intervalMs = 10_000;
const recording = (record: string): RuleGroupConfig =>
  groupConfig([ruleConfig({ record, expr: 'up' })], { intervalMs });
const alerting = groupConfig([ruleConfig({ alert: 'Down', expr: 'up == 0' })], { intervalMs });

const tableOf = (version: number, owner: string, ...holders: string[]): ShardTable => ({
  version,
  shards: [singleEntry(owner, version, holders)],
});

interface Node extends RuleNode {
  /** Evaluations that began, by expression. */
  readonly evaluated: string[];
  readonly written: string[];
  readonly alerts: PostedAlert[];
}

class World {
  readonly scheduler = new DeterministicScheduler(3);
  readonly #cluster = new RuleCluster();
  readonly #network = new MemoryNetwork(this.scheduler);
  /** Evaluations that run at this moment, on all nodes together. */
  running = 0;
  runningMax = 0;
  /** Queries wait for this promise. */
  gate: Promise<void> = Promise.resolve();

  node(id: string): Node {
    const { system } = testWorld({ scheduler: this.scheduler, name: id });
    const [evaluated, written]: [string[], string[]] = [[], []];
    const sources = {
      query: async (expr: string): Promise<QueryResponse> => {
        evaluated.push(expr);
        this.running++;
        this.runningMax = Math.max(this.runningMax, this.running);
        await this.gate;
        this.running--;
        const vector = [{ labels: Labels.fromRecord({ instance: 'i' }), value: 1 }];
        return { vector, warnings: [], incomplete: false };
      },
      append: async ({ series, refs, values }: WriteBatch): Promise<void> => {
        for (const [i, ref] of refs.entries()) {
          const shown = isStaleNaN(values, i) ? 'stale' : values[i];
          written.push(`${series.at(ref)?.get('__name__')}=${shown}`);
        }
      },
    };
    const [transport, { clock }] = [this.#network.transport(id), this.scheduler];
    const node = new RuleNode({ id, system, transport, clock, cluster: this.#cluster, sources });
    return Object.assign(node, { evaluated, written, alerts: this.#cluster.posted });
  }

  async run(forMs: number): Promise<void> {
    await this.scheduler.runFor(forMs);
  }
}

test('a group runs on the node that the table names and nowhere else', async () => {
  const world = new World();
  const [a, b] = [world.node('a'), world.node('b')];
  for (const { manager } of [a, b]) {
    manager.configure([recording('r')], options);
    manager.setTable(tableOf(1, 'a'));
  }
  await world.run(intervalMs * 3);
  assert.equal(a.evaluated.length, 3);
  assert.equal(b.evaluated.length, 0);
  assert.equal((await world.scheduler.runUntilSettled(a.views())).length, 1);
});

test('a group that moves is never evaluated twice, and writes no staleness markers on the way', async () => {
  const world = new World();
  const [a, b] = [world.node('a'), world.node('b')];
  for (const { manager } of [a, b]) {
    manager.configure([recording('r')], options);
    manager.setTable(tableOf(1, 'a'));
  }
  await world.run(intervalMs * 2);
  // The new owner learns of the move long before the old one does.
  b.manager.setTable(tableOf(2, 'b', 'a'));
  await world.run(intervalMs);
  a.manager.setTable(tableOf(2, 'b', 'a'));
  await world.run(intervalMs * 2);
  assert.equal(a.evaluated.length, 2);
  assert.equal(b.evaluated.length, 3);
  assert.equal(world.runningMax, 1);
  assert.deepEqual(new Set([...a.written, ...b.written]), new Set(['r=1']));
});

test('a reload that leaves a group alone does not disturb it; a changed one goes on with its state', async () => {
  const world = new World();
  const { manager, alerts, written } = world.node('a');
  manager.configure([alerting], options);
  manager.setTable(tableOf(1, 'a'));
  await world.run(intervalMs);
  const [first] = alerts;
  manager.configure([alerting], options);
  manager.configure([{ ...alerting, limit: 10 }], options);
  await world.run(intervalMs * 7);
  assert.ok(alerts.length > 1);
  assert.ok(
    alerts.every(({ startsAt }) => startsAt === first?.startsAt),
    'the same incident',
  );
  assert.ok(written.every((line) => !line.endsWith('stale')));
});

test('a reload in the middle of an evaluation loses none of its results', async () => {
  const world = new World();
  const { manager, written, evaluated, leases } = world.node('a');
  manager.configure([recording('r')], options);
  manager.setTable(tableOf(1, 'a'));
  let open: () => void = () => undefined;
  world.gate = new Promise((resolve) => {
    open = resolve;
  });
  await world.run(intervalMs);
  assert.equal(evaluated.length, 1);
  manager.configure([recording('other')], options);
  await world.run(10);
  open();
  await world.run(intervalMs);
  assert.deepEqual(written, ['r=1', 'other=1']);
  assert.deepEqual(leases, ['wrote r', 'close r', 'wrote other']);
});

test('a group that is not configured any more stops, and leaves its markers to the staleness module', async () => {
  const world = new World();
  const node = world.node('a');
  const { manager, written, evaluated } = node;
  manager.configure([recording('r')], options);
  manager.setTable(tableOf(1, 'a'));
  await world.run(intervalMs);
  manager.configure([], options);
  await world.run(intervalMs * 3);
  assert.deepEqual(written, ['r=1']);
  assert.deepEqual(node.leases, ['wrote r', 'close r']);
  assert.equal(evaluated.length, 1);
  assert.deepEqual(await world.scheduler.runUntilSettled(node.views()), []);
});

test('a new leader is sent every active alert at once', async () => {
  const world = new World();
  const { manager, alerts } = world.node('a');
  manager.configure([alerting], options);
  manager.setTable(tableOf(1, 'a'));
  await world.run(intervalMs);
  assert.equal(alerts.length, 1);
  manager.resendAlerts();
  await world.run(100);
  assert.equal(alerts.length, 2);
});

test('a group that moves away takes its metrics off the node', async () => {
  const world = new World();
  const { manager, registry } = world.node('a');
  manager.configure([alerting], options);
  for (const [version, owner] of ['a', 'b'].entries()) {
    manager.setTable(tableOf(version + 1, owner));
    await world.run(intervalMs);
    assert.equal((await registry.metrics()).includes('rule_group="'), owner === 'a');
  }
});

test('a rule that has failed for a minute is a problem of the node until it recovers', async () => {
  const world = new World();
  const { manager, registry } = world.node('a');
  const messages = (): string[] =>
    Problems.of(registry)
      .list()
      .map(({ message }) => message);
  manager.configure([recording('r')], options);
  manager.setTable(tableOf(1, 'a'));
  world.gate = Promise.reject(new Error('too many samples'));
  world.gate.catch(() => undefined);
  await world.run(intervalMs * 3);
  assert.deepEqual(messages(), []);
  await world.run(intervalMs * 4);
  assert.deepEqual(messages(), ['Rule "r" of group "group" in rules.yml fails: too many samples']);
  world.gate = Promise.resolve();
  await world.run(intervalMs);
  assert.deepEqual(messages(), []);
});
