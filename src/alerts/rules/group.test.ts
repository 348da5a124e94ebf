import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Labels, type Matcher, matchesAll, type SeriesColumns, setStaleNaN } from '../../lib/model/index.ts';
import type { RuleGroup } from './group.ts';
import { createRuleMetrics } from './metrics.ts';
import { ruleProblems } from './problems.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import { joinViewParts, listGroup, viewParts } from './view_parts.ts';
import { ruleGroupView } from './views.ts';

const minute = 60_000;

test('a recording rule renames its results and sets labels over theirs; vanished series go stale', async () => {
  const world = new RuleWorld();
  const rule = ruleConfig({
    record: 'job:up:sum',
    expr: 'sum by (job) (up)',
    labels: { team: 'x', job: '' },
  });
  const group = world.group(groupConfig([rule], { labels: { team: 'group', tier: '1' } }));
  world.answers.set(rule.expr, vector([{ job: 'a' }, 1], [{ job: 'b' }, 2]));
  assert.deepEqual(await world.at(group, minute), [
    'job:up:sum{job="a", team="x", tier="1"}@60000=1',
    'job:up:sum{job="b", team="x", tier="1"}@60000=2',
  ]);
  world.answers.set(rule.expr, vector([{ job: 'b' }, 3]));
  assert.deepEqual(await world.at(group, 2 * minute), [
    'job:up:sum{job="b", team="x", tier="1"}@120000=3',
    'job:up:sum{job="a", team="x", tier="1"}@120000=stale',
  ]);
});

test('same labels after applying the rule labels: nothing is recorded', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ record: 'r', expr: 'e', labels: { job: 'x' } })]));
  world.answers.set('e', vector([{ job: 'a' }, 1], [{ job: 'b' }, 2]));
  assert.deepEqual(await world.at(group, minute), []);
  assert.match(group.rules[0]?.status.lastError ?? '', /same labelset after applying rule labels/);
});

test('more series than the limit: nothing is recorded', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ record: 'r', expr: 'e' })], { limit: 1 }));
  world.answers.set('e', vector([{ job: 'a' }, 1], [{ job: 'b' }, 2]));
  assert.deepEqual(await world.at(group, minute), []);
  assert.equal(group.rules[0]?.status.lastError, 'exceeded limit of 1 with 2 series');
});

test('rules run in order, at the slot minus the query offset; one failure does not stop the others', async () => {
  const world = new RuleWorld();
  const rules = [ruleConfig({ record: 'a', expr: 'bad' }), ruleConfig({ record: 'b', expr: 'good' })];
  const group = world.group(groupConfig(rules, { queryOffsetMs: 5000 }));
  world.answers.set('bad', new Error('query timed out'));
  world.answers.set('good', vector([{}, 1]));
  assert.deepEqual(await world.at(group, minute), ['b@55000=1']);
  assert.deepEqual(world.queried, ['bad@55000', 'good@55000']);
  assert.deepEqual(
    group.rules.map((rule) => rule.status.health),
    ['err', 'ok'],
  );
});

test('samples that were not accepted make the rule unhealthy', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ record: 'a', expr: 'e' })]));
  world.answers.set('e', vector([{}, 1]));
  world.appendError = new Error('shard 7 is away');
  await world.at(group, minute);
  assert.equal(group.rules[0]?.status.lastError, 'shard 7 is away');
});

test('a group that keeps overrunning its interval is reported, also during an evaluation', async () => {
  const clock = new VirtualClock();
  const durations = [1.5, 1.5, 0.5, 0.9, 3];
  const during: string[] = [];
  const codes = (): string => `${ruleProblems([group]).map(({ code }) => code)}`;
  const query = async () => {
    clock.advance((durations[during.length] ?? 0) * minute);
    during.push(codes());
    return { vector: [], incomplete: false, warnings: [] };
  };
  const config = groupConfig([ruleConfig({ record: 'a', expr: 'e' })], { intervalMs: minute });
  const group = new RuleWorld().group(config, {}, { clock, query });
  const after: string[] = [];
  for (const step of durations.keys()) {
    await group.evaluate((step + 1) * minute, new AbortController().signal);
    after.push(codes());
  }
  assert.deepEqual(after, ['', 'rules_slow', '', '', 'rules_slow']);
  assert.equal(during.at(-1), 'rules_slow');
});

test('an aborted evaluation ends at once', async () => {
  const world = new RuleWorld();
  const group = world.group(groupConfig([ruleConfig({ record: 'a', expr: 'e' })]));
  await assert.rejects(group.evaluate(minute, AbortSignal.abort(new Error('stopping'))), /stopping/);
});

test('metrics: evaluations, failures, held rules, missed iterations', async () => {
  const world = new RuleWorld();
  const registry = new Registry();
  const rules = [ruleConfig({ record: 'a', expr: 'bad' }), ruleConfig({ record: 'b', expr: 'partial' })];
  const group = world.group(groupConfig(rules), {}, { metrics: createRuleMetrics(registry) });
  world.answers.set('bad', new Error('no'));
  world.answers.set('partial', { vector: [], incomplete: true, warnings: [] });
  const failures = 'prometheus_rule_evaluation_failures_total{rule_group="rules.yml;group"}';
  assert.ok((await registry.metrics()).includes(`${failures} 0\n`), 'the first failure is an increase');
  await world.at(group, minute);
  await world.at(group, 4 * minute);
  const text = await registry.metrics();
  const line = (name: string): string => text.split('\n').find((each) => each.startsWith(`${name}{`)) ?? '';
  assert.match(line('prometheus_rule_evaluations_total'), /rule_group="rules.yml;group"} 4$/);
  assert.match(line('prometheus_rule_evaluation_failures_total'), / 2$/);
  assert.match(line('torchring_rule_evaluations_held_total'), / 2$/);
  assert.match(line('prometheus_rule_group_iterations_missed_total'), / 2$/);
  assert.match(line('prometheus_rule_group_iterations_total'), / 4$/);
});

test('a reload keeps the pending time and the slot', async () => {
  const world = new RuleWorld();
  const alert = ruleConfig({ alert: 'Down', forMs: 2 * minute });
  const record = ruleConfig({ record: 'r', expr: 'e' });
  const before = world.group(groupConfig([alert, record]));
  world.answers.set('up == 0', vector([{ instance: 'a' }, 0]));
  world.answers.set('e', vector([{ x: '1' }, 1]));
  await world.at(before, minute);
  await world.at(before, 2 * minute);
  const after = world.group(groupConfig([alert]));
  after.inherit(before);
  assert.equal(after.nextSlotMs(2 * minute + 1), 3 * minute);
  const written = await world.at(after, 3 * minute);
  assert.ok(written.includes('ALERTS{alertname="Down", alertstate="firing", instance="a"}@180000=1'));
});

/** Gives the group that starts after an outage the alerts of the one before it. */
function savedState(beforeOutage: RuleGroup, started: () => RuleGroup) {
  const shared = {
    isSuspended: false,
    mustLoadState: true,
    lifetimeMinMs: 0,
    attach: () => undefined,
    save: async () => true,
    saveHolds: async () => undefined,
    prune: async () => undefined,
    clear: async () => undefined,
    loadState: async () => {
      shared.mustLoadState = false;
      started().alertingRules[0]?.replaceAlerts(beforeOutage.alertingRules[0]?.alerts ?? []);
    },
  };
  return shared;
}

for (const forMs of [minute, 15 * minute]) {
  test(`an alert that fires through an outage is in ALERTS at once, with a \`for\` of ${forMs / minute} minutes`, async () => {
    const world = new RuleWorld();
    const config = groupConfig([ruleConfig({ alert: 'Down', forMs })]);
    world.answers.set('up == 0', vector([{ instance: 'a' }, 0]));
    const beforeOutage = world.group(config);
    for (let at = 1; at <= 20; at++) await world.at(beforeOutage, at * minute);
    const readSeries = async () => ({ series: [forState(60, 20 * minute)], incomplete: false });
    const started: RuleGroup = world.group(
      config,
      {},
      { shared: savedState(beforeOutage, () => started), readSeries },
    );
    await started.loadState();
    const written = await world.at(started, 30 * minute);
    assert.ok(written.includes('ALERTS{alertname="Down", alertstate="firing", instance="a"}@1800000=1'));
  });
}

for (const stepsBeforeReload of [0, 1]) {
  test(`a reload ${stepsBeforeReload} steps after an outage does not resolve an alert whose data is not back`, async () => {
    const world = new RuleWorld();
    const config = groupConfig([ruleConfig({ alert: 'Down' })], { intervalMs: 10_000 });
    world.answers.set('up == 0', vector([{ instance: 'a' }, 0]));
    const beforeOutage = world.group(config);
    await world.at(beforeOutage, minute);
    world.answers.clear();
    const shared = savedState(beforeOutage, () => started);
    const deps = { shared, readSeries: async () => ({ series: [], incomplete: false }) };
    const started: RuleGroup = world.group(config, {}, deps);
    await started.loadState();
    if (stepsBeforeReload > 0) await world.at(started, 20 * minute);
    const reloaded = world.group({ ...config, limit: 5 }, {}, deps);
    reloaded.inherit(started);
    await world.at(reloaded, 20 * minute + 10_000);
    assert.equal(reloaded.alertingRules[0]?.state, 'firing');
  });
}

test('a rule reports each stored step, even an empty one, and later rules wait for its markers', async () => {
  const world = new RuleWorld();
  const events: string[] = [];
  const onStored = async (index: number, timestampMs: number): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve));
    events.push(`${index}@${timestampMs} after ${world.queried.length} queries`);
  };
  const rules = ['e', 'empty', 'failing'].map((expr) => ruleConfig({ record: 'r', expr }));
  const group = world.group(groupConfig(rules), {}, { onStored });
  world.answers.set('e', vector([{ x: '1' }, 1]));
  world.answers.set('failing', new Error('failed'));
  await world.at(group, minute);
  assert.deepEqual(events, ['0@60000 after 1 queries', '1@60000 after 2 queries']);
});

/** ALERTS_FOR_STATE of one alert, last written at `lastMs`. */
function forState(activeAtS: number, lastMs: number, stale = false): SeriesColumns {
  const values = Float64Array.of(activeAtS);
  if (stale) setStaleNaN(values, 0);
  return {
    labels: Labels.fromRecord({ __name__: 'ALERTS_FOR_STATE', alertname: 'Down', instance: 'a' }),
    timestamps: Float64Array.of(lastMs),
    values,
  };
}

const restoreCases: readonly (readonly [title: string, series: SeriesColumns, activeAtMs: number])[] = [
  // `for` 30 min; active since 100 min; down from 110 to 122 min: 20 min remain, the outage doesn't count.
  ['the outage does not count', forState(100 * 60, 110 * minute), 112 * minute],
  // Pending for 25 min when it went down: 5 min remain, less than the grace period of 10.
  [
    'nothing fires before the grace period',
    forState(85 * 60, 110 * minute),
    122 * minute + 10 * minute - 30 * minute,
  ],
  ['what was firing keeps its activation time', forState(10 * 60, 110 * minute), 10 * minute],
  ['what was not active is not restored', forState(100 * 60, 110 * minute, true), 121 * minute],
  ['a value that is no time restores nothing', forState(-1e300, 110 * minute), 121 * minute],
  ['a start after the sample itself restores nothing', forState(1e12, 110 * minute), 121 * minute],
];

for (const [title, series, activeAtMs] of restoreCases) {
  test(`restoring the \`for\` state after the second evaluation: ${title}`, async () => {
    const world = new RuleWorld();
    const asked: (readonly Matcher[])[] = [];
    const config = groupConfig([ruleConfig({ alert: 'Down', forMs: 30 * minute })]);
    const group = world.group(
      config,
      {},
      {
        readSeries: (matchers) => {
          asked.push(matchers);
          return Promise.resolve({
            series: [series].filter((each) => matchesAll(matchers, each.labels)),
            incomplete: false,
          });
        },
      },
    );
    world.answers.set('up == 0', vector([{ instance: 'a' }, 0]));
    assert.deepEqual(
      await world.at(group, 121 * minute),
      [],
      'nothing is written before the state is restored',
    );
    await world.at(group, 122 * minute);
    assert.equal(asked.length, 1);
    assert.equal(group.alertingRules[0]?.alerts[0]?.activeAtMs, activeAtMs);
    assert.ok((await world.at(group, 123 * minute)).length > 0);
  });
}

test('restoring from incomplete data is tried again', async () => {
  const world = new RuleWorld();
  let incomplete = true;
  const group = world.group(
    groupConfig([ruleConfig({ alert: 'Down', forMs: 30 * minute })]),
    {},
    {
      readSeries: () =>
        Promise.resolve({ series: incomplete ? [] : [forState(100 * 60, 110 * minute)], incomplete }),
    },
  );
  world.answers.set('up == 0', vector([{ instance: 'a' }, 0]));
  await world.at(group, 121 * minute);
  await world.at(group, 122 * minute);
  assert.equal(group.alertingRules[0]?.restored, false);
  incomplete = false;
  await world.at(group, 123 * minute);
  assert.equal(group.alertingRules[0]?.restored, true);
});

test('the rules and alerts APIs show Prometheus\u2019 fields', async () => {
  const world = new RuleWorld();
  const alert = ruleConfig({
    alert: 'Down',
    labels: { severity: 'page' },
    annotations: { s: '{{ $value }}' },
  });
  const group = world.group(groupConfig([alert, ruleConfig({ record: 'r', expr: 'e' })]));
  assert.equal(ruleGroupView(group).rules[0]?.health, 'unknown');
  assert.equal(ruleGroupView(group).lastEvaluation, '0001-01-01T00:00:00Z');
  world.answers.set('up == 0', vector([{ instance: 'a' }, 0.5]));
  await world.at(group, minute);
  const alertView = {
    labels: { alertname: 'Down', instance: 'a', severity: 'page' },
    annotations: { s: '0.5' },
    state: 'firing',
    activeAt: '1970-01-01T00:01:00Z',
    value: '5e-01',
  };
  const status = { health: 'ok', evaluationTime: 0, lastEvaluation: '1970-01-01T00:01:00Z' };
  const json = JSON.stringify([...viewParts([listGroup(group, true)])]);
  assert.deepEqual(joinViewParts(JSON.parse(json))[0], {
    name: 'group',
    file: 'rules.yml',
    interval: 60,
    limit: 0,
    evaluationTime: 0,
    lastEvaluation: '1970-01-01T00:01:00Z',
    rules: [
      {
        state: 'firing',
        name: 'Down',
        query: 'up == 0',
        duration: 0,
        keepFiringFor: 0,
        labels: { severity: 'page' },
        annotations: { s: '{{ $value }}' },
        alerts: [alertView],
        ...status,
        type: 'alerting',
      },
      { name: 'r', query: 'e', labels: {}, ...status, type: 'recording' },
    ],
  });
});
