import assert from 'node:assert/strict';
import test from 'node:test';
import { confinementOf, type RuleConfig, type RuleGroupConfig } from '../../alerts/rules/index.ts';
import { groupConfig, ruleConfig, vector } from '../../alerts/rules/testing/world.ts';
import { singleEntry } from '../../cluster/index.ts';
import { DeterministicScheduler, MemoryNetwork, testWorld } from '../../lib/runtime/testing/index.ts';
import { RuleCluster, RuleNode, testRuleOptions } from './testing/rule_node.ts';

/** An expression returns one series, whose `instance` is its first letter. */
const down = (expr: string, severity = 'page'): RuleConfig =>
  ruleConfig({ alert: 'Down', expr, labels: { severity, host: '{{ $labels.instance }}' } });
const inFile = (name: string, ...rules: RuleConfig[]): RuleGroupConfig =>
  groupConfig(rules, { name, intervalMs: 60_000 });
const stored = (name: string, ...rules: RuleConfig[]): RuleGroupConfig => ({
  ...inFile(name, ...rules),
  namespace: 'shop',
});
const ofTenant = (tenant: string, rule: RuleConfig): RuleGroupConfig => ({
  ...stored(tenant, rule),
  tenant,
  confinement: confinementOf({ tenant, tenantLabel: 'tenant' }),
});

/** Lets the first groups fire, applies the changes a second apart, and lists what resolves within ten seconds. */
async function resolvedBy(first: RuleGroupConfig[], ...changes: RuleGroupConfig[][]): Promise<string[]> {
  const [scheduler, cluster] = [new DeterministicScheduler(5), new RuleCluster()];
  const query = async (expr: string) => ({
    vector: vector([{ instance: expr.slice(0, 1) }, 1]),
    warnings: [],
    incomplete: false,
  });
  const { manager } = new RuleNode({
    id: 'n',
    clock: scheduler.clock,
    cluster,
    transport: new MemoryNetwork(scheduler).transport('n'),
    system: testWorld({ scheduler, name: 'n' }).system,
    sources: { query, append: async () => undefined },
  });
  manager.configure(first, testRuleOptions);
  manager.setTable({ version: 1, shards: Array.from({ length: 16 }, () => singleEntry('n', 1)) });
  await scheduler.runFor(130_000);
  assert.ok(cluster.posted.some(({ isFiring }) => isFiring));
  for (const groups of changes) {
    manager.configure(groups, testRuleOptions);
    await scheduler.runFor(1_000);
  }
  await scheduler.runFor(9_000);
  return cluster.posted
    .filter(({ endsAt }) => Date.parse(endsAt) <= scheduler.clock.nowMs())
    .map(({ labels }) => [labels['tenant'], labels['instance'], labels['severity']].join(' ').trim());
}

test('the alerts of a deleted stored rule resolve at once, and those of its namesakes do not', async () => {
  const [a, b, ticket] = [down('a'), down('b'), down('a', 'ticket')];
  assert.deepEqual(await resolvedBy([stored('g', a, b)], [stored('g', b)]), ['a page']);
  assert.deepEqual(await resolvedBy([stored('g', a), stored('h', ticket)], [stored('h', ticket)]), [
    'a page',
  ]);
  assert.deepEqual(await resolvedBy([ofTenant('x', a), ofTenant('y', a)], [ofTenant('y', a)]), ['x a page']);
});

test('an alert does not resolve while another rule may raise it', async () => {
  const [a, edited, b] = [down('a'), down('a > 1'), down('b')];
  assert.deepEqual(await resolvedBy([stored('g', a, b)], [stored('g', edited, b)]), []);
  assert.deepEqual(await resolvedBy([stored('g', a, edited)], [stored('g', edited)]), []);
  assert.deepEqual(await resolvedBy([stored('g', a)], [inFile('h', a)]), []);
  // A tool moves a rule in two requests.
  assert.deepEqual(await resolvedBy([stored('g', a)], [], [stored('h', a)]), []);
});

test('the alerts of a rule that leaves its file expire, as in Prometheus', async () => {
  assert.deepEqual(await resolvedBy([inFile('g', down('a'))], []), []);
});
