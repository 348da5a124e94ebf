import assert from 'node:assert/strict';
import test from 'node:test';
import type { RuleConfig, RuleGroupConfig } from '../../alerts/rules/index.ts';
import { groupConfig, ruleConfig, vector } from '../../alerts/rules/testing/world.ts';
import { singleEntry } from '../../cluster/index.ts';
import { DeterministicScheduler, MemoryNetwork, testWorld } from '../../lib/runtime/testing/index.ts';
import { RuleCluster, RuleNode, testRuleOptions } from './testing/rule_node.ts';

const intervalMs = 10_000;
const alert = (expr: string): RuleConfig => ruleConfig({ alert: 'Down', expr, keepFiringForMs: 600_000 });
const general = (file: string, ...exprs: string[]): RuleGroupConfig =>
  groupConfig(exprs.map(alert), { name: 'general', file, intervalMs });

/** Two nodes and 16 shards, all owned by one of them. An expression returns one series, named after its first letter. */
class World {
  readonly cluster = new RuleCluster();
  readonly failing = new Set<string>();
  readonly #scheduler = new DeterministicScheduler(5);
  readonly #network = new MemoryNetwork(this.#scheduler);
  readonly #nodes = ['n0', 'n1'].map((id) => this.#node(id));
  #version = 0;

  #node(id: string): RuleNode {
    const scheduler = this.#scheduler;
    const query = async (expr: string) => ({
      vector: this.failing.has(expr) ? vector([{ instance: expr.slice(0, 1) }, 1]) : [],
      warnings: [],
      incomplete: false,
    });
    return new RuleNode({
      id,
      clock: scheduler.clock,
      cluster: this.cluster,
      transport: this.#network.transport(id),
      system: testWorld({ scheduler, name: id }).system,
      sources: { query, append: async () => undefined },
    });
  }

  /** The nodes keep their files in different directories. */
  configure(groups: readonly RuleGroupConfig[], nodes: readonly number[] = [0, 1]): void {
    for (const i of nodes) {
      const own = groups.map((group) => ({ ...group, file: `/node-${i}/${group.file}` }));
      this.#nodes[i]?.manager.configure(own, testRuleOptions);
    }
  }

  get standby(): number {
    return this.#version % 2;
  }

  /** Gives all shards to the other node, which then has only the replicated state. */
  move(): void {
    const owner = `n${this.standby}`;
    const version = ++this.#version;
    const shards = Array.from({ length: 16 }, () => singleEntry(owner, version));
    for (const { manager } of this.#nodes) manager.setTable({ version, shards });
  }

  /** Moves the only stored alert to another key, and the groups to the other node, which has to find it there. */
  restartFrom(key: string): void {
    const { entries } = this.cluster;
    const [entry] = entries.values();
    assert.ok(entry);
    entries.clear();
    entries.set(key, { ...entry, key });
    this.move();
  }

  /** Lets two intervals pass, and lists the firing alerts as `expression:instance`. */
  async firing(): Promise<string[]> {
    await this.#scheduler.runFor(2 * intervalMs);
    const views = await this.#scheduler.runUntilSettled(Promise.all(this.#nodes.map((node) => node.views())));
    return views
      .flat()
      .flatMap(({ rules }) => rules)
      .flatMap((rule) =>
        rule.type === 'alerting'
          ? (rule.alerts ?? []).map(({ labels }) => `${rule.query}:${labels['instance']}`)
          : [],
      )
      .sort();
  }

  /** Starts the groups with an alert of `expr` that only `keep_firing_for` holds. */
  async hold(groups: readonly RuleGroupConfig[], expr: string): Promise<void> {
    this.configure(groups);
    this.move();
    this.failing.add(expr);
    await this.firing();
    this.failing.clear();
    assert.deepEqual(await this.firing(), [`${expr}:${expr[0]}`]);
  }

  async outlastHold(): Promise<void> {
    await this.#scheduler.runFor(600_000);
  }
}

const own = general('a.yml', 'a');

for (const [title, changed] of [
  ['another file with a group of its name', [own, general('b.yml', 'b')]],
  ['a file of the same name in another directory', [general('team/a.yml', 'b'), own]],
  ['a rule with its name and labels before it', [general('a.yml', 'b', 'a')]],
  ['a new name for its file', [general('c.yml', 'a')]],
] as const) {
  test(`a held alert outlasts ${title}, and does not return once it has ended`, async () => {
    const world = new World();
    await world.hold([own], 'a');
    for (const groups of [changed, [own], changed]) {
      world.configure(groups);
      assert.deepEqual(await world.firing(), ['a:a']);
      world.move();
      assert.deepEqual(await world.firing(), ['a:a']);
    }
    assert.equal(new Set(world.cluster.posted.map(({ startsAt }) => startsAt)).size, 1);
    await world.outlastHold();
    world.configure([own]);
    world.move();
    assert.deepEqual(await world.firing(), []);
  });
}

test('a group keeps running while only one node has a second group of its name', async () => {
  const world = new World();
  await world.hold([own], 'a');
  world.configure([own, general('b.yml', 'b')], [world.standby]);
  for (const _ of [0, 1]) {
    world.move();
    assert.deepEqual(await world.firing(), ['a:a']);
  }
});

test('the alerts of a removed group do not pass to another group of its name', async () => {
  const world = new World();
  const other = general('b.yml', 'b');
  await world.hold([own, other], 'a');
  world.configure([other]);
  await world.firing();
  world.move();
  assert.deepEqual(await world.firing(), []);
  assert.equal(world.cluster.entries.size, 0);
});

test('a rule that is edited before it moves keeps its alerts, under one key', async () => {
  const world = new World();
  await world.hold([own], 'a');
  world.configure([general('a.yml', 'a > 1')], [world.standby]);
  world.move();
  assert.deepEqual(await world.firing(), ['a > 1:a']);
  assert.equal(world.cluster.entries.size, 1);
});

test('a rule does not take the alerts of an edited rule with the same name and labels', async () => {
  const world = new World();
  const other = general('b.yml', 'b');
  await world.hold([own, other], 'a');
  world.configure([general('a.yml', 'a > 1'), other], [world.standby]);
  world.move();
  assert.ok(!(await world.firing()).includes('b:a'));
});

// The keys are those that release 0.2.0 wrote for this alert.
for (const [title, groups, key] of [
  ['a group', [own], 'fs6esyw1UeMy/P9JosKxS_Gov/yMAgqoin95xr'],
  ['the second of two equal rules', [general('a.yml', 'b', 'a')], 'fs6esyw1UeMy/q7sKVpXnwa-R/yMAgqoin95xr'],
  ['one of two groups of a name', [own, general('b.yml', 'b')], '3hhZ_VI-IKxD/P9JosKxS_Gov/yMAgqoin95xr'],
] as const) {
  test(`state of release 0.2.0 carries over for ${title}`, async () => {
    const world = new World();
    await world.hold(groups, 'a');
    world.restartFrom(key);
    assert.deepEqual(await world.firing(), ['a:a']);
    assert.equal(world.cluster.entries.size, 1);
    assert.ok(!world.cluster.entries.has(key));
    world.move();
    assert.deepEqual(await world.firing(), ['a:a']);
  });
}

test('state that release 0.2.0 left under a former ID of the group never returns', async () => {
  const world = new World();
  const both = [own, general('b.yml', 'b')];
  await world.hold([own], 'a');
  world.restartFrom('3hhZ_VI-IKxD/P9JosKxS_Gov/yMAgqoin95xr');
  await world.firing();
  world.configure(both);
  world.move();
  assert.deepEqual(await world.firing(), []);
});
