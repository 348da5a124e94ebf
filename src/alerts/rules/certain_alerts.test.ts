import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, type SeriesColumns } from '../../lib/model/index.ts';
import type { RuleGroupConfig } from './config.ts';
import type { RuleGroupDeps } from './group_deps.ts';
import { unsharedState } from './shared_state.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';

const stepMs = 10_000;
const down = vector([{ instance: 'a' }, 0]);

/**
 * Runs a rule with `for: 30s`, one letter for each step. `+` and `-` are complete results with and without the alert. Of the
 * incomplete results, `c` has it for certain, `?` has it in doubt, and `0` lacks it. At `s` the rule is suspended while
 * the alert is certain, and at `.` while there is none. Returns the first letter of the rule's state after each step.
 */
async function states(steps: string, part: Partial<RuleGroupConfig> = {}, deps: Partial<RuleGroupDeps> = {}) {
  const world = new RuleWorld();
  const shared = { ...unsharedState, ...deps.shared };
  shared.loadState = async () => void Object.assign(shared, { mustLoadState: false });
  const letterAt = (timeMs: number): string => steps[timeMs / stepMs - 100] ?? '-';
  const group = world.group(
    groupConfig([ruleConfig({ alert: 'Down', forMs: 3 * stepMs })], { intervalMs: stepMs, ...part }),
    {},
    {
      metricsRead: () => ['up'],
      certainResults: async (_, timeMs) => ('+cs'.includes(letterAt(timeMs)) ? down : []),
      ...deps,
      shared,
    },
  );
  let letters = '';
  for (const [i, letter] of [...steps].entries()) {
    shared.isSuspended = 's.'.includes(letter);
    const found = '+c?'.includes(letter) ? down : [];
    world.answers.set('up == 0', { vector: found, incomplete: 'c?0'.includes(letter), warnings: [] });
    await world.at(group, (100 + i) * stepMs);
    letters += group.alertingRules[0]?.state[0];
  }
  return letters;
}

for (const [title, steps, expected] of [
  ['a certain alert starts and fires in a hold, and resolves after it', '-cccc00-', 'ipppfffi'],
  ['an alert that is in doubt does not start', '-????', 'iiiii'],
  ['a pending alert fires on time in a hold', '++cc', 'pppf'],
  ['a hold takes no time from an alert that was certain throughout', '+cc+', 'pppf'],
  ['an alert that began in a hold starts anew after a step without it', '-cc0cccc', 'ippipppf'],
  ['an older alert needs a whole `for` after a step without it', '++0cccc', 'ppppppf'],
  ['the steps of a suspension count towards `for`', '-sss+', 'iiiif'],
  ['only the last run of a suspension counts', '-ss.s+++', 'iiiiippf'],
] as const)
  test(title, async () => assert.equal(await states(steps), expected));

test('a single certain step does not renew the wait of a resolution that missing data has delayed', async () => {
  const rules = [ruleConfig({ alert: 'Down', forMs: 3 * stepMs, keepFiringForMs: 6 * stepMs })];
  const flapping = (blip: string): Promise<string> =>
    states(`++++-${'0000-'.repeat(3)}0${blip}00-${'0000-'.repeat(6)}`, { rules });
  const plain = await flapping('0');
  assert.match(plain, /^pppf+i+$/);
  assert.equal(await flapping('c'), plain);
});

test('steps from before the rules changed do not count', async () => {
  assert.equal(await states('-sss+++', {}, { configuredAtMs: () => 103 * stepMs }), 'iiiippf');
});

test('no alert is certain in a group that asks to hold, or in a rule that reads recorded series', async () => {
  assert.equal(await states('-cccc', { partialData: 'hold' }), 'iiiii');
  assert.equal(await states('-cccc', {}, { expressionsOf: () => ['sum(raw)'] }), 'iiiii');
});

test('after a move, an alert continues its stored state only if it is known to have lasted', async () => {
  const stateOf = (instance: string, lastStep: number): SeriesColumns => ({
    labels: Labels.fromRecord({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', instance }),
    timestamps: Float64Array.of(lastStep * stepMs),
    values: Float64Array.of((90 * stepMs) / 1000),
  });
  for (const [series, steps, expected] of [
    [[stateOf('a', 99)], 'c', 'f'],
    [[stateOf('a', 97), stateOf('b', 99)], 'c', 'p'],
    [[stateOf('a', 97)], 'c+', 'pp'],
  ] as const) {
    const shared = { ...unsharedState, mustLoadState: true };
    const readSeries = async () => ({ series, incomplete: true });
    assert.equal(await states(steps, {}, { shared, readSeries }), expected);
  }
});
