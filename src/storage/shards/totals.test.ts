/** Queries that use the sums of blocks, beside the same queries over every sample. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { seededRandom, systemClock } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import {
  FloatHistogram,
  Labels,
  Matcher,
  MatchType,
  PartMemory,
  PastChanges,
  setStaleNaN,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import { Engine, type Storage } from '../../query/promql/index.ts';
import { openStoreDirectory } from '../tsdb/index.ts';
import { storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { ShardGroups } from './shard_groups.ts';
import { ShardsView } from './shards_view.ts';

const stepMs = 1_200_000;
const steps = 36;
const nowMs = steps * stepMs;
const limits = { samplesMax: 1e6, timeoutMs: 60_000, lookbackMs: 60_000 };
const engine = new Engine({ limits, clock: systemClock });
const never = new AbortController().signal;
const stale = new Float64Array(1);
setStaleNaN(stale, 0);

type Value = number | 'stale' | 'histogram';

async function openWorld(context: TestContext) {
  const clock = new VirtualClock(nowMs);
  const options = storeOptions({ openEngine: new MemoryDisk().openEngine, clock });
  const directory = await openStoreDirectory('', options);
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const view = new ShardsView([store], new Map(), new PastChanges(), new ShardGroups(clock));
  const seen = { summed: 0, chargedBytes: 0, heldBytes: 0 };
  const watched: Storage = {
    async select(request) {
      const charge = (bytes: number) => {
        seen.chargedBytes += Math.max(0, bytes);
        seen.heldBytes += bytes;
        request.charge?.(bytes);
      };
      const found = await view.select({ ...request, charge });
      if (found.some((one) => one.summedSamples !== undefined)) seen.summed++;
      return found;
    },
  };
  const plain: Storage = { select: (request) => view.select({ ...request, takesTotals: false }) };
  const run = async (expr: string, atMs: number, storage: Storage) => {
    const range = { startMs: atMs, endMs: atMs, stepMs: 1, instant: true };
    const { value, warnings, infos, stats } = await engine.evaluate(expr, range, { storage }, never);
    const series = value.type === 'vector' ? value.labels.map((one, i) => [`${one}`, value.values[i]]) : [];
    return { series: Object.fromEntries(series), warnings, infos, samples: stats.samples.totalSamples };
  };
  return {
    store,
    seen,
    async write(step: number, values: readonly (Value | undefined)[], epoch = 2) {
      const builder = new WriteBatchBuilder();
      for (const [i, value] of values.entries()) {
        const labels = Labels.fromRecord({ __name__: 'm', i: `${i}` });
        if (value === 'stale') builder.addFrom(labels, step * stepMs, stale, 0);
        else if (value === 'histogram')
          builder.addHistogram(labels, step * stepMs, new FloatHistogram({ schema: 0, count: 0, sum: 0 }));
        else if (value !== undefined) builder.add(labels, step * stepMs, value);
      }
      await store.append(builder.finish(), { epoch, nowMs, bypassOutOfOrder: true });
    },
    async compare(expr: string, atMs: number, note = '') {
      const expected = await run(expr, atMs, plain);
      const storage = seen.summed % 2 === 0 ? watched : { ...watched, parts: () => [watched] };
      assert.deepEqual(await run(expr, atMs, storage), expected, `${expr} at ${atMs} ${note}`);
      return expected.series;
    },
  };
}

test('a long range is summed from its blocks, which are read only the first time', async (context) => {
  const world = await openWorld(context);
  for (let step = 0; step < steps; step++) await world.write(step, [step, step === 7 ? 'stale' : 1]);
  await world.store.flushHead();
  assert.deepEqual(await world.compare('sum_over_time(m[1d])', nowMs), { '{i="0"}': 630, '{i="1"}': 35 });
  assert.deepEqual(world.seen, { summed: 1, chargedBytes: 2 * steps * 8, heldBytes: 0 });
  assert.deepEqual(await world.compare('avg_over_time(m[2d])', nowMs), { '{i="0"}': 17.5, '{i="1"}': 1 });
  assert.deepEqual(world.seen, { summed: 2, chargedBytes: 2 * steps * 8, heldBytes: 0 });
});

test('totals give the same results as samples, whatever is written out of order or deleted', async (context) => {
  const odd: Value[] = [0.1, -0, 2 ** 52 + 1, -(2 ** 52), 2 ** 60, Number.NaN, Infinity, 'histogram'];
  let summed = 0;
  for (let seed = 1; seed <= 30; seed++) {
    const random = seededRandom(seed);
    const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
    const unusual = seed % 2 === 0 ? odd[(seed / 2) % odd.length] : 'stale';
    const value = () =>
      random.below(25) === 0 ? unusual : pick([undefined, 'stale', 1, random.below(99) - 9] as const);
    const world = await openWorld(context);
    const ask = async () => {
      const block = `m${pick(['', '{i!="1"}'])}[${(1 + random.below(steps)) * stepMs + pick([0, 1])}ms]`;
      const call = `${pick(['sum', 'avg', 'count', 'max'])}_over_time(${block}${pick(['', '', ' offset 1h'])})`;
      const expr = pick([
        call,
        `${call} > 1`,
        `sum(${call})`,
        `${call} / min_over_time(${block})`,
        `sum_over_time(${call}[${pick([1, 3])}h:1h])`,
      ]);
      await world.compare(expr, nowMs - random.below(9) * stepMs, `with seed ${seed}`);
    };
    for (let step = 0; step < steps; step++) {
      await world.write(step, [value(), value(), value()]);
      if (step === 24) await world.store.flushHead();
    }
    const changes = [
      () => world.write(random.below(steps), [value(), 5], pick([1, 3])),
      () => world.store.flushHead(),
      () => {
        const fromMs = random.below(steps) * stepMs;
        return world.store.delete([Matcher.create(MatchType.Equal, 'i', '1')], fromMs, fromMs + stepMs);
      },
    ];
    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < 5; i++) await ask();
      await pick(changes)();
    }
    summed += world.seen.summed;
  }
  assert.ok(summed > 100, `totals were used ${summed} times`);
});

test('blocks whose sums are exact one by one, but not together, are read sample by sample', async (context) => {
  const world = await openWorld(context);
  for (const [i, value] of [2 ** 53 - 1, 2, -(2 ** 53 - 1)].entries()) await world.write(i * 12, [value]);
  await world.store.flushHead();
  assert.deepEqual(await world.compare('sum_over_time(m[1d])', nowMs), { '{i="0"}': 2 });
});

test('selectors share one read, which has totals only if all of them can use those', async (context) => {
  const world = await openWorld(context);
  for (let step = 0; step < steps; step++) await world.write(step, [2]);
  await world.store.flushHead();
  const oneRead = steps * 8;
  for (const [i, expr] of [
    'sum_over_time(m[1d]) / max_over_time(m[1d])',
    'max_over_time(m[1d]) / sum_over_time(m[1d])',
  ].entries()) {
    await world.compare(expr, nowMs);
    assert.deepEqual([world.seen.summed, world.seen.chargedBytes], [0, (i + 1) * oneRead], expr);
  }
  await world.compare('sum_over_time(m[1d]) / count_over_time(m[1d])', nowMs);
  assert.deepEqual([world.seen.summed, world.seen.chargedBytes], [1, 3 * oneRead]);
});

test('samples that are summed do not stay in the memory of the query', async (context) => {
  const { store, write } = await openWorld(context);
  for (let step = 0; step < steps; step++) await write(step, [2]);
  await store.flushHead();
  const memory = new PartMemory();
  const [total] = await store.select([], 0, nowMs, { takesTotals: true, memory });
  assert.equal(total?.summedSamples, steps);
  assert.equal(memory.bytes, 0);
});
