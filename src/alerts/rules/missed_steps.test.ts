import assert from 'node:assert/strict';
import test from 'node:test';
import { CodedError } from '../../lib/base/index.ts';
import {
  FloatHistogram,
  HistogramColumn,
  Labels,
  type SeriesColumns,
  setStaleNaN,
} from '../../lib/model/index.ts';
import { parseRuleFile, type RuleGroupConfig } from './config.ts';
import type { RuleGroupDeps } from './group_deps.ts';
import type { SharedGroupState } from './shared_state.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';

const shared: SharedGroupState = {
  isSuspended: false,
  lifetimeMinMs: 0,
  attach: () => undefined,
  mustLoadState: false,
  loadState: async () => undefined,
  save: async () => true,
  saveHolds: async () => undefined,
  prune: async () => undefined,
  clear: async () => undefined,
};
/** The inputs of a rule that reads no series. */
const stepInputs = { plannedReads: async () => [], hasOpenGaps: () => false, servingSinceMs: () => 0 };
const complete = { vector: vector([{}, 1]), incomplete: false, warnings: [] };

function recording(policy = 'hold', series: SeriesColumns[] = [], errors: Error[] = []) {
  const text = `groups: [{name: g, interval: 1s, partial_data: ${policy}, rules: [{record: r, expr: up}]}]`;
  const [config] = parseRuleFile(text, 'rules.yml', {
    validateExpr: () => undefined,
    validateTemplate: () => undefined,
  });
  const world = new RuleWorld();
  const group = world.group(
    config as RuleGroupConfig,
    {},
    {
      stepInputs,
      readSeries: async () =>
        errors.length > 0 ? Promise.reject(errors.shift()) : { series, incomplete: false },
    },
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

test('steps are filled in although the first read precedes the shard table', async () => {
  const labels = Labels.fromRecord({ __name__: 'r' });
  const series = [{ labels, timestamps: Float64Array.of(1000), values: Float64Array.of(1) }];
  const at = recording('hold', series, [new CodedError('shard_unavailable', 'no table yet')]);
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
  const histogram = {
    ...seriesAt('histogram', 1000),
    histograms: HistogramColumn.of([FloatHistogram.stale]),
  };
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
  for (const timeMs of [1000, 3000, 6000, 11_000, 18_000, 20_000])
    steps.push((await world.at(group, timeMs)).length);
  assert.deepEqual(steps, [1, 2, 2, 3, 1, 1]);
});

test('catching up that is barely faster than the clock does not keep the alerts of its group late', async () => {
  const world = new RuleWorld();
  const query = async (expr: string) => {
    if (expr === 'slow') world.nowMs += 950;
    return complete;
  };
  const rules = [ruleConfig({ record: 'r', expr: 'slow' }), ruleConfig({ alert: 'A' })];
  const readSeries = async () => ({ series: [], incomplete: false });
  const group = world.group(groupConfig(rules, { intervalMs: 1000 }), {}, { stepInputs, query, readSeries });
  await world.at(group, 1000);
  world.nowMs += 12_000;
  const seconds: number[] = [];
  while (seconds.length < 6) {
    world.nowMs = Math.max(world.nowMs, group.nextSlotMs(world.nowMs));
    await group.evaluate(group.nextSlotMs(world.nowMs), new AbortController().signal);
    seconds.push(Math.round(group.evaluationDurationMs / 1000));
  }
  // The stall's steps are all filled in. After that, catching up gets half the time that it has cost.
  assert.deepEqual(seconds, [11, 7, 5, 3, 3, 3]);
});

/** Recording rules that run every second, in a cluster whose requests can stall. */
function stalling(records: readonly string[], deps: (world: RuleWorld) => Partial<RuleGroupDeps>) {
  const world = new RuleWorld();
  const rules = records.map((record) => ruleConfig({ record, expr: `${record}_input` }));
  const readSeries = async () => ({ series: [], incomplete: false });
  const group = world.group(
    groupConfig([...rules, ruleConfig({ alert: 'A', expr: 'alert_input' })], { intervalMs: 1000 }),
    {},
    { stepInputs, readSeries, ...deps(world) },
  );
  return async (timeMs: number): Promise<number[]> => {
    const written = await world.at(group, timeMs);
    return records.map((record) => written.filter((line) => line.includes(record)).length);
  };
}

for (const [title, stalled, incomplete, expected] of [
  ['an alerting rule waits for an unreachable node', 'alert_input', true, [1, 10, 10, 10, 10, 10]],
  ['a recording rule waits for an unreachable node', 'first_input', true, [0, 0, 0, 0, 0, 51]],
  ['current steps wait for a replica', 'first_input', false, [1, 10, 10, 10, 10, 10]],
] as const) {
  test(`no step is lost while ${title}, however often the group overruns`, async () => {
    const at = stalling(['first'], (world) => ({
      query: async (expr, timeMs) => {
        if (expr !== stalled || world.nowMs > 50_000 || (!incomplete && timeMs % 10_000 !== 1000))
          return complete;
        world.nowMs += 9000;
        return { ...complete, incomplete };
      },
    }));
    const steps: number[] = [];
    for (let timeMs = 1000; timeMs <= 51_000; timeMs += 10_000) steps.push(...(await at(timeMs)));
    assert.deepEqual(steps, expected);
  });
}

test('rules that wait in vain leave the others their time to catch up', async () => {
  const at = stalling(['first', 'second', 'third'], (world) => ({
    query: async (expr) => {
      if (!/first|second/.test(expr)) return complete;
      world.nowMs += 10_000;
      return { ...complete, incomplete: true };
    },
  }));
  await at(1000);
  assert.deepEqual(await at(21_000), [0, 0, 20]);
});

test('a write that waits for a failover leaves time for the other missed steps', async () => {
  const stored: number[] = [];
  const at = stalling(['first'], (world) => ({
    query: async (expr) => (expr === 'first_input' ? complete : { ...complete, vector: [] }),
    append: async ({ timestamps }) => {
      if (stored.push(...timestamps) === 2) world.nowMs += 16_000;
    },
  }));
  await at(1000);
  await at(5000);
  assert.deepEqual(stored, [1000, 2000, 3000, 4000, 5000]);
});

test('an incomplete read does not hide where the previous node stopped', async () => {
  const labels = Labels.fromRecord({ __name__: 'first' });
  const series = [{ labels, timestamps: Float64Array.of(1000), values: Float64Array.of(1) }];
  let isReachable = false;
  const at = stalling(['first'], () => ({
    readSeries: async () => ({ series: isReachable ? series : [], incomplete: !isReachable }),
    query: async () => ({ ...complete, incomplete: !isReachable }),
  }));
  assert.deepEqual(await at(5000), [0]);
  isReachable = true;
  assert.deepEqual(await at(6000), [5]);
});

for (const [isUnsettled, title, expected] of [
  [true, 'waits while the shard of its own output is failing over', [0, 5]],
  [false, 'does not wait for a shard that stays down', [1, 1]],
] as const) {
  test(`a rule that has moved ${title}`, async () => {
    const labels = Labels.fromRecord({ __name__: 'first' });
    const series = [{ labels, timestamps: Float64Array.of(1000), values: Float64Array.of(1) }];
    let isReachable = false;
    const at = stalling(['first'], () => ({
      readSeries: async () =>
        isReachable ? { series, incomplete: false } : { series: [], incomplete: true, isUnsettled },
      query: async () => complete,
    }));
    const before = await at(5000);
    isReachable = true;
    assert.deepEqual([...before, ...(await at(6000))], expected);
  });
}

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
