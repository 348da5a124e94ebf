/** Queries over folded windows, compared bit for bit with the same queries over every sample. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Random, seededRandom, systemClock } from '../../lib/base/index.ts';
import {
  FloatHistogram,
  Labels,
  labelCache,
  Matcher,
  MatchType,
  PastChanges,
  setStaleNaN,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import { growingHistograms } from '../../lib/model/testing/growing_histograms.ts';
import { ShardGroups } from '../../storage/shards/index.ts';
import {
  dayMs,
  downsampled,
  HistoryStore,
  importSeries,
  matching,
  originMs,
  type SampleValue,
  sampledSeries,
} from '../../storage/tsdb/testing/history_store.ts';
import { Engine, type Storage } from '../promql/index.ts';
import { ShardsView } from './shards_view.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const limits = { samplesMax: 1e7, timeoutMs: 60_000, lookbackMs: minuteMs };
const never = new AbortController().signal;
const stale = new Float64Array(1);
setStaleNaN(stale, 0);
const histogram = new FloatHistogram({ schema: 0, count: 0, sum: 0 });
const labelsOf = (i: number) => ({ __name__: 'm', i: `${i}` });
const ofSeries = (i: number) => [Matcher.create(MatchType.Equal, 'i', `${i}`)];

async function openWorld(context: TestContext, { useStartTimes = false, cacheBytes = 1 << 24 } = {}) {
  const history = await HistoryStore.open(originMs + 3 * dayMs, { cacheBytes });
  context.after(() => history.directory.close());
  const { store, clock } = history;
  const engine = new Engine({
    limits,
    clock: systemClock,
    features: { experimentalFunctions: true, useStartTimestamps: useStartTimes },
  });
  const view = () => new ShardsView([store], new Map(), new PastChanges(), new ShardGroups(clock));
  const seen = { queries: 0, folded: 0, readBytes: 0, heldBytes: 0, peakBytes: 0 };
  const folding: Storage = {
    async select(request) {
      const charge = (bytes: number) => {
        seen.readBytes += Math.max(0, bytes);
        seen.heldBytes += bytes;
        seen.peakBytes = Math.max(seen.peakBytes, seen.heldBytes);
      };
      const found = await view().select({ ...request, charge });
      if (found.some(({ folds, foldedHistograms }) => (folds ?? foldedHistograms) !== undefined))
        seen.folded++;
      return found;
    },
  };
  const plain: Storage = { select: (request) => view().select({ ...request, fold: undefined }) };
  const run = async (expr: string, storage: Storage) => {
    const range = { startMs: clock.nowMs(), endMs: clock.nowMs(), stepMs: 1, instant: true };
    const { value, warnings, infos, stats } = await engine.evaluate(expr, range, { storage }, never);
    assert.ok(value.type === 'vector');
    const series = Object.fromEntries(
      value.labels.map((one, i) => [`${one}`, value.histograms?.[i]?.toNotation() ?? value.values[i]]),
    );
    return {
      series,
      warnings: new Set(warnings),
      infos: new Set(infos),
      samples: stats.samples.totalSamples,
    };
  };
  return {
    history,
    store,
    clock,
    seen,
    view,
    /** Imports the last three days of the first series. */
    fill: (stepMs: number, valueAt: (timeMs: number) => SampleValue) =>
      importSeries(store, [sampledSeries(labelsOf(0), originMs, clock.nowMs(), stepMs, valueAt)]),
    async write(timeMs: number, values: readonly SampleValue[], epoch = 2, startMs = 0) {
      const builder = new WriteBatchBuilder();
      for (const [i, value] of values.entries()) {
        const labels = Labels.fromRecord(labelsOf(i));
        if (value === 'stale') builder.addFrom(labels, timeMs, stale, 0);
        else if (typeof value === 'object') builder.addHistogram(labels, timeMs, value);
        else if (value !== undefined) builder.add(labels, timeMs, value);
      }
      const batch = builder.finish();
      const starts = startMs > 0 && { startTimes: batch.timestamps.map(() => startMs) };
      await store.append({ ...batch, ...starts }, { epoch, nowMs: clock.nowMs(), bypassOutOfOrder: true });
    },
    async compare(expr: string, note = '') {
      const storage = seen.queries++ % 2 === 0 ? folding : { ...folding, parts: () => [folding] };
      const expected = await run(expr, plain);
      assert.deepEqual(await run(expr, storage), expected, `${expr} ${note}`);
      return expected.series;
    },
  };
}
type World = Awaited<ReturnType<typeof openWorld>>;

const pickFrom = <T>(random: Random, list: readonly T[]): T => list[random.below(list.length)] as T;
const overTime = (names: string) => names.split(' ').map((name) => `${name}_over_time`);
/** The functions of a family share their cached windows. */
const families = [
  ['rate', 'increase'],
  ['irate', 'idelta', 'changes', 'resets'],
  overTime('sum avg'),
  overTime('min max ts_of_min ts_of_max'),
  ['delta', ...overTime('count first last ts_of_first ts_of_last present absent')],
];
const oddValues: SampleValue[] = [
  -0,
  1e-30,
  2 ** 53 - 1,
  -(2 ** 60),
  1.7e308,
  Number.NaN,
  Infinity,
  histogram,
  0,
];
const stepMs = 5 * minuteMs;

/** A counter, a gauge, a series of few distinct values, a sparse one and one of histograms. */
function valueSources(random: Random): (() => SampleValue)[] {
  const odd = pickFrom(random, oddValues);
  let total = 0;
  const sources = [
    () => {
      total = (random.below(40) === 0 ? 0 : total) + random.next() * 10;
      return total;
    },
    () => (random.below(100) === 0 ? odd : random.below(9999) / 10 - 300),
    () => pickFrom(random, [0, -0, 0, 1]),
    () => (random.below(60) === 0 ? pickFrom(random, [odd, 1, 2]) : undefined),
    growingHistograms(random),
  ];
  return sources.map(
    (next) => () => (random.below(12) > 0 ? next() : pickFrom(random, ['stale', undefined] as const)),
  );
}

function changesOf({ store, clock, history, write }: World, random: Random, values: () => SampleValue[]) {
  const pastMs = () =>
    (Math.floor(clock.nowMs() / stepMs) - random.below(pickFrom(random, [6, 40, 600]))) * stepMs;
  const lateSeries = (fromMs: number) =>
    sampledSeries(
      labelsOf(pickFrom(random, [0, 1, 2, 3, 5, 6])),
      fromMs - 3 * hourMs,
      fromMs,
      stepMs / 2,
      () => random.below(9),
    );
  const common = [
    () => write(pastMs(), values(), pickFrom(random, [1, 2, 3, 4])),
    () => write(pastMs(), [7], 5),
    () => store.flushHead(),
    () => history.directory.maintain(),
    () => importSeries(store, [lateSeries(pastMs())]),
    (fromMs = pastMs()) => store.delete(ofSeries(random.below(5)), fromMs, fromMs + random.below(hourMs)),
  ];
  const rare = [
    (atMs = pastMs()) => write(atMs + 1, [1e6], 2, atMs),
    () => importSeries(store, [downsampled(lateSeries(pastMs() - hourMs), hourMs)]),
    () =>
      history.follow({
        retention: [{ match: matching('m'), timeMs: pickFrom(random, [6 * hourMs, dayMs]) - stepMs }],
      }),
    () => history.follow(),
    () => store.expireBefore(pastMs()),
    () => store.deleteAll(),
  ];
  return [...common, ...common, ...rare];
}

test('folded moving windows give the same results as their samples, however the shard changes', async (context) => {
  const total = { queries: 0, folded: 0 };
  for (let seed = 1; seed <= 10; seed++) {
    const random = seededRandom(seed);
    const world = await openWorld(context, {
      useStartTimes: seed % 3 === 0,
      cacheBytes: seed % 7 === 0 ? 20_000 : 1 << 24,
    });
    const { store, clock } = world;
    const sources = valueSources(random);
    const values = () => sources.map((next) => next());
    const headMs = clock.nowMs() - 4 * hourMs;
    await importSeries(
      store,
      sources.map((next, i) => sampledSeries(labelsOf(i), originMs, headMs, stepMs, next)),
    );
    for (let atMs = headMs; atMs < clock.nowMs(); atMs += stepMs) await world.write(atMs, values());
    const changes = changesOf(world, random, values);
    const family = families[seed % families.length] as string[];
    const windows = [
      `m[${pickFrom(random, ['61m', '2h1ms', '6h'])}]`,
      `m[${pickFrom(random, ['1d', '2d1ms', '10y'])}]`,
      pickFrom(random, [
        'm{i!~"1|3"}[1d]',
        'm[6h] offset 1d',
        'm[1d] offset -10m',
        `m[1d] @ ${headMs / 1000}`,
      ]),
    ];
    for (let round = 0; round < 24; round++) {
      clock.advance(pickFrom(random, [0, 1, 1, 5, 5, 40]) * minuteMs);
      await world.write(clock.nowMs(), values());
      if (random.below(2) === 0) await pickFrom(random, changes)();
      const note = `in round ${round} of seed ${seed}`;
      await Promise.all(
        windows.map((window) => world.compare(`${pickFrom(random, family)}(${window})`, note)),
      );
      if (round % 4 === 0) await world.compare(`histogram_count(${family[0]}(${windows[1]}))`, note);
    }
    total.queries += world.seen.queries;
    total.folded += world.seen.folded;
  }
  assert.ok(total.folded > total.queries / 2, `${total.folded} of ${total.queries} queries were folded`);
});

for (const lagMs of [0, 10 * minuteMs]) {
  test(`a rule over days reads few of its samples while the writer lags by ${lagMs} ms`, async (context) => {
    const { fill, write, compare, clock, seen } = await openWorld(context);
    await fill(30_000, (timeMs) => (timeMs % hourMs) / 7);
    const rounds = 70;
    for (let round = 0; round <= rounds; round++) {
      clock.advance(30_000);
      await write(clock.nowMs() - lagMs, [round / 7]);
      await compare('avg_over_time(m[3d])');
      if (round === 0) seen.readBytes = 0;
    }
    const samplesPerRound = seen.readBytes / 8 / rounds;
    // Each read also charges about 40 samples for the series itself.
    assert.ok(samplesPerRound < 200, `${samplesPerRound} of 8640 samples were read in each round`);
  });
}

test('a large block is folded without holding all of its samples', async (context) => {
  const { store, compare, seen } = await openWorld(context);
  const day = sampledSeries({}, originMs, originMs + dayMs, 10_000, (timeMs) => timeMs - originMs);
  await importSeries(
    store,
    Array.from({ length: 300 }, (_, i) => ({ ...day, labels: Labels.fromRecord(labelsOf(i)) })),
  );
  for (const range of ['3d', '4d']) await compare(`rate(m[${range}])`);
  assert.deepEqual([seen.folded, seen.heldBytes], [2, 0]);
  assert.ok(seen.peakBytes < 17 * 2 ** 20, `${seen.peakBytes} bytes were held`);
});

test('a cached window follows changes that add no sample to the shard', async (context) => {
  const { write, compare, store } = await openWorld(context);
  await write(originMs, [1], 3);
  await write(originMs + dayMs, [10]);
  await store.flushHead();
  await write(originMs, [2], 2);
  assert.deepEqual(await compare('sum_over_time(m[4d])'), { '{i="0"}': 11 });
  await write(originMs, [2], 4);
  assert.deepEqual(await compare('sum_over_time(m[4d])'), { '{i="0"}': 12 });
  await store.flushHead();
  await write(originMs + 5 * hourMs, [100]);
  await compare('sum_over_time(m[4d])');
  await store.expireBefore(originMs + 4 * hourMs);
  assert.deepEqual(await compare('sum_over_time(m[4d])'), { '{i="0"}': 110 });
  await store.expireBefore(originMs + 6 * hourMs);
  assert.deepEqual(await compare('sum_over_time(m[4d])'), { '{i="0"}': 10 });
});

test('a first query is charged for the series of all blocks, and interns none of them', async (context) => {
  const { store, view, clock } = await openWorld(context);
  const shortLived = (i: number, atMs = originMs - (i % 10) * dayMs) =>
    sampledSeries(labelsOf(i), atMs, atMs + 1, 1, () => 1);
  await importSeries(
    store,
    Array.from({ length: 500 }, (_, i) => shortLived(i)),
  );
  const held = [0];
  const charge = (bytes: number) => void held.push((held.at(-1) ?? 0) + bytes);
  const fold = { kind: 'ends', usesStartTimes: false } as const;
  const request = { matchers: [], fromMs: 0, toMs: clock.nowMs(), stepMs: 1, fold, charge };
  const interned = async () =>
    (await view().select(request)).filter(({ labels }) => labelCache.has(labels)).length;
  assert.deepEqual([await interned(), await interned()], [0, 500]);
  assert.ok(Math.max(...held) > 500 * 400);
  assert.equal(held.at(-1), 0);
});

test('sums that depend on the order of addition are computed from the samples', async (context) => {
  for (const values of [
    [1e100, 0.1, 1e50, -1e100, 3, -1e50],
    [1.7e308, 1.7e308],
    [Infinity, 1],
    [0.1, 0.2, -0.3],
  ]) {
    const { fill, compare, seen } = await openWorld(context);
    await fill(dayMs / 2, () => values.shift());
    await compare('avg_over_time(m[4d])');
    assert.equal(seen.folded, 0);
  }
});

test('functions that need different folds of one window each get their own', async (context) => {
  const { fill, compare, seen } = await openWorld(context);
  await fill(stepMs, (timeMs) => timeMs % hourMs);
  await compare('rate(m[1d]) + increase(m[1d]) + stddev_over_time(m[1d]) + max_over_time(m[1d])');
  await compare('max_over_time(rate(m[1d])[1h:1h]) + max_over_time(rate(m[1d])[3h:1h])');
  assert.equal(seen.folded, 3);
});

test('samples reappear in a cached window when the retention that hid them is undone', async (context) => {
  const { fill, compare, history } = await openWorld(context);
  await fill(hourMs, () => 1);
  history.follow({ retention: [{ match: matching('m'), timeMs: dayMs }] });
  assert.deepEqual(await compare('count_over_time(m[4d])'), { '{i="0"}': 24 });
  history.follow();
  assert.deepEqual(await compare('count_over_time(m[4d])'), { '{i="0"}': 72 });
});

test('a removal while a window is being folded never leaves a part of the window as the result', async (context) => {
  const { fill, write, view, store, clock } = await openWorld(context);
  const fold = { kind: 'ends', usesStartTimes: false } as const;
  const request = { matchers: ofSeries(0), fromMs: originMs, toMs: clock.nowMs(), stepMs: 1, fold };
  await fill(minuteMs, () => 1);
  const [found] = await Promise.all([view().select(request), store.delete(ofSeries(0), 0, Infinity)]);
  assert.deepEqual(found, []);

  await write(clock.nowMs(), [1]);
  const removed = view();
  await Promise.all([removed.select(request), store.deleteAll()]);
  assert.match(removed.unreadable?.reason ?? '', /removed during the query/);
});
