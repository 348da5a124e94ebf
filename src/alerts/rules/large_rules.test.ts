import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay, Problems, Registry, refusalReporter, silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { AlertMemory } from './alert_memory.ts';
import type { RuleGroup } from './group.ts';
import type { RuleGroupDeps } from './group_deps.ts';
import { createRuleMetrics } from './metrics.ts';
import { ruleProblems } from './problems.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import type { PostedAlert, VectorSample } from './types.ts';

const minute = 60_000;
const seriesOf = (length: number, prefix = '', value = 0): VectorSample[] =>
  Array.from({ length }, (_, i) => vector([{ instance: `${prefix}${i}` }, value])).flat();
const firingIn = ({ alertingRules: [rule] }: RuleGroup): string[] =>
  rule?.alerts.filter(({ state }) => state === 'firing').map(({ labels }) => labels.get('instance')) ?? [];

test('8,000 alerts that get a new label all start again, and so does one more', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ alert: 'Down' })]));
  for (const [step, result] of [
    seriesOf(8_000),
    seriesOf(8_000, 'new-'),
    seriesOf(8_001, 'new-'),
  ].entries()) {
    world.answers.set('up == 0', result);
    await world.at(group, step * minute);
    assert.equal(firingIn(group).length, result.length);
  }
  assert.ok(world.sent.some(({ labels }) => labels['instance'] === 'new-8000'));
  assert.deepEqual(ruleProblems([group]), []);
});

test('alerts fire after their `for` among thousands that are pending for one evaluation each', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ alert: 'Errors', forMs: 2 * minute })]));
  const firing = [];
  for (let step = 0; step < 5; step++) {
    world.answers.set('up == 0', [...seriesOf(7_500, `${step}-`), ...seriesOf(step < 2 ? 0 : 20, 'broken-')]);
    await world.at(group, step * minute);
    firing.push(firingIn(group).length);
  }
  assert.deepEqual(firing, [0, 0, 0, 0, 20]);
});

const intervalMs = 10_000;

/** A group of a rule with `$value` in a label and a small rule. The leader takes `postMs` for each post of the first. */
class Storm {
  readonly world = new RuleWorld();
  readonly clock = new VirtualClock(0);
  readonly registry = new Registry();
  readonly posted: PostedAlert[] = [];
  readonly group: RuleGroup;
  series = 2_000;
  postMs = 8_000;

  constructor(deps: Partial<RuleGroupDeps> = {}) {
    const { clock } = this;
    const rules = [
      ruleConfig({ alert: 'Storm', expr: 'many', labels: { size: '{{ $value }}' } }),
      ruleConfig({ alert: 'Small', expr: 'one', labels: { size: '{{ $value }}' } }),
    ];
    const sendAlerts = async (alerts: readonly PostedAlert[]): Promise<undefined> => {
      if (alerts[0]?.labels['alertname'] === 'Storm') await delay(clock, this.postMs);
      this.posted.push(...alerts);
    };
    const metrics = createRuleMetrics(this.registry);
    this.group = this.world.group(
      groupConfig(rules, { intervalMs }),
      {},
      { clock, sendAlerts, metrics, ...deps },
    );
  }

  async pass(ms: number): Promise<void> {
    const untilMs = this.clock.monotonicMs() + ms;
    do await new Promise(setImmediate);
    while (this.clock.runNext(untilMs));
    this.clock.advance(untilMs - this.clock.monotonicMs());
  }

  /** Each result has the number of its interval as its value. */
  async run(intervals: number): Promise<void> {
    for (let i = 0; i < intervals; i++) {
      const slotMs = this.clock.nowMs();
      this.world.answers.set('many', seriesOf(this.series, '', slotMs / intervalMs));
      this.world.answers.set('count(many\n)', seriesOf(1, '', this.series));
      this.world.answers.set('one', seriesOf(1, '', slotMs / intervalMs));
      const evaluated = this.group.evaluate(slotMs, new AbortController().signal);
      await this.pass(intervalMs);
      await evaluated;
      assert.ok(this.group.evaluationDurationMs <= intervalMs / 2);
    }
  }

  /** How many firing alerts the rule has posted for each interval's result. */
  firing(rule: string): string[] {
    const firing = this.posted.filter(({ labels, isFiring }) => labels['alertname'] === rule && isFiring);
    return [...Map.groupBy(firing, ({ labels }) => labels['size'])].map(
      ([size, all]) => `${size}: ${all.length}`,
    );
  }

  /** The queries that have read `many`, without their times. */
  get largeQueries(): (string | undefined)[] {
    return this.world.queried.filter((text) => text.includes('many')).map((text) => text.split('@')[0]);
  }

  get status(): string {
    return String(ruleProblems([this.group]).map(({ code, message }) => `${code}: ${message}`));
  }
}

test('a rule whose alerts take longer than its interval rests and renews them, while its group keeps its interval', async () => {
  const storm = new Storm();
  // Two posts take 16 s, so the rule rests until 64 s. It then also has 2,000 resolutions, takes 32 s and rests until 198 s.
  await storm.run(20);
  assert.deepEqual(storm.firing('Storm'), ['0: 2000', '7: 4000']);
  assert.equal(storm.firing('Small').length, 20);
  assert.match(storm.status, /^rules_slow: Rule "Storm" .* runs less often/);
  assert.match(await storm.registry.metrics(), /^torchring_rule_evaluations_deferred_total{.*} 18$/m);
  assert.equal(storm.group.alertingRules[0]?.alertCount, 2_000, 'it keeps no resolved alerts');
  await storm.run(4);
  assert.equal(storm.firing('Storm').at(-1), '20: 2000', 'the renewal has not prolonged the rest');
  storm.series = 1;
  await storm.run(1);
  assert.deepEqual([firingIn(storm.group), storm.status], [['0'], ''], 'a small result ends the rest');
});

test('a resting rule only counts its results, until they have halved', async () => {
  const storm = Object.assign(new Storm(), { series: 8_000, postMs: 2_000 });
  await storm.run(3);
  storm.series = 4_001;
  await storm.run(1);
  assert.deepEqual(storm.largeQueries, ['many', ...new Array(3).fill('count(many\n)')]);
  assert.match(storm.status, /^rules_slow/);
  storm.series = 4_000;
  await storm.run(1);
  assert.deepEqual([firingIn(storm.group).length, storm.status], [4_000, '']);
});

test('after its storm, a resting rule runs one query in each interval, and a new storm still waits for the end of the rest', async () => {
  const storm = Object.assign(new Storm(), { series: 8_000, postMs: 4_000 });
  await storm.run(4);
  Object.assign(storm, { series: 0, postMs: 0 });
  await storm.run(1);
  storm.world.queried.length = 0;
  await storm.run(2);
  storm.series = 8_000;
  await storm.run(2);
  assert.deepEqual(storm.largeQueries, ['many', 'many', 'many', 'count(many\n)']);
  assert.deepEqual(firingIn(storm.group), []);
  assert.match(storm.status, /^rules_slow: Rule "Storm"/);
});

test('a rule that is still sending the end of a storm is reported once it is a minute late', async () => {
  const storm = Object.assign(new Storm(), { postMs: 0 });
  await storm.run(1);
  Object.assign(storm, { series: 0, postMs: 40_000 });
  await storm.run(6);
  assert.equal(storm.status, '');
  await storm.run(1);
  assert.match(storm.status, /^rules_slow: Rule group/);
  await storm.run(2);
  assert.equal(storm.status, '');
});

test('the alerts that the leader refuses are listed for as long as their storm lasts', async () => {
  const registry = new Registry();
  const onRefusal = refusalReporter({ registry, clock: new VirtualClock(), log: silentLogger });
  const storm = new Storm({ onRefusal, sendAlerts: async ({ length }) => (length > 100 ? 7 : 0) });
  const listed = (): string =>
    String(
      Problems.of(registry)
        .list()
        .map(({ message }) => message),
    );
  await storm.run(1);
  assert.equal(listed(), '"Storm" was refused at the limit of active alerts');
  assert.match(await registry.metrics(), /^torchring_pool_refusals_total{pool="alerts"} 14$/m);
  storm.series = 0;
  await storm.run(1);
  assert.equal(listed(), '');
});

test('a storm is logged once, although the leader also refuses each post of its resolutions', async () => {
  const logged: unknown[] = [];
  const log = { ...silentLogger, warn: (_: unknown, message?: string) => void logged.push(message) };
  const onRefusal = refusalReporter({ registry: new Registry(), clock: new VirtualClock(), log });
  const storm = new Storm({ onRefusal, sendAlerts: async ({ length }) => (length > 100 ? 7 : 0) });
  await storm.run(1);
  storm.series = 0;
  await storm.run(1);
  assert.deepEqual(logged, ['"Storm" was refused at the limit of active alerts']);
});

test('a large rule that keeps up is evaluated at every interval', async () => {
  const storm = new Storm();
  storm.postMs = 2_000;
  await storm.run(3);
  assert.deepEqual([storm.firing('Storm'), storm.status], [['0: 2000', '1: 2000', '2: 2000'], '']);
});

test('a rule whose alerts do not fit fails by name, starts none of them, and renews those that it has', async () => {
  let bytesMax = Number.POSITIVE_INFINITY;
  const storm = new Storm({ beginCharge: () => (bytes) => assert.ok(bytes <= bytesMax, 'no memory') });
  storm.postMs = 0;
  await storm.run(1);
  bytesMax = 2 ** 20;
  await storm.run(8);
  assert.deepEqual(storm.firing('Storm'), ['0: 4000']);
  assert.equal(storm.firing('Small').length, 9);
  assert.match(storm.status, /^rules_failing: Rule "Storm" .* 2000 alerts do not fit in memory/);
});

test('storms that begin together share the free memory, and leave room for a smaller rule', async () => {
  // Room for 5,000 new alerts of 3 KiB.
  const alertMemory = new AlertMemory((bytes) => assert.ok(bytes <= 5_000 * 3072, 'no memory'));
  const stored = Promise.withResolvers<void>();
  const append: RuleGroupDeps['append'] = async ({ refs }) =>
    refs.length > 1_000 ? stored.promise : undefined;
  const storms = [3_000, 3_000, 1_500].map((series) =>
    Object.assign(new Storm({ alertMemory, append }), { series, postMs: 0 }),
  );
  const runs = storms.map((storm) => storm.run(1));
  await new Promise(setImmediate);
  const firing = (): number[] => storms.map(({ group }) => firingIn(group).length);
  assert.deepEqual(firing(), [3_000, 0, 1_500]);
  assert.match(storms[1]?.group.rules[0]?.status.lastError ?? '', /3000 alerts do not fit in memory/);
  stored.resolve();
  await Promise.all(runs);
  await storms[1]?.run(1);
  assert.deepEqual(firing(), [3_000, 3_000, 1_500]);
});

test('new alerts claim more memory than the results of alerts that exist', () => {
  const claimed: number[] = [];
  const memory = new AlertMemory((bytes) => void claimed.push(bytes / 1024));
  for (const kind of ['results', 'new'] as const) memory.claim(kind, 1_000, Promise.resolve());
  assert.deepEqual(claimed, [2_000, 3_000]);
});

test('without memory for thousands of new alerts, a large rule still evaluates the ones that it has', async () => {
  let hasRoom = true;
  const alertMemory = new AlertMemory((_, kind) => assert.ok(hasRoom || kind === 'results', 'no memory'));
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ alert: 'Down' })]), {}, { alertMemory });
  const firing = [];
  for (const [step, series] of [3_000, 3_500, 6_000].entries()) {
    world.answers.set('up == 0', seriesOf(series));
    await world.at(group, step * minute);
    firing.push(firingIn(group).length);
    hasRoom = false;
  }
  assert.deepEqual(firing, [3_000, 3_500, 3_500]);
  assert.match(group.rules[0]?.status.lastError ?? '', /2500 alerts do not fit in memory/);
});

test('a reload stops the posts of the replaced rule, and its successor sends the rest', async () => {
  const storm = new Storm();
  storm.series = 4_000;
  await storm.run(1);
  const next = storm.world.group(storm.group.config);
  next.inherit(storm.group);
  await storm.pass(minute);
  assert.deepEqual(storm.firing('Storm'), ['0: 2000']);
  await storm.world.at(next, intervalMs);
  assert.equal(storm.world.sent.length, 2_000);
});

test('the alerts of a group from the rules API are limited by memory alone', async () => {
  const world = new RuleWorld();
  const texts = { labels: { note: 'x'.repeat(1_000) }, annotations: { summary: 'y'.repeat(1_000) } };
  const others = Array.from({ length: 99 }, (_, i) => ruleConfig({ alert: `Other${i}`, expr: 'none' }));
  const group = world.group(
    groupConfig([ruleConfig({ alert: 'Down', ...texts }), ...others], { namespace: 'n' }),
  );
  world.answers.set('up == 0', seriesOf(1_000));
  await world.at(group, minute);
  assert.equal(
    world.sent.filter(({ annotations }) => annotations['summary']?.length === 1_000).length,
    1_000,
  );
});
