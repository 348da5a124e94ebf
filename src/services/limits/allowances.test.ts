import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Labels } from '../../lib/model/index.ts';
import { parsePolicy } from '../../storage/policy/index.ts';
import { type Grant, RefusedSeries, SeriesQuotas, whileDividing } from '../../storage/tsdb/index.ts';
import { areComplete, divide, grantsFor, groupLists, groupsToList } from './allowances.ts';

const maxSeries = 1000;
const { seriesLimits = [] } = parsePolicy(
  `series_limits: [{match: '{team=~".+"}', per: [team], max_series: ${maxSeries}}]`,
  'p.yml',
);
const series = Labels.fromRecord({ __name__: 'm', team: 'a' });
const numbered = Array.from({ length: 1500 }, (_, i) =>
  Labels.fromRecord({ __name__: 'm', team: 'a', i: `${i}` }),
);

class Worker {
  readonly quotas = new SeriesQuotas({ monotonicMs: () => 0 });
  active = 0;
  grant: Grant[] | undefined;

  /** Whether a series was refused for good. */
  hasLost = false;

  /** Offers that many series, of which the accepted ones are known. */
  scrape(exposed: number): void {
    const refused = new RefusedSeries();
    for (const one of numbered.slice(this.active, exposed)) {
      const refusal = this.quotas.refusalOf(one, refused);
      this.hasLost ||= refusal !== undefined && refusal !== whileDividing;
      if (refusal !== undefined) continue;
      this.quotas.add(one);
      this.active++;
    }
  }
}

/** `between` runs after each worker has reported, which is when a scrape is the most harmful. */
function round(workers: readonly Worker[], between: (i: number) => void): void {
  const reports = workers.map(({ quotas, grant }, i) => {
    if (grant !== undefined) quotas.grant(grant);
    const report = {
      id: String(i),
      countedFor: 'limits',
      shards: [i],
      share: quotas.share,
      groups: quotas.report(),
    };
    between(i);
    return report;
  });
  const grants = grantsFor(reports);
  for (const [i, worker] of workers.entries()) worker.grant = grants.get(String(i));
}

test('property: the workers never exceed the limit together, and soon use all of it that they need', async () => {
  const load = fc.record({
    shards: fc.integer({ min: 1, max: 9 }),
    exposed: fc.nat(1500),
    fromRound: fc.nat(4),
  });
  const holds = fc.asyncProperty(fc.array(load, { minLength: 1, maxLength: 6 }), async (loads) => {
    const workers = loads.map(() => new Worker());
    for (const [i, { quotas }] of workers.entries()) {
      quotas.share = (loads[i]?.shards ?? 0) / loads.reduce((sum, { shards }) => sum + shards, 0);
      await quotas.configure(seriesLimits, async () => undefined);
    }
    const total = () => workers.reduce((sum, { active }) => sum + active, 0);
    for (let number = 0; number < 12; number++) {
      round(workers, (i) =>
        workers[i]?.scrape(number >= (loads[i]?.fromRound ?? 0) ? (loads[i]?.exposed ?? 0) : 0),
      );
      assert.ok(total() <= maxSeries, `${total()} series`);
    }
    const needed = Math.min(
      maxSeries,
      loads.reduce((sum, { exposed }) => sum + exposed, 0),
    );
    assert.ok(total() >= needed - workers.length, `${total()} of ${needed} series`);
    for (const [i, worker] of workers.entries()) {
      const isWaiting = worker.active < (loads[i]?.exposed ?? 0) && !worker.hasLost;
      assert.ok(!isWaiting, `worker ${i} is still told to wait`);
    }
  });
  await fc.assert(holds, { seed: 1, numRuns: 100 });
});

test('property: up to the limit every series is accepted within five rounds, however often it is repeated', async () => {
  const load = fc.record({
    shards: fc.integer({ min: 1, max: 9 }),
    weight: fc.nat(20),
    fromRound: fc.nat(3),
  });
  const inputs = [fc.array(load, { minLength: 2, maxLength: 6 }), fc.constantFrom(4, 30, 400)] as const;
  const holds = fc.asyncProperty(...inputs, async (loads, max) => {
    const sum = (key: 'shards' | 'weight') => loads.reduce((total, one) => total + one[key], 0);
    const exposed = loads.map(({ weight }) => Math.floor((max * weight) / Math.max(1, sum('weight'))));
    const workers = loads.map(() => new Worker());
    for (const [i, { quotas }] of workers.entries()) {
      quotas.share = (loads[i]?.shards ?? 0) / sum('shards');
      await quotas.configure(
        seriesLimits.map((limit) => ({ ...limit, maxSeries: max })),
        async () => undefined,
      );
    }
    for (let number = 0; number < 3 + 5; number++) {
      round(workers, (i) => {
        if (number < (loads[i]?.fromRound ?? 0)) return;
        for (let retry = 0; retry < 3; retry++) workers[i]?.scrape(exposed[i] ?? 0);
      });
    }
    assert.deepEqual(
      workers.map(({ active, hasLost }) => [active, hasLost]),
      exposed.map((count) => [count, false]),
    );
  });
  await fc.assert(holds, { seed: 1, numRuns: 100 });
});

test('reports are incomplete while a shard is in none or in two, or a worker counts under other limits', () => {
  const a = { id: 'a', countedFor: 'limits', shards: [0, 1], share: 0.5, groups: [] };
  const b = { ...a, id: 'b', shards: [2, 3] };
  assert.equal(areComplete([a, b], 'limits', 4), true);
  assert.equal(areComplete([a], 'limits', 4), false);
  assert.equal(areComplete([a, { ...b, shards: [1, 2] }], 'limits', 4), false);
  assert.equal(areComplete([a, { ...b, shards: [1, 2, 3] }], 'limits', 4), false);
  assert.equal(areComplete([a, { ...b, countedFor: '' }], 'limits', 4), false);
});

test('an invalid limit is refused with its line', () => {
  const errors = {
    '{max_series: 5}': /match is required/,
    '{match: up}': /max_series is required/,
    "{match: '{}', max_series: 5}": /at least one matcher/,
    '{match: up, max_series: many}': /max_series/,
    '{match: up, max_series: 5, per: team}': /expected a list/,
  };
  for (const [entry, error] of Object.entries(errors)) {
    const parse = () => parsePolicy(`series_limits:\n  - ${entry}`, 'p.yml');
    assert.throws(parse, error);
    assert.throws(parse, /p\.yml:2:/);
  }
});

test('a huge demand does not starve a small one', () => {
  const use = { share: 0.5, active: 0, allowance: 0 };
  assert.deepEqual(
    divide(
      [
        { ...use, wanted: 1e6 },
        { ...use, wanted: 20 },
      ],
      1000,
    ),
    [935, 65],
  );
});

test("a refusal names nothing of another sender's series", async () => {
  const { quotas } = new Worker();
  await quotas.configure(seriesLimits, async () => undefined);
  const refusal = (record: Record<string, string>, batch: RefusedSeries) =>
    quotas.refusalOf(Labels.fromRecord({ job: 'api', team: 'a', ...record }), batch)?.() ?? '';
  const first = new RefusedSeries();
  refusal({ __name__: 'early' }, first);
  quotas.grant(quotas.report().map(({ key }) => [key, 0]));
  refusal({ __name__: 'secret', customer: '1' }, first);
  assert.match(refusal({ __name__: 'secret', customer: '2' }, first), /"secret".*"customer"/);
  assert.match(
    refusal({ __name__: 'own' }, new RefusedSeries()),
    /metric "own" of job "api" has the most of them\./,
  );
});

test('without a grant, a worker adds nothing to a full group, whatever else the policy changes', async () => {
  const before = new Worker();
  await before.quotas.configure(seriesLimits, async (_, visit) => visit(series));
  const other = { match: [], per: [], maxSeries: 1e6 };
  const changed = [other, ...seriesLimits.map((limit) => ({ ...limit, maxSeries: 1200 }))];
  for (const [fullGroups, expected] of [
    [before.quotas.report().map(({ key }) => key), 0],
    [[], 300],
  ] as const) {
    const worker = new Worker();
    Object.assign(worker.quotas, { share: 0.25, fullGroups: new Set(fullGroups) });
    await worker.quotas.configure(changed, async () => undefined);
    worker.scrape(500);
    assert.equal(worker.active, expected);
  }
});

test('a worker keeps its room through a change of the limits, and adds its share of a raise', async () => {
  const other = { match: [], per: [], maxSeries: 1e6 };
  for (const [max, expected] of [
    [1000, 130],
    [2000, 380],
    [800, 100],
  ] as const) {
    const worker = new Worker();
    const census = async (_: unknown, visit: (labels: Labels) => void) => {
      for (let i = 0; i < worker.active; i++) visit(series);
    };
    const { quotas } = worker;
    quotas.share = 0.25;
    await quotas.configure(seriesLimits, census);
    worker.scrape(100);
    const keys = quotas.report().map(({ key }) => key);
    quotas.grant(new Map(keys.map((key) => [key, 130])));
    Object.assign(quotas, { fullGroups: new Set(keys), hasCurrentGrant: false });
    await quotas.configure([other, ...seriesLimits.map((limit) => ({ ...limit, maxSeries: max }))], census);
    worker.scrape(500);
    assert.equal(worker.active, expected);
  }
});

test('a group whose series have mostly ended is not blamed on `up`', async () => {
  const { quotas } = new Worker();
  const up = Labels.fromRecord({ __name__: 'up', team: 'a' });
  await quotas.configure(seriesLimits, async (_, visit) => visit(up));
  await quotas.countHead(async (_, visit) => {
    for (const labels of [up, ...numbered]) visit(labels);
  });
  assert.partialDeepStrictEqual(quotas.uses(), [
    {
      active: 1,
      headSeries: 1501,
      largest: [
        ['m', 1500],
        ['up', 1],
      ],
    },
  ]);
});

test('a burst that was refused and never returns leaves room for the other workers', () => {
  const burst = { share: 0.5, active: 100, allowance: 500, wanted: 1e6 };
  assert.deepEqual(divide([burst, { share: 0.5, active: 0, allowance: 0, wanted: 0 }], 1000), [960, 40]);
});

test('of two entries for the same groups the lower applies', async () => {
  const worker = new Worker();
  worker.quotas.share = 1;
  const limits = [300, 200, 400].flatMap((max) =>
    seriesLimits.map((limit) => ({ ...limit, maxSeries: max })),
  );
  await worker.quotas.configure(limits, async () => undefined);
  worker.scrape(500);
  assert.equal(worker.active, 200);
});

test('a group is full from 90 % of its limit, refused series included, until it falls below 80 %', () => {
  const isFull = (active: number, wanted: number, before: string[]) => {
    const groups = [{ key: 'k', maxSeries, active: active / 2, wanted: wanted / 2, allowance: 0 }];
    const report = { id: '', countedFor: '', shards: [], share: 0.5, groups };
    return groupsToList(groupLists.full, [report, report], before).includes('k');
  };
  assert.deepEqual([isFull(880, 0, []), isFull(920, 0, []), isFull(500, 500, [])], [false, true, true]);
  assert.deepEqual([isFull(820, 0, ['k']), isFull(780, 0, ['k'])], [true, false]);
});

test('the keys of the full groups take at most 64 KiB', () => {
  const group = { maxSeries, active: maxSeries, wanted: 0, allowance: 0 };
  const groups = Array.from({ length: 5000 }, (_, i) => ({ ...group, key: `${i}`.padStart(29, '0') }));
  assert.equal(
    groupsToList(groupLists.full, [{ id: '', countedFor: '', shards: [], share: 1, groups }], []).length,
    2048,
  );
});
