import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type StoreLayout, storeCycle, storeOfShard } from '../../storage/shards/index.ts';
import { planStores } from './store_plan.ts';

const two = { shards: 8, stores: 2, workers: 2 };
const even = (series: number): number[] => Array.from({ length: 8 }, () => series);

test('an ordinary restart moves nothing', () => {
  assert.equal(planStores(two, 2, even(200_000)), undefined);
  assert.equal(planStores(two, 2, even(200_000).with(0, 400_000)), undefined, 'a small share');
  assert.equal(planStores(two, 2, [900, 1, 900, 1, 900, 1, 900, 1]), undefined, 'few series');
  assert.equal(planStores(two, 1, [1e6, 0, 1e6, 0]), undefined, 'one worker');
  assert.equal(planStores(two, 4, []), undefined, 'no recorded load');
});

test('more workers get equal parts with the fewest moves, even without load', () => {
  for (const series of [0, 1000]) {
    const plan = planStores(two, 4, even(series));
    assert.deepEqual(plan?.moves.map(({ to }) => to).sort(), [2, 2, 3, 3]);
  }
});

test('shards go to workers by load', () => {
  assert.deepEqual(planStores(two, 2, [4e5, 1e4, 4e5, 1e4, 1e4, 1e4, 1e4, 1e4])?.busiest, [820_000, 430_000]);
});

/** The shards of each worker after the plan. */
function shardsAfter(layout: StoreLayout, workers: number, series: number[]): number[] {
  const storeOf = series.map((_, shard) => storeOfShard(shard, layout));
  for (const { shard, to } of planStores(layout, workers, series)?.moves ?? []) storeOf[shard] = to;
  return Array.from(
    { length: workers },
    (_, worker) => storeOf.filter((to) => to % workers === worker).length,
  );
}

test('the worker of a large target keeps its share of the other shards', () => {
  const layout = { shards: 32, stores: 2, workers: 2 };
  const series = Array.from({ length: 32 }, () => 7_000).with(31, 180_000);
  assert.equal(planStores(layout, 2, series), undefined);
  assert.deepEqual(shardsAfter(layout, 4, series), [9, 7, 8, 8]);
  const alone = { ...layout, storeOf: series.map((_, shard) => Number(shard === 31)) };
  assert.deepEqual(shardsAfter(alone, 2, series), [17, 15]);
  const busier = series.map(() => 30_000);
  assert.deepEqual(shardsAfter(layout, 2, busier.with(31, 999_000)), [16, 16]);
  assert.deepEqual(shardsAfter(layout, 2, busier.with(31, 1_000_000)), [31, 1], 'it needs a whole worker');
});

test('the worker of a large target gets at most its share of the other series and one shard more', async () => {
  const count = fc.integer({ min: 2, max: 6 });
  const ordinary = fc.array(fc.integer({ min: 10_000, max: 25_000 }), { minLength: 7, maxLength: 40 });
  const large = fc.integer({ min: 80_000, max: 999_000 });
  await fc.assert(
    fc.property(count, ordinary, large, fc.nat(), (workers, others, target, position) => {
      const series = others.toSpliced(position % others.length, 0, target);
      const plan = planStores({ shards: series.length, stores: 1, workers: 1 }, workers, series);
      const share = others.reduce((a, b) => a + b) / workers;
      assert.ok(plan !== undefined && plan.busiest[1] <= target + share + Math.max(...others));
    }),
  );
});

test('the halves of split shards go to idle workers', () => {
  const layout = { shards: 2, unsplitShards: 2, stores: 4, workers: 4 };
  assert.deepEqual(planStores(layout, 4, [5, 5, 5, 5])?.workersUsed, [2, 4]);
});

test('without a large target a plan never adds to the busiest worker, and peers can find every shard', async () => {
  const count = fc.integer({ min: 1, max: 6 });
  const loads = fc.array(fc.oneof(fc.constant(0), fc.nat(150_000)), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(count, count, loads, (stores, workers, series) => {
      const before = { shards: series.length, unsplitShards: series.length, stores, workers };
      const plan = planStores(before, workers, series);
      const storeOf = plan && [...plan.storeOf];
      for (const { shard, from, to } of plan?.moves ?? []) {
        assert.equal(storeOfShard(shard, before), from);
        storeOf?.splice(shard, 1, to);
      }
      const loaded = series.filter((load) => load > 0).sort((a, b) => a - b);
      const hasLargeTarget = Math.max(...series) > 3 * (loaded[loaded.length >> 1] ?? 0);
      if (plan !== undefined && !hasLargeTarget) assert.ok(plan.busiest[1] <= plan.busiest[0]);
      const after = plan === undefined ? before : { ...before, storeOf, stores: Math.max(stores, workers) };
      assert.equal(planStores(after, workers, series), undefined, 'the next start moves nothing');
      const cycle = storeCycle(after);
      for (let shard = 0; shard < 4 * series.length; shard++)
        assert.equal(cycle[shard % cycle.length], storeOfShard(shard % series.length, after));
    }),
  );
});
