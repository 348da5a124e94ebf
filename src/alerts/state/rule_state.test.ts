import assert from 'node:assert/strict';
import { test } from 'node:test';
import { consumerOfEntry, type KeyedEntry } from '../../cluster/index.ts';
import { silentLogger } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { type Alert, type AlertingRule, pendingAlert } from '../rules/index.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from '../rules/testing/world.ts';
import { ReplicatedRuleState } from './rule_state.ts';
import { namespaceOf, RuleStateKeys } from './rule_state_keys.ts';

const config = groupConfig([ruleConfig({ alert: 'Storm', expr: 'many' }), ruleConfig({ alert: 'Small' })]);

/** The group on a node that saves its alerts in `entries`. */
async function started(entries: Map<string, KeyedEntry>, nowMs = 0) {
  const world = Object.assign(new RuleWorld(), { nowMs });
  const shared = new ReplicatedRuleState(
    () => 0,
    () => new RuleStateKeys({ id: 'group', config }, () => []),
    {
      authority: () => ({ epochs: [1], hasQuorum: true, mayActAlone: false, hasOtherMembers: true }),
      load: async (namespaces) =>
        [...entries.values()].filter(({ key }) => namespaces.includes(namespaceOf(key))),
      commit: async (updates) => {
        for (const one of updates)
          'put' in one ? entries.set(one.put.key, one.put) : entries.delete(one.remove);
      },
      clock: world.clock,
      log: silentLogger,
    },
  );
  const group = world.group(config, {}, { shared });
  await group.loadState();
  const [storm, small] = group.alertingRules as [AlertingRule, AlertingRule];
  return { world, group, shared, storm, small };
}

const alertOf = (id: number, state: Alert['state']): Alert => ({
  ...pendingAlert(Labels.fromRecord({ id: `${id}` }), 1, 0),
  state,
});

test('a move does not restart the hold of an alert', async () => {
  const entries = new Map<string, KeyedEntry>();
  const { shared, small } = await started(entries);
  const alert = alertOf(0, 'firing');
  small.replaceAlerts([alert]);
  await shared.save(small);
  alert.heldSinceMs = 1_000;
  await shared.save(small);
  assert.equal((await started(entries)).small.alerts[0]?.heldSinceMs, 1_000);
});

const minute = 60_000;

/** Evaluates the group on a new node, which gets an incomplete result unless there is a `vector`. Returns the effect of the hold. */
async function afterMove(entries: Map<string, KeyedEntry>, minutes: number, vector?: []): Promise<string> {
  const { world, group, small } = await started(entries, minutes * minute);
  world.answers.set('up == 0', vector ?? { vector: [], incomplete: true, warnings: ['node b is down'] });
  await world.at(group, minutes * minute);
  return small.hold.effect?.kind ?? 'none';
}

test('moves do not restart the five minutes of a rule, and a complete result does', async () => {
  const entries = new Map<string, KeyedEntry>();
  for (const minutes of [1, 3, 5]) assert.equal(await afterMove(entries, minutes), 'kept');
  for (const minutes of [6, 12, 18]) assert.equal(await afterMove(entries, minutes), 'evaluated');
  await afterMove(entries, 19, []);
  assert.deepEqual([...entries.keys()], []);
  assert.equal(await afterMove(entries, 20), 'kept');
});

test('a hold from before a long outage does not shorten the one after it', async () => {
  const entries = new Map<string, KeyedEntry>();
  assert.deepEqual([await afterMove(entries, 1), await afterMove(entries, 60)], ['kept', 'kept']);
});

test('a storm saves its firing alerts before its resolved ones, and is evicted apart from other rules', async () => {
  const entries = new Map<string, KeyedEntry>();
  const { shared, storm, small } = await started(entries);
  storm.replaceAlerts(
    Array.from({ length: 21_001 }, (_, id) => alertOf(id, id < 20_000 ? 'inactive' : 'firing')),
  );
  small.replaceAlerts([alertOf(0, 'firing')]);
  await Promise.all([shared.save(storm), shared.save(small)]);
  assert.equal((await started(entries)).storm.alerts.filter(({ state }) => state === 'firing').length, 1_001);
  assert.equal(new Set([...entries.values()].map((entry) => consumerOfEntry('rule', entry))).size, 2);
});

test('the alerts that begin in a storm of over 20,000 are replicated only once it has passed', async () => {
  const entries = new Map<string, KeyedEntry>();
  const { world, group } = await started(entries);
  const counts = [];
  for (const [step, length] of [1, 20_001, 3, 3].entries()) {
    world.answers.set('many', Array.from({ length }, (_, id) => vector([{ id: `${id}` }, 1])).flat());
    await world.at(group, (step + 1) * 2 * minute);
    const firing = world.sent.filter(({ isFiring }) => isFiring);
    counts.push([entries.size, firing.filter(({ isUnreplicated }) => !isUnreplicated).length, firing.length]);
  }
  assert.deepEqual(counts, [
    [1, 1, 1],
    [1, 1, 20_001],
    [1, 1, 3],
    [3, 3, 3],
  ]);
});
