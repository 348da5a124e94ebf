import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import {
  compileScope,
  type HistoryRules,
  type SeriesColumns,
  seriesWithin,
} from '../../../lib/model/index.ts';
import { findLabels } from '../shard/read/shard_labels.ts';
import { printColumns } from '../testing/fixtures.ts';
import {
  dayMs,
  HistoryStore,
  importSeries,
  matching,
  originMs,
  sampledSeries,
} from '../testing/history_store.ts';
import type { MemoryDisk } from '../testing/memory_engine.ts';
import { copyShard } from '../testing/shard_copy.ts';

const named = (name: string) => compileScope([matching(name)]).flat();
const noise = (timeMs: number): number => Math.round(Math.sin(timeMs) * 1000);

function seriesOfDays(days: number, count: number, stepMs = 3_600_000): SeriesColumns[] {
  return Array.from({ length: count }, (_, i) =>
    sampledSeries({ __name__: `m${i + 10}` }, originMs, originMs + days * dayMs, stepMs, (timeMs) =>
      noise(timeMs + i),
    ),
  );
}

async function compacted(all: SeriesColumns[], days: number, options = {}): Promise<HistoryStore> {
  const world = await HistoryStore.open(originMs + (days + 0.5) * dayMs, options);
  await importSeries(world.store, all);
  world.follow();
  await world.maintain();
  return world;
}

test('days become blocks of up to a tenth of the retention, each sample written once', async () => {
  const all = seriesOfDays(67, 3);
  for (const [options, blocks] of [
    [{ retentionMs: 0 }, 2 + 1 + 1 + 1],
    [{ retentionMs: 100 * dayMs }, 7 + 1 + 1],
    [{ retentionMs: 70 * dayMs }, 22 + 1],
    [{ retentionMs: 0, retentionBytes: 1e9 }, 22 + 1],
  ] as const) {
    const world = await HistoryStore.open(originMs + 67.5 * dayMs, options);
    await importSeries(world.store, all);
    await world.maintain();
    assert.equal(world.store.stats().blocks, 67, 'not before every member reads long blocks');
    world.follow();
    const written = await world.pageBytesWritten(() => world.maintain());
    assert.equal(world.store.stats().blocks, blocks);
    assert.ok(written <= world.store.stats().blocksBytes);
    assert.deepEqual(printColumns(await world.store.select([], 0, Infinity)), printColumns(all));
  }
});

test('a long block of dense and sparse series gives any range, and a short range reads few pages', async () => {
  const random = seededRandom(5);
  const all = Array.from({ length: 24 }, (_, i) => {
    const fromMs = originMs + (i % 5 === 0 ? random.below(5 * dayMs) : 0);
    const stepMs = i % 3 === 0 ? 600_000 : 20_000;
    return sampledSeries({ __name__: `m${i + 10}` }, fromMs, originMs + 9 * dayMs, stepMs, (t) =>
      i % 2 ? 1 : noise(t),
    );
  });
  const world = await compacted(all, 9);
  assert.equal(world.store.stats().blocks, 1);
  let pagesRead = 0;
  const value = world.disk.value.bind(world.disk);
  world.disk.value = (key) => {
    if (key.startsWith('000050')) pagesRead++;
    return value(key);
  };
  await world.store.select([], originMs, originMs + 3_600_000);
  assert.ok(
    pagesRead * 3 <= world.disk.keys.filter((key) => key.startsWith('000050')).length,
    `${pagesRead} pages`,
  );
  for (let round = 0; round < 15; round++) {
    const fromMs = originMs + random.below(9 * dayMs);
    const toMs = fromMs + random.below(round % 2 ? 3 * dayMs : 3_600_000);
    const expected = all
      .map((one) => seriesWithin(one, fromMs, toMs))
      .filter(({ values }) => values.length > 0);
    assert.deepEqual(await world.store.select([], fromMs, toMs), expected);
    const scanned: SeriesColumns[] = [];
    for await (const { epochs: _, ...one } of world.store.scan.series({ fromMs, toMs })) scanned.push(one);
    assert.deepEqual(scanned, expected);
  }
  const sampled = { firstMs: originMs + 5, lengthMs: 3_600_000, stepMs: dayMs };
  const [sparse] = await world.store.select(named('m11'), sampled.firstMs, Infinity, { sampled });
  assert.equal(sparse?.timestamps.length, 9 * 180);
});

test('late samples and small deletions leave a long block alone, and change only their days for a backup', async () => {
  const world = await compacted(seriesOfDays(27, 20), 27);
  const { store } = world;
  const contents = (): string[] => store.extents().map(({ minTimeMs, content }) => `${minTimeMs} ${content}`);
  const [before, bytes] = [contents(), store.stats().blocksBytes];
  const late = sampledSeries(
    { __name__: 'late' },
    originMs + 3 * dayMs,
    originMs + 4 * dayMs,
    3_600_000,
    noise,
  );
  const written = await world.pageBytesWritten(async () => {
    await importSeries(store, [late]);
    await store.delete(named('m1.'), originMs + 8 * dayMs, originMs + 8.5 * dayMs);
    await store.delete(named('none'), 0, Infinity);
    await world.maintain();
  });
  assert.ok(written < bytes / 50, `${written} of ${bytes} bytes`);
  assert.equal(contents().filter((one) => !before.includes(one)).length, 2);
  const visible = printColumns(await store.select([], 0, Infinity));

  const other = await HistoryStore.open(world.clock.nowMs());
  for await (const copy of copyShard(store)) {
    assert.ok('head' in copy, 'everything moves as blocks');
    const intake = await other.store.receiveBlock(copy.head);
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  assert.deepEqual(printColumns(await other.store.select([], 0, Infinity)), visible);

  await world.directory.maintain(true);
  assert.deepEqual([store.stats().blocks, store.stats().samples], [1, 20 * 27 * 24 + 24 - 10 * 13]);
  assert.deepEqual(printColumns(await store.select([], 0, Infinity)), visible);
  await store.delete(named('m1.'), 0, Infinity);
  await world.maintain();
  assert.equal(store.stats().samples, 10 * 27 * 24 + 24, 'a large deletion is applied by itself');
});

test('a start reads the catalog in a few calls, however many blocks there are', async () => {
  const world = await HistoryStore.open(originMs + 300 * dayMs);
  await importSeries(world.store, seriesOfDays(200, 1));
  await world.directory.close();
  let calls = 0;
  const keysIn = world.disk.keysIn.bind(world.disk);
  world.disk.keysIn = (range) => {
    calls++;
    return keysIn(range);
  };
  const again = await HistoryStore.open(originMs + 300 * dayMs, {}, world.disk);
  assert.equal(again.store.stats().blocks, 200);
  assert.ok(calls < 30, `${calls} calls`);
});

test('a crash at any write of compaction, expiry or downsampling loses nothing', async () => {
  const nowMs = originMs + 100 * dayMs;
  const rules: HistoryRules = {
    retention: [{ match: matching('m10'), timeMs: 95 * dayMs }],
    downsampling: [{ match: matching('m11'), afterMs: 2 * dayMs, resolutionMs: 3_600_000 }],
  };
  const source = await HistoryStore.open(nowMs);
  await importSeries(source.store, seriesOfDays(13, 3, 600_000));
  await source.directory.close();
  const settled = async (disk: MemoryDisk): Promise<unknown> => {
    const world = await HistoryStore.open(nowMs, {}, disk);
    world.follow(rules);
    await world.maintain();
    const { blocks, samples, blocksBytes } = world.store.stats();
    return [blocks, samples, blocksBytes, disk.everything.length, await world.store.select([], 0, Infinity)];
  };
  const running = source.disk.copy();
  const crashed: MemoryDisk[] = [];
  let isInBatch = false;
  const [apply, remove] = [running.apply.bind(running), running.delete.bind(running)];
  running.apply = (operations, sync, database) => {
    isInBatch = true;
    apply(operations, sync, database);
    isInBatch = false;
    crashed.push(running.copy());
  };
  // A batch is atomic, but clearing a range is not.
  running.delete = (key) => {
    remove(key);
    if (!isInBatch) crashed.push(running.copy());
  };
  const expected = await settled(running);
  assert.ok(crashed.length > 10, `${crashed.length} steps`);
  for (const disk of crashed) assert.deepEqual(await settled(disk), expected);
});

test('a series is not listed for the days of a long block on which it has no sample', async () => {
  const days = [0, 1, 5, 26];
  const valueAt = (timeMs: number) =>
    days.includes(Math.floor((timeMs - originMs) / dayMs)) ? 1 : undefined;
  const rare = sampledSeries({ __name__: 'rare' }, originMs, originMs + 27 * dayMs, 3_600_000, valueAt);
  const { store } = await compacted([...seriesOfDays(27, 1), rare], 27);
  assert.equal(store.stats().blocks, 1);
  for (let day = 0; day < 27; day++) {
    const [fromMs, toMs] = [originMs + day * dayMs, originMs + (day + 1) * dayMs - 1];
    const expected = days.includes(day) ? ['m10', 'rare'] : ['m10'];
    const values = await findLabels([store.labelSource], { name: '__name__', matchers: [], fromMs, toMs });
    assert.deepEqual(values.sorted(), expected);
    assert.equal((await store.series([], fromMs, toMs)).length, expected.length);
  }
});
