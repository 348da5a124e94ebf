import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { emptyTable } from '../../cluster/index.ts';
import { Registry, silentLogger } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { type ActiveSeriesRequest, RefusedSeries, SeriesQuotas } from '../../storage/tsdb/index.ts';
import { SeriesLimiter } from './series_limiter.ts';

const series = Labels.fromRecord({ __name__: 'x' });

function setUp() {
  const clock = new VirtualClock();
  const quotas = new SeriesQuotas(clock);
  const shard = { series: 0, beforeVisit: (): void => undefined };
  const eachActiveSeries = async ({ visit, includesStale }: ActiveSeriesRequest): Promise<void> => {
    if (includesStale) return;
    shard.beforeVisit();
    shard.beforeVisit = () => undefined;
    for (let i = 0; i < shard.series; i++) visit(series);
  };
  const view = { table: emptyTable(1), owns: () => true, awaitsHandoff: () => false };
  const deps = { quotas, hosted: { eachActiveSeries, ownOf: () => [0] }, view, clock, log: silentLogger };
  const limiter = new SeriesLimiter(0, { nodeId: 'a' }, { ...deps, registry: new Registry() });
  const activeAfter = async (ms: number): Promise<number | undefined> => {
    clock.advance(ms);
    limiter.update([{ match: [], per: [], maxSeries: 1_000_000 }]);
    await turn();
    return limiter.report().groups[0]?.active;
  };
  return { clock, quotas, shard, view, limiter, activeAfter };
}

test('series that are added during a count are reported once, and a delayed count does not postpone the next', async () => {
  const { clock, quotas, shard, activeAfter } = setUp();
  await activeAfter(0);
  shard.beforeVisit = () => {
    clock.advance(9_000);
    for (; shard.series < 500; shard.series++) quotas.add(series);
  };
  assert.equal(await activeAfter(2_000), 500);
  shard.series = 300;
  assert.equal(await activeAfter(2_000), 300);
});

test('series that a count misses are reported, also in the first count, and so are those that return', async () => {
  const { quotas, shard, activeAfter } = setUp();
  const addUnseen = (): void => {
    for (let i = 0; i < 100; i++) quotas.add(series);
  };
  Object.assign(shard, { series: 500, beforeVisit: addUnseen });
  assert.equal(await activeAfter(0), 600);
  Object.assign(shard, { series: 600, beforeVisit: addUnseen });
  assert.equal(await activeAfter(2_000), 700);
  shard.series = 900;
  assert.equal(await activeAfter(2_000), 900);
});

test('a count of many series rests 50 times as long as it took', async () => {
  const { clock, shard, activeAfter } = setUp();
  shard.series = 200_000;
  shard.beforeVisit = () => clock.advance(100);
  await activeAfter(0);
  shard.series = 1;
  assert.equal(await activeAfter(4_000), 200_000);
  assert.equal(await activeAfter(2_000), 1);
});

test('a shard that moves away during a count takes its part of the allowance with it', async () => {
  const { quotas, shard, view, limiter, activeAfter } = setUp();
  shard.series = 500;
  await activeAfter(0);
  const { id, groups } = limiter.report();
  limiter.report({ [id]: groups.map(({ key }) => [key, 500] as const) });
  shard.beforeVisit = () => {
    shard.series = 0;
    view.owns = () => false;
    limiter.update();
  };
  assert.equal(await activeAfter(2_000), 0);
  assert.notEqual(quotas.refusalOf(series, new RefusedSeries()), undefined);
});

test('a grant applies only if it follows the last report', async () => {
  const { shard, limiter, activeAfter } = setUp();
  shard.series = 500;
  await activeAfter(0);
  const { id, groups } = limiter.report();
  const grant = groups.map(({ key }) => [key, 600] as const);
  limiter.report();
  const after = limiter.report({ [id]: grant });
  assert.equal(after.groups[0]?.allowance, 1_000_000);
  assert.equal(limiter.report({ [after.id]: grant }).groups[0]?.allowance, 600);
});

test('a shard is not reported while its series are being handed off', async () => {
  const { view, limiter, activeAfter } = setUp();
  view.awaitsHandoff = () => true;
  await activeAfter(0);
  assert.deepEqual(limiter.report().shards, []);
  view.awaitsHandoff = () => false;
  await activeAfter(0);
  assert.deepEqual(limiter.report().shards, [0]);
});

test('a full group has its default allowance only under a grant for the present shards', async () => {
  const { shard, view, limiter, activeAfter } = setUp();
  shard.series = 500;
  await activeAfter(0);
  limiter.update(
    undefined,
    limiter.report().groups.map(({ key }) => key),
  );
  const { id, groups } = limiter.report();
  assert.equal(groups[0]?.allowance, 0);
  assert.equal(limiter.report({ [id]: [] }).groups[0]?.allowance, 1_000_000);
  view.awaitsHandoff = () => true;
  await activeAfter(0);
  assert.equal(limiter.report().groups[0]?.allowance, 0);
});
