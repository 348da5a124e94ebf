import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import type { AlertingRule } from './alerting_rule.ts';
import { defaultRestoreOptions, restoreForState } from './restore.ts';
import { resumeRule } from './resume.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';

const hourMs = 3_600_000;
const signal = new AbortController().signal;
const instances = Array.from({ length: 4096 }, (_, i) => ({ instance: `${i}` }));
const series = instances.map((labels) => ({
  labels: Labels.fromRecord({ __name__: 'ALERTS_FOR_STATE', alertname: 'A', ...labels }),
  timestamps: Float64Array.of(hourMs),
  values: Float64Array.of(0),
}));
const readSeries = async () => ({ series, incomplete: false });

/** A rule on a clock by which every slice is used up. `pauses` has its number of alerts at each pause. */
function slowRule() {
  const pauses: number[] = [];
  let monotonicMs = 0;
  const clock: Clock = {
    nowMs: () => hourMs,
    monotonicMs: () => (monotonicMs += 10),
    after: (delayMs, run) => {
      if (delayMs > 0) return { cancel: () => undefined };
      pauses.push(rule.alerts.length);
      const immediate = setImmediate(run);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
  const world = new RuleWorld();
  world.answers.set('up == 0', vector(...instances.map((labels) => [labels, 0] as const)));
  const group = world.group(groupConfig([ruleConfig({ alert: 'A', forMs: hourMs })]), {}, { clock });
  const rule = group.alertingRules[0] as AlertingRule;
  return { world, group, rule, clock, pauses };
}

test('a rule pauses while it merges thousands of new alerts', async () => {
  const { world, group, pauses } = slowRule();
  await world.at(group, hourMs);
  assert.deepEqual([...new Set(pauses)], [0, 1024, 2048, 3072, 4096]);
});

test('a rule pauses while it reads the `for` state of thousands of alerts after an outage', async () => {
  const { rule, clock, pauses } = slowRule();
  assert.deepEqual(await restoreForState(rule, clock, readSeries, defaultRestoreOptions, signal), {
    retry: false,
  });
  assert.equal(pauses.length, 4);
});

test('a rule pauses while it resumes thousands of alerts after a move', async () => {
  const { rule, clock, pauses } = slowRule();
  const times = { timeMs: hourMs, slotMs: hourMs, intervalMs: 60_000 };
  await resumeRule(rule, {
    ...defaultRestoreOptions,
    ...times,
    servingSinceMs: 0,
    readSeries,
    clock,
    signal,
  });
  assert.equal(rule.inheritedActiveAtMs?.size, instances.length);
  assert.equal(pauses.length, 4);
});
