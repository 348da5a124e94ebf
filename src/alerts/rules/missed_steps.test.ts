import assert from 'node:assert/strict';
import test from 'node:test';
import { FloatHistogram, Labels, type SeriesColumns, setStaleNaN } from '../../lib/model/index.ts';
import { parseRuleFile, type RuleGroupConfig } from './config.ts';
import type { SharedGroupState } from './shared_state.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';

const shared: SharedGroupState = {
  isSuspended: false,
  lifetimeMinMs: 0,
  attach: () => undefined,
  mustTakeOver: false,
  takeOver: async () => undefined,
  save: async () => true,
  prune: async () => undefined,
  clear: async () => undefined,
};
/** Of a rule that reads no series. */
const stepInputs = { plannedReads: async () => [], hasOpenGaps: () => false, servingSinceMs: () => 0 };
const complete = { vector: vector([{}, 1]), incomplete: false, warnings: [] };

function recording(policy = 'hold', series: SeriesColumns[] = []) {
  const text = `groups: [{name: g, interval: 1s, partial_data: ${policy}, rules: [{record: r, expr: up}]}]`;
  const [config] = parseRuleFile(text, 'rules.yml', {
    validateExpr: () => undefined,
    validateTemplate: () => undefined,
  });
  const world = new RuleWorld();
  const group = world.group(
    config as RuleGroupConfig,
    {},
    { stepInputs, readSeries: async () => ({ series, incomplete: false }) },
  );
  return async (timeMs: number, response: object = {}): Promise<string[]> => {
    world.answers.set('up', { ...complete, ...response });
    return (await world.at(group, timeMs)).map((line) => line.slice(line.indexOf('@') + 1));
  };
}

test('a rule continues after the last step of its previous node', async () => {
  const labels = Labels.fromRecord({ __name__: 'r', gone: 'yes' });
  const at = recording('hold', [{ labels, timestamps: Float64Array.of(1000), values: Float64Array.of(1) }]);
  assert.deepEqual(await at(4000), ['2000=1', '3000=1', '4000=1']);
});

test('a series that ended long ago does not hide the steps of a predecessor with another phase', async () => {
  const seriesAt = (id: string, timeMs: number): SeriesColumns => ({
    labels: Labels.fromRecord({ __name__: 'r', id }),
    timestamps: Float64Array.of(timeMs),
    values: Float64Array.of(1),
  });
  const ended = seriesAt('ended', 1000);
  setStaleNaN(ended.values, 0);
  const histogram = { ...seriesAt('histogram', 1000), histograms: [FloatHistogram.stale] };
  assert.deepEqual(await recording('hold', [ended, histogram, seriesAt('live', 7200)])(9000), [
    '8000=1',
    '9000=1',
  ]);
});

test('at most 60 missed steps are evaluated', async () => {
  const at = recording();
  await at(1000);
  assert.equal((await at(500_000)).length, 61);
});

test('held steps are evaluated once their data is back, and not while it is missing', async () => {
  for (const [lacksPast, expected] of [
    [false, ['1000=1', '2000=1']],
    [true, ['2000=1']],
  ] as const) {
    const at = recording();
    assert.deepEqual(await at(1000, { incomplete: true }), []);
    assert.deepEqual(await at(2000, { lacksPast }), expected);
  }
});

test('a group with `partial_data: evaluate` records from incomplete data', async () => {
  assert.deepEqual(await recording('evaluate')(1000, { incomplete: true }), ['1000=1']);
});

test('a group that keeps overrunning its interval stops catching up', async () => {
  const world = new RuleWorld();
  const query = async () => {
    world.nowMs += 1500;
    return complete;
  };
  const readSeries = async () => ({ series: [], incomplete: false });
  const group = world.group(
    groupConfig([ruleConfig({ record: 'r' })], { intervalMs: 1000 }),
    {},
    { stepInputs, query, readSeries },
  );
  const steps: number[] = [];
  for (const timeMs of [1000, 3000, 6000, 11_000]) steps.push((await world.at(group, timeMs)).length);
  assert.deepEqual(steps, [1, 2, 3, 1]);
});

test('a firing alert from a stalled evaluation is sent with an end in the future', async () => {
  const world = new RuleWorld();
  const query = async () => {
    world.nowMs += 600_000;
    return complete;
  };
  const deps = { shared: { ...shared, lifetimeMinMs: 240_000 }, query };
  await world.at(world.group(groupConfig([ruleConfig({ alert: 'A' })]), {}, deps), 0);
  assert.equal(Date.parse(world.sent[0]?.endsAt ?? ''), 840_000);
});
