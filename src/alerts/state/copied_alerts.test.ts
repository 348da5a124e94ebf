import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyedEntry } from '../../cluster/index.ts';
import { silentLogger } from '../../lib/base/index.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from '../rules/testing/world.ts';
import { type CopiedRule, copiedAlertUpdates } from './copied_alerts.ts';
import { ReplicatedRuleState, savedAlertOf } from './rule_state.ts';
import { RuleStateKeys } from './rule_state_keys.ts';

const minute = 60_000;
const config = groupConfig([ruleConfig({ alert: 'Down', expr: 'down', forMs: 30 * minute })]);

function listed(
  alerts: Record<string, [isFiring: boolean, activeAtMs: number]>,
  more: Partial<CopiedRule> = {},
): CopiedRule {
  return {
    file: '/elsewhere/rules.yml',
    group: config.name,
    name: 'Down',
    labels: {},
    isEvaluated: true,
    serverStartedMs: 0,
    alerts: Object.entries(alerts).map(([id, [isFiring, activeAtMs]]) => ({
      labels: { alertname: 'Down', id },
      annotations: {},
      isFiring,
      value: 1,
      activeAtMs,
      keepFiringSinceMs: undefined,
    })),
    ...more,
  };
}

class Saved {
  readonly entries = new Map<string, KeyedEntry>();

  /** Each argument is the rule on one server. Returns the number of updates. */
  copy(...rules: CopiedRule[]): number {
    const own = {
      groups: [config],
      intervalDefaultMs: minute,
      entries: [...this.entries.values()],
      nowMs: 0,
    };
    const updates = copiedAlertUpdates(
      rules.map((rule) => [rule]),
      own,
    );
    for (const one of updates)
      'put' in one ? this.entries.set(one.put.key, one.put) : this.entries.delete(one.remove);
    return updates.length;
  }

  get alerts(): string[] {
    const all = Array.from(this.entries.values(), savedAlertOf);
    return all
      .map(({ labels, state, activeAtMs }) => `${labels.get('id')} ${state} ${activeAtMs / minute}`)
      .sort();
  }
}

test('the copy has the alerts of all servers, and is written only when one changes', () => {
  const saved = new Saved();
  const second = listed({ a: [false, 20 * minute], b: [false, 25 * minute] });
  saved.copy(listed({ a: [true, minute] }), second);
  assert.deepEqual(saved.alerts, ['a firing 1', 'b pending 25']);
  assert.equal(saved.copy(listed({ a: [true, minute] }), second), 0);
  saved.copy(listed({}), listed({ b: [true, 25 * minute] }));
  assert.deepEqual(saved.alerts, ['b firing 25']);
});

test('a restart of Prometheus does not begin `for` again', () => {
  const saved = new Saved();
  saved.copy(listed({ a: [true, minute], b: [true, minute] }));
  const serverStartedMs = 40 * minute;
  saved.copy(listed({}, { isEvaluated: false }));
  saved.copy(listed({ a: [false, 41 * minute] }, { serverStartedMs }));
  assert.deepEqual(saved.alerts, ['a firing 1']);
  saved.copy(listed({ a: [false, 50 * minute] }, { serverStartedMs }));
  assert.deepEqual(saved.alerts, ['a pending 50']);
});

/** The first minute after the takeover at which the group sends each change. Its query finds only the alert `b`. */
async function sentAfterTakeover(lacksInputs: boolean): Promise<string[]> {
  const saved = new Saved();
  saved.copy(listed({ a: [true, minute], b: [false, 33 * minute] }));
  const world = new RuleWorld();
  const shared = new ReplicatedRuleState(
    () => 0,
    () => new RuleStateKeys({ id: 'group', config }, () => []),
    {
      authority: () => ({ epochs: [1], hasQuorum: true, mayActAlone: false, hasOtherMembers: false }),
      load: async () => [...saved.entries.values()],
      commit: async () => undefined,
      clock: world.clock,
      log: silentLogger,
    },
  );
  // No ALERTS_FOR_STATE has been imported.
  const readSeries = async () => ({ series: [], incomplete: false });
  const group = world.group(
    config,
    { resendDelayMs: 0, takenOver: { atMs: 60 * minute, lacksInputs } },
    { shared, readSeries },
  );
  world.answers.set('down', vector([{ id: 'b' }, 1]));
  const sent = new Map<string, number>();
  if (lacksInputs) {
    await group.resendAlerts(60 * minute, new AbortController().signal);
    assert.equal(world.sent.length, 1, 'the copy is sent before the first evaluation');
  }
  for (let minutes = 1; minutes <= 7; minutes++) {
    world.sent = [];
    await world.at(group, (60 + minutes) * minute);
    for (const { labels, isFiring } of world.sent) {
      const text = `${labels['id']} ${isFiring ? 'fires' : 'resolves'}`;
      sent.set(text, sent.get(text) ?? minutes);
    }
  }
  return Array.from(sent, ([text, minutes]) => `${text} ${minutes}`).sort();
}

test('a group continues the copied alerts, and renews them for five minutes if inputs are missing', async () => {
  assert.deepEqual(await sentAfterTakeover(false), ['a resolves 1', 'b fires 3']);
  assert.deepEqual(await sentAfterTakeover(true), ['a fires 1', 'a resolves 5', 'b fires 3']);
});
