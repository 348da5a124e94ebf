import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '../../lib/base/index.ts';
import { Labels, Matcher, MatchType } from '../../lib/model/index.ts';
import type { RuleGroupConfig } from './config.ts';
import { PartialDataError } from './errors.ts';
import type { RuleGroup } from './group.ts';
import type { RuleGroupDeps } from './group_deps.ts';
import { createRuleMetrics } from './metrics.ts';
import { ruleProblems } from './problems.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import type { QueryResponse, VectorSample } from './types.ts';

const minute = 60_000;
const down = vector([{ instance: 'a' }, 0]);
const incomplete = { vector: [], incomplete: true, warnings: ['node b is down'] };
const up = Labels.fromRecord({ __name__: 'up', job: 'j', instance: 'a' });

/** A group whose one input, `up`, is stored at time 0 only. */
class Scene extends RuleWorld {
  isSkipped = false;
  readonly registry = new Registry();
  readonly #deps: Partial<RuleGroupDeps> = {
    metrics: createRuleMetrics(this.registry),
    stepInputs: {
      plannedReads: async () => [
        { matchers: [Matcher.create(MatchType.Equal, '__name__', 'up')], fromMs: 0, toMs: 0 },
      ],
      hasOpenGaps: () => false,
      servingSinceMs: () => 0,
    },
    expressionsOf: () => [],
    readSeries: async ([name]) => ({
      series: name?.matches('up')
        ? [{ labels: up, timestamps: Float64Array.of(0), values: Float64Array.of(1) }]
        : [],
      incomplete: false,
    }),
    missingSamples: async () => ({
      refused: [],
      skipped: this.isSkipped ? [{ jobs: ['j'], instance: 'a', fromMs: 0, completeMs: this.nowMs }] : [],
    }),
  };

  groupOf(part: Partial<RuleGroupConfig> = {}, rule: Parameters<typeof ruleConfig>[0] = {}): RuleGroup {
    return this.group(groupConfig([ruleConfig({ alert: 'Down', ...rule })], part), {}, this.#deps);
  }

  /** The first letter of the rule's state after each of its next evaluations, which all have this result. */
  async states(
    group: RuleGroup,
    count: number,
    result: VectorSample[] | QueryResponse | Error,
  ): Promise<string> {
    this.answers.set('up == 0', result);
    let letters = '';
    while (letters.length < count) {
      await this.at(group, this.nowMs + group.schedule.intervalMs);
      letters += group.alertingRules[0]?.state[0];
    }
    return letters;
  }

  async counter(name: string): Promise<number> {
    return Number(new RegExp(`^${name}{.*} (\\d+)$`, 'm').exec(await this.registry.metrics())?.[1]);
  }
}

const status = (group: RuleGroup): string =>
  String(ruleProblems([group]).map(({ code, message }) => `${code}: ${message}`));

test('a rule keeps its state for five minutes of incomplete results, and then evaluates them and says so', async () => {
  const scene = new Scene();
  const group = scene.groupOf();
  await scene.states(group, 1, down);
  assert.equal(await scene.states(group, 1, incomplete), 'f');
  assert.match(status(group), /^rules_lack_data: Rule "Down" .* keeps its state.*node b is down/);
  assert.equal(await scene.states(group, 6, incomplete), 'ffffii');
  assert.match(status(group), /^rules_lack_data: Rule "Down" .* evaluates incomplete data.*node b is down/);
  assert.equal(await scene.states(group, 1, { ...incomplete, vector: down }), 'f');
  assert.equal(await scene.counter('torchring_rule_evaluations_held_total'), 5);
  assert.equal(await scene.counter('torchring_rule_evaluations_incomplete_total'), 3);
  await scene.states(group, 1, down);
  assert.equal(status(group), '');
  assert.equal(await scene.states(group, 6, incomplete), 'fffffi', 'a new outage has its own five minutes');
});

test('skipped scrapes delay a resolution by five minutes, counted anew for each incident', async () => {
  const scene = new Scene();
  const group = scene.groupOf();
  scene.isSkipped = true;
  for (const incident of [1, 2]) {
    assert.equal(await scene.states(group, 7, down), 'fffffff');
    assert.equal(await scene.states(group, 3, []), 'fff');
    await scene.states(group, 1, down);
    assert.equal(await scene.states(group, 7, []), 'fffffii');
    assert.equal(await scene.counter('torchring_rule_resolutions_delayed_total'), 8 * incident);
  }
});

test('a skipped scrape does not keep an alert pending', async () => {
  const scene = new Scene();
  const group = scene.groupOf({ intervalMs: 3_000 }, { forMs: 15_000 });
  let states = await scene.states(group, 3, down);
  scene.isSkipped = true;
  // The lookback finds the sample before the skipped scrape.
  states += await scene.states(group, 1, down);
  states += await scene.states(group, 2, []);
  states += await scene.states(group, 1, down);
  assert.equal(states, 'ppppiip');
});

test('the time for which a rule is held does not count towards `for`', async () => {
  for (const held of [incomplete, new PartialDataError(['a disk is full'])]) {
    const scene = new Scene();
    const group = scene.groupOf({}, { forMs: 3 * minute });
    assert.equal(await scene.states(group, 2, down), 'pp');
    assert.equal(await scene.states(group, 3, held), 'ppp');
    assert.equal(await scene.states(group, 3, down), 'pff');
  }
});

test('an unreadable shard, the skipped scrapes after it and a reload share the five minutes', async () => {
  const scene = new Scene();
  const [group, reloaded] = [scene.groupOf(), scene.groupOf()];
  scene.isSkipped = true;
  await scene.states(group, 1, down);
  assert.equal(await scene.states(group, 2, incomplete), 'ff');
  reloaded.inherit(group);
  assert.equal(await scene.states(reloaded, 1, incomplete), 'f');
  assert.equal(await scene.states(reloaded, 3, []), 'ffi');
});

test('a hold ends early if the next evaluation would come after its five minutes', async () => {
  for (const [minutes, expected] of [
    [2, 'ffi'],
    [5, 'fii'],
    [10, 'iii'],
  ] as const)
    for (const result of [incomplete, []]) {
      const scene = new Scene();
      const group = scene.groupOf({ intervalMs: minutes * minute });
      scene.isSkipped = true;
      await scene.states(group, 1, down);
      assert.equal(await scene.states(group, 3, result), expected);
    }
});

test('the hold begins when keep_firing_for has ended', async () => {
  const scene = new Scene();
  const group = scene.groupOf({}, { keepFiringForMs: 2 * minute });
  scene.isSkipped = true;
  await scene.states(group, 1, down);
  assert.equal(await scene.states(group, 8, []), 'fffffffi');
});

test('a group that asks to hold has no time limit, and one that asks to evaluate has no hold', async () => {
  for (const [partialData, letter] of [
    ['hold', 'f'],
    ['evaluate', 'i'],
  ] as const)
    for (const result of [incomplete, []]) {
      const scene = new Scene();
      const group = scene.groupOf({ partialData });
      scene.isSkipped = true;
      await scene.states(group, 1, down);
      assert.equal(await scene.states(group, 20, result), letter.repeat(20));
      assert.equal(status(group).includes('rules_lack_data'), partialData === 'hold');
    }
});

test('a recording rule stores no incomplete result, however long that lasts', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ record: 'down' })]));
  world.answers.set('up == 0', { ...incomplete, vector: down });
  for (let step = 1; step < 10; step++) assert.deepEqual(await world.at(group, step * minute), []);
});
