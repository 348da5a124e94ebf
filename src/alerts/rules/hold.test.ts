import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { CodedError, Registry } from '../../lib/base/index.ts';
import { Labels, Matcher, MatchType } from '../../lib/model/index.ts';
import {
  ExecutionError,
  MemoryLimitError,
  NodeMemoryError,
  QueryTimeoutError,
  TooManySamplesError,
} from '../../lib/promql/index.ts';
import type { RuleGroupConfig } from './config.ts';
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
  isDiskFull = false;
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
    metricsRead: (expr) => [expr.split(' ')[0] as string],
    holdReason: () => (this.isDiskFull ? 'a disk is full' : undefined),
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

  /**
   * Runs the group's evaluations and retries from time 0 on, as its actor does. Returns each change of the rule's state, such as
   * `firing at 90`. All times are in seconds.
   */
  async changes(
    group: RuleGroup,
    untilSeconds: number,
    resultAt: (seconds: number) => VectorSample[] | QueryResponse,
  ): Promise<string[]> {
    const changes = [];
    for (let slotMs = 0, state = 'inactive'; ;) {
      const timeMs = Math.min(slotMs, group.nextRetryMs);
      if (timeMs > untilSeconds * 1000) return changes;
      this.nowMs = timeMs;
      this.answers.set('up == 0', resultAt(timeMs / 1000));
      const { signal } = new AbortController();
      await (timeMs === slotMs ? group.evaluate(slotMs, signal) : group.retry(timeMs, signal));
      if (timeMs === slotMs) slotMs += group.schedule.intervalMs;
      const before = state;
      state = group.alertingRules[0]?.state ?? '';
      if (state !== before) changes.push(`${state} at ${timeMs / 1000}`);
    }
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
  const scene = new Scene();
  const group = scene.groupOf({}, { forMs: 3 * minute });
  assert.equal(await scene.states(group, 2, down), 'pp');
  assert.equal(await scene.states(group, 3, incomplete), 'ppp');
  assert.equal(await scene.states(group, 3, down), 'pff');
});

test('the time of a full disk does not count towards `for`, however long it lasts', async () => {
  const scene = new Scene();
  const group = scene.groupOf({}, { forMs: 3 * minute });
  assert.equal(await scene.states(group, 2, down), 'pp');
  scene.isDiskFull = true;
  assert.equal(await scene.states(group, 20, down), 'p'.repeat(20));
  scene.isDiskFull = false;
  assert.equal(await scene.states(group, 3, down), 'pff');
});

test('`keep_firing_for` starts again after a hold, during which the condition may have been true', async () => {
  for (const cause of ['shard', 'disk', 'partial_data'] as const)
    for (const held of [1, 3]) {
      const scene = new Scene();
      const part = cause === 'partial_data' ? ({ partialData: 'hold' } as const) : {};
      const group = scene.groupOf(part, { keepFiringForMs: 3 * minute });
      await scene.states(group, 1, down);
      assert.equal(await scene.states(group, 2, []), 'ff');
      scene.isDiskFull = cause === 'disk';
      assert.equal(await scene.states(group, held, incomplete), 'f'.repeat(held));
      scene.isDiskFull = false;
      assert.equal(await scene.states(group, 4, []), 'fffi', `${cause}, ${held} evaluations`);
    }
});

test('repeated holds extend `keep_firing_for` by five minutes at most, unless they have no limit', async () => {
  const resultAt = (seconds: number) => (seconds === 0 ? down : seconds % 120 === 0 ? incomplete : []);
  for (const [part, ends] of [
    [{}, ['inactive at 540']],
    [{ partialData: 'hold' }, []],
  ] as const) {
    const scene = new Scene();
    const group = scene.groupOf(part, { keepFiringForMs: 3 * minute });
    assert.deepEqual(await scene.changes(group, 1_200, resultAt), ['firing at 0', ...ends]);
  }
});

test('any pattern of incomplete results delays firing and resolving by five minutes at most', async () => {
  const cases = fc.record({
    interval: fc.constantFrom(15, 40, 60, 120, 240, 300, 600),
    forSeconds: fc.constantFrom(0, 60, 600),
    keepSeconds: fc.constantFrom(0, 0, 120),
    isSkipped: fc.boolean(),
    // The lengths of the complete and the incomplete periods, which alternate and repeat.
    periods: fc.array(fc.tuple(fc.constantFrom(10, 30, 200), fc.constantFrom(20, 100, 280, 500)), {
      minLength: 1,
      maxLength: 4,
    }),
  });
  const check = fc.property(cases, async ({ interval, forSeconds, keepSeconds, isSkipped, periods }) => {
    const lacksData = periods.flatMap(([whole, partial]) => [
      ...Array(whole).fill(false),
      ...Array(partial).fill(true),
    ]);
    const times = async (isHealthy: boolean): Promise<number[]> => {
      const scene = Object.assign(new Scene(), { isSkipped: isSkipped && !isHealthy });
      const rule = { forMs: forSeconds * 1000, keepFiringForMs: keepSeconds * 1000 };
      const changes = await scene.changes(
        scene.groupOf({ intervalMs: interval * 1000 }, rule),
        3_700,
        (seconds) => ({
          vector: seconds >= 500 && seconds < 2_350 ? down : [],
          incomplete: !isHealthy && lacksData[seconds % lacksData.length],
          warnings: [],
        }),
      );
      return changes.filter((one) => !one.startsWith('pending')).map((one) => Number(one.split(' ')[2]));
    };
    const [expected, found] = [await times(true), await times(false)];
    assert.deepEqual([expected.length, found.length], [2, 2]);
    for (const [i, seconds] of expected.entries())
      assert.ok(Math.abs((found[i] as number) - seconds) <= 300, `${found} instead of ${expected}`);
  });
  await fc.assert(check, { numRuns: 150 });
});

test('repeated holds start no alert that only incomplete results have', async () => {
  for (const intervalMs of [15_000, 10 * minute]) {
    const scene = new Scene();
    const resultAt = (seconds: number) => (seconds % 120 < 105 ? { ...incomplete, vector: down } : []);
    assert.deepEqual(await scene.changes(scene.groupOf({ intervalMs }), 3_600, resultAt), []);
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

test('a hold ends after five minutes, whatever the interval is', async () => {
  for (const [interval, resolved] of [
    [40, 1_480],
    [120, 1_500],
    [300, 1_500],
    [600, 1_500],
  ] as const)
    for (const result of [incomplete, []]) {
      const scene = Object.assign(new Scene(), { isSkipped: true });
      const group = scene.groupOf({ intervalMs: interval * 1000 });
      const changes = await scene.changes(group, 2_000, (seconds) => (seconds < 1_200 ? down : result));
      assert.deepEqual(changes, ['firing at 0', `inactive at ${resolved}`]);
    }
});

test('a retry counts as the evaluation that was held, so it does not change when `for` ends', async () => {
  for (const forMs of [minute, 10 * minute]) {
    const scene = new Scene();
    const group = scene.groupOf({ intervalMs: 10 * minute }, { forMs });
    const changes = await scene.changes(group, 700, (seconds) => (seconds < 88 ? incomplete : down));
    assert.deepEqual(changes, ['pending at 90', 'firing at 600']);
  }
});

test('a retry first evaluates the held recording rules that the alert reads', async () => {
  const scene = new Scene();
  const records = ['up', 'unread'].map((record) => ruleConfig({ record, expr: 'raw' }));
  const group = scene.groupOf({
    intervalMs: 10 * minute,
    rules: [...records, ruleConfig({ alert: 'Down' })],
  });
  await scene.changes(group, 100, (seconds) => {
    scene.answers.set('raw', seconds < 10 ? incomplete : down);
    return seconds < 10 ? incomplete : [];
  });
  assert.deepEqual(scene.written, ['up{instance="a"}@10000=0']);
  assert.deepEqual(scene.queried.slice(-2), ['raw@10000', 'up == 0@10000']);
});

test('a group with a long interval repeats a failed post within seconds', async () => {
  const scene = new Scene();
  const group = scene.groupOf({ intervalMs: 10 * minute });
  await scene.changes(group, 100, (seconds) => {
    scene.sinkError = seconds < 10 ? new Error('no leader') : undefined;
    return down;
  });
  assert.deepEqual([scene.sent.length, scene.nowMs, scene.queried.length], [1, 10_000, 1]);
});

test('a rule whose query fails renews its alerts, unless it would fail in Prometheus too', async () => {
  const duplicates = vector([{ __name__: 'a' }, 1], [{ __name__: 'b' }, 1]);
  for (const [result, isRenewed] of [
    [new NodeMemoryError(), true],
    [new MemoryLimitError(1), true],
    [new TooManySamplesError(), true],
    [new QueryTimeoutError('query execution'), true],
    [new CodedError('unavailable', 'a worker has stopped'), true],
    [new ExecutionError('many-to-many matching not allowed'), false],
    [duplicates, false],
  ] as const) {
    const scene = new Scene();
    const group = scene.groupOf({ intervalMs: 2 * minute });
    await scene.states(group, 1, down);
    assert.equal(await scene.states(group, 10, result), 'f'.repeat(10));
    const lifetimes = scene.sent.map(({ endsAt }) => Date.parse(endsAt) - scene.nowMs);
    assert.deepEqual(lifetimes, isRenewed ? [8 * minute] : [], String(result));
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
