import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { Labels } from '../../model/index.ts';
import { parsePolicy } from '../../policy/index.ts';
import { RefusedSeries, SeriesQuotas } from '../../tsdb/index.ts';
import { divide, grantsFor } from './allowances.ts';

const maxSeries = 1000;
const { seriesLimits = [] } = parsePolicy(
  `series_limits: [{match: '{team=~".+"}', per: [team], max_series: ${maxSeries}}]`,
  'p.yml',
);
const series = Labels.fromRecord({ __name__: 'm', team: 'a' });

class Worker {
  readonly quotas = new SeriesQuotas({ monotonicMs: () => 0 });
  active = 0;
  grant: [string, number][] | undefined;

  /** Offers that many series, of which the accepted ones are known. */
  scrape(exposed: number): void {
    for (let i = this.active; i < exposed; i++) {
      if (this.quotas.refusalOf(series, new RefusedSeries()) !== undefined) continue;
      this.quotas.add(series);
      this.active++;
    }
  }
}

/** `between` runs after each worker has reported, which is when a scrape is the most harmful. */
function round(workers: readonly Worker[], between: (i: number) => void): void {
  const reports = workers.map(({ quotas, grant }, i) => {
    if (grant !== undefined) quotas.grant(new Map(grant));
    const report = { id: String(i), countedFor: 'limits', share: quotas.share, groups: quotas.report() };
    between(i);
    return report;
  });
  const grants = grantsFor(reports, 'limits');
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
  });
  await fc.assert(holds, { seed: 1, numRuns: 100 });
});

test('nothing is granted while a shard is unreported or a worker counts under other limits', () => {
  const groups = [{ key: '0', maxSeries, active: 400, allowance: 500, wanted: 1 }];
  const a = { id: 'a', countedFor: 'limits', share: 0.5, groups };
  assert.equal(grantsFor([a, { ...a, id: 'b' }], 'limits').size, 2);
  assert.equal(grantsFor([a], 'limits').size, 0);
  assert.equal(grantsFor([a, { ...a, id: 'b', countedFor: '' }], 'limits').size, 0);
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
    [980, 20],
  );
});

test("a refusal names nothing of another sender's series", async () => {
  const { quotas } = new Worker();
  await quotas.configure(seriesLimits, async () => undefined);
  const refusal = (record: Record<string, string>, batch: RefusedSeries) =>
    quotas.refusalOf(Labels.fromRecord({ job: 'api', team: 'a', ...record }), batch)?.() ?? '';
  const first = new RefusedSeries();
  refusal({ __name__: 'secret', customer: '1' }, first);
  assert.match(refusal({ __name__: 'secret', customer: '2' }, first), /"secret".*"customer"/);
  assert.match(
    refusal({ __name__: 'own' }, new RefusedSeries()),
    /metric "own" of job "api" has the most of them\./,
  );
});
