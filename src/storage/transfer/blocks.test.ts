/** Tests the writer, the block format and the receiving shard together, without a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { seededRandom } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import {
  Labels,
  Matcher,
  type SeriesColumns,
  Summary,
  summaryAt,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import { encodeBlock, openStoreDirectory, PortableBlock } from '../tsdb/index.ts';
import { storeOptions } from '../tsdb/testing/fixtures.ts';
import { downsampled, HistoryStore, importSeries, sampledSeries } from '../tsdb/testing/history_store.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { decodedBlockBytes, shardFinder } from './blocks.ts';
import { SeriesWriter, type WriteTarget } from './series_writer.ts';
import { compareWithStored, storedSeries } from './stored_series.ts';

const dayMs = 86_400_000;
const nowMs = 100.5 * dayMs;
const pausing = { clock: new VirtualClock(nowMs), breathe: () => Promise.resolve() };
const day = { startMs: 90 * dayMs, lengthMs: dayMs };

const seriesOf = (labels: Record<string, string>, times: ArrayLike<number>, value = 1): SeriesColumns => ({
  labels: Labels.fromRecord(labels),
  timestamps: Float64Array.from(times),
  values: new Float64Array(times.length).fill(value),
});

async function shown(series: AsyncIterable<SeriesColumns>): Promise<string[]> {
  const lines: string[] = [];
  for await (const { labels, timestamps, values } of series)
    for (const [i, timeMs] of timestamps.entries()) lines.push(`${labels} ${timeMs} ${values[i]}`);
  return lines;
}

function writerTo(
  send: (shard: number, block: PortableBlock) => Promise<boolean>,
  shardOf: WriteTarget['shardOf'],
) {
  const take: WriteTarget['send'] = async (shard, bytes) => {
    const block = new PortableBlock(bytes);
    const isTaken = await send(shard, block);
    return { added: isTaken ? block.header.samples : 0, present: 0, conflicting: 0, isMisplaced: !isTaken };
  };
  return new SeriesWriter({ nowMs, retentionMs: 0, shardOf, send: take }, pausing, {});
}

test('series in any order arrive once, in their shards, also when the placement rules change', async () => {
  const random = seededRandom(1);
  const ruled = shardFinder(4, { since: 1, jobs: [{ job: 'j', labels: ['Pod'], mixedUntilMs: 0 }] });
  let shardOf = shardFinder(4, undefined);
  const arrived: string[] = [];
  const writer = writerTo(
    async (shard, block) => {
      assert.equal(block.header.lengthMs, block.header.startMs < 100 * dayMs ? dayMs : dayMs / 12);
      shardOf = ruled;
      for await (const { labels } of block.series(pausing)) if (ruled(labels) !== shard) return false;
      arrived.push(...(await shown(block.series(pausing))));
      return true;
    },
    (labels) => shardOf(labels),
  );
  const expected = new Map<string, number>();
  for (let value = 0; value < 200; value++) {
    const labels = { __name__: `m${random.below(3)}`, job: 'j', instance: 'i', Pod: `${random.below(5)}` };
    const firstMs = nowMs - (4 + random.below(60)) * 3_600_000;
    const series = seriesOf(labels, [firstMs, firstMs + 3_600_000, firstMs + 7_200_000], value);
    for (const timeMs of series.timestamps)
      if (!expected.has(`${series.labels} ${timeMs}`)) expected.set(`${series.labels} ${timeMs}`, value);
    await writer.add(series);
  }
  const { added, present } = await writer.flush();
  assert.deepEqual(arrived.sort(), Array.from(expected, (entry) => entry.join(' ')).sort());
  assert.deepEqual([added, present], [expected.size, 600 - expected.size]);
});

test('the writer bounds the size of blocks, and buffers at most two before it sends', async () => {
  let [given, sent] = [0, 0];
  const send = async (_: number, { header }: PortableBlock) => {
    assert.ok(header.samples * 16 < 1.1 * decodedBlockBytes);
    sent += header.samples;
    return true;
  };
  const writer = writerTo(send, (labels) => Number(labels.get('i')) % 3);
  const times = Float64Array.from({ length: 200_000 }, (_, i) => day.startMs + i);
  for (let i = 0; i < 24; i++) {
    await writer.add({ labels: Labels.fromRecord({ i: `${i}` }), timestamps: times, values: times });
    given += times.length;
    assert.ok((given - sent) * 16 <= 2 * decodedBlockBytes);
  }
  await assert.rejects(writer.add(seriesOf({ a: 'b' }, [2, 2])), /timestamp 2 of \{a="b"\} is out of order/);
});

test('a corrupted block is refused, and never yields other samples even if its outer checksum matches', async () => {
  const series = ['a', 'b'].map((name) => seriesOf({ __name__: name }, [day.startMs + 5, day.startMs + 9]));
  const bytes = Buffer.from((await encodeBlock(day, series, pausing)) ?? []);
  const decode = async (block: Uint8Array) => shown(new PortableBlock(block).series(pausing));
  const valuesOf = (lines: string[]) => lines.map((line) => line.replace(/ \d+ /, ' '));
  const expected = await decode(bytes);
  assert.equal(expected.length, 4);
  const random = seededRandom(2);
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes);
    changed[at] = (bytes[at] as number) ^ (1 + random.below(255));
    await assert.rejects(decode(changed), { code: 'window_damaged' });
    await assert.rejects(decode(bytes.subarray(0, at)), { code: 'window_damaged' });
    changed.writeUInt32LE(crc32(changed.subarray(0, -4)), bytes.length - 4);
    await decode(changed).then(
      (lines) => assert.deepEqual(valuesOf(lines), valuesOf(expected)),
      (error) => assert.equal(error.code, 'window_damaged'),
    );
  }
});

test('stored series are read in groups from any position, and compared sample by sample', async (context) => {
  const options = storeOptions({
    retentionMs: 0,
    clock: pausing.clock,
    openEngine: new MemoryDisk().openEngine,
  });
  const directory = await openStoreDirectory('unused', options);
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const odd = ['', 'a|b', 'a', 'b', '.*', '(\n'];
  const labelsAt = (i: number) => ({
    __name__: `m${Math.floor(i / 36)}`,
    ...Object.fromEntries(
      [
        ['A', odd[i % 6]],
        ['z', odd[Math.floor(i / 6) % 6]],
      ].filter(([, value]) => value),
    ),
  });
  const all = Array.from({ length: 108 }, (_, i) =>
    seriesOf(labelsAt(i), [day.startMs + 1, day.startMs + 2], i),
  );
  const blocks: PortableBlock[] = [];
  const writer = writerTo(
    async (_, block) => blocks.push(block) > 0,
    () => 0,
  );
  // More blocks than a day may have before they are compacted, and then one with everything.
  for (const [i, series] of all.entries()) {
    await writer.add(series);
    if (i % 3 === 2) await writer.flush();
  }
  for (const { copy } of blocks) {
    const intake = await store.receiveBlock(copy.head);
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  assert.ok(store.stats().blocks < 32);
  for (const series of all) await writer.add(series);
  await writer.flush();
  const expected = await shown((blocks.at(-1) as PortableBlock).series(pausing));
  const range = { fromMs: day.startMs, toMs: day.startMs + dayMs - 1 };
  assert.deepEqual(await shown(storedSeries(store, [[]], range, pausing)), expected);
  const after = Labels.fromRecord({ __name__: 'm1' });
  const rest = expected.slice(expected.findLastIndex((line) => line.startsWith(`${after} `)) + 1);
  assert.deepEqual(await shown(storedSeries(store, [[]], range, pausing, after)), rest);

  async function* given() {
    yield seriesOf(labelsAt(0), [day.startMs, day.startMs + 1], 0);
    yield seriesOf(labelsAt(0), [day.startMs + 2, day.startMs + 3], -0);
    yield seriesOf({ __name__: 'new' }, [day.startMs + 1]);
  }
  assert.deepEqual(await compareWithStored(store, given(), range), {
    added: 3,
    present: 1,
    conflicting: 1,
    expired: 0,
  });
});

test('a restore brings back the summary of an interval from which one minute was deleted', async (context) => {
  const { store, directory } = await HistoryStore.open(nowMs);
  context.after(() => directory.close());
  const range = { fromMs: day.startMs, toMs: day.startMs + dayMs - 1 };
  const spikeMs = day.startMs + 90 * 60_000;
  const raw = sampledSeries({ a: 'b' }, range.fromMs, range.toMs, 60_000, (ms) => (ms === spikeMs ? 900 : 1));
  const backup = downsampled(raw, 3_600_000);
  async function* given() {
    yield backup;
  }
  const restore = async (): Promise<number[]> => {
    const kept: SeriesColumns[] = [];
    const { added, present } = await compareWithStored(store, given(), range, (one) => kept.push(one));
    await importSeries(store, kept);
    return [added, present];
  };
  await restore();
  const matchers = [Matcher.create('=', 'a', 'b')];
  await store.delete(matchers, spikeMs, spikeMs + 59_999);
  assert.deepEqual(await restore(), [1, 24]);
  await store.maintain(nowMs, true);
  assert.deepEqual((await store.select(matchers, range.fromMs, range.toMs))[0]?.summaries, backup.summaries);
  assert.deepEqual(await restore(), [0, 25]);
});

test('hourly points replace raw samples only where those have gaps', async (context) => {
  const range = { fromMs: day.startMs, toMs: day.startMs + dayMs - 1 };
  const everyMinute = (has: (minute: number) => boolean, stepMs = 60_000): SeriesColumns =>
    sampledSeries({ a: 'b' }, range.fromMs, range.toMs, stepMs, (ms) =>
      has((ms - day.startMs) / 60_000) ? 1 : undefined,
    );
  /** The points of the result, and the samples that they stand for. */
  const restoreOver = async (stored: SeriesColumns): Promise<number[]> => {
    const { store, directory } = await HistoryStore.open(nowMs);
    context.after(() => directory.close());
    await importSeries(store, [stored]);
    async function* given() {
      yield downsampled(
        everyMinute(() => true),
        3_600_000,
      );
    }
    const kept: SeriesColumns[] = [];
    await compareWithStored(store, given(), range, (one) => kept.push(one));
    await importSeries(store, kept);
    assert.equal((await compareWithStored(store, given(), range, () => undefined)).added, 0);
    const { timestamps, summaries } = (await store.select([], range.fromMs, range.toMs))[0] as SeriesColumns;
    return [
      timestamps.length,
      timestamps.reduce((sum, _, i) => sum + (summaryAt(summaries, i, Summary.Count) || 1), 0),
    ];
  };
  assert.deepEqual(await restoreOver(everyMinute((minute) => [100, 500, 900].includes(minute))), [25, 1440]);
  assert.deepEqual(await restoreOver(everyMinute((minute) => minute > 90 && minute <= 180)), [84, 1440]);
  assert.deepEqual(
    await restoreOver(
      downsampled(
        everyMinute((minute) => minute > 90 && minute <= 180),
        300_000,
      ),
    ),
    [36, 1440],
  );
  assert.deepEqual(await restoreOver(everyMinute(() => true)), [1440, 1440]);
  assert.deepEqual(await restoreOver(everyMinute(() => true, 120_000)), [720, 720]);
});

test('the head is found in a few ranges although it has samples that are years apart', async (context) => {
  const openEngine = new MemoryDisk().openEngine;
  const directory = await openStoreDirectory('unused', storeOptions({ retentionMs: 0, openEngine }));
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const times = [nowMs, nowMs + 1, 5 * dayMs];
  const batch = new WriteBatchBuilder();
  for (const timeMs of times) batch.add(Labels.fromRecord({ a: 'b' }), timeMs, 1);
  const appended = store.append(batch.finish(), { epoch: 1, nowMs, bypassOutOfOrder: true });
  const extents = store.extents();
  await appended;
  assert.ok(
    times.every((timeMs) => extents.some((one) => one.minTimeMs <= timeMs && timeMs <= one.maxTimeMs)),
  );
  assert.ok(extents.reduce((sum, { minTimeMs, maxTimeMs }) => sum + maxTimeMs - minTimeMs, 0) <= 4 * dayMs);
});

test('an imported block does not raise the floor, and can be imported again after a deletion', async (context) => {
  const { clock } = pausing;
  const openEngine = new MemoryDisk().openEngine;
  const directory = await openStoreDirectory('unused', storeOptions({ clock, openEngine, fsync: 'always' }));
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const series = seriesOf({ a: 'b' }, [nowMs - 2]);
  const span = { startMs: nowMs - dayMs / 12, lengthMs: dayMs / 12 };
  const { copy } = new PortableBlock((await encodeBlock(span, [series], pausing)) ?? new Uint8Array());
  const intake = await store.receiveBlock(copy.head);
  for await (const piece of copy.pieces()) await intake?.put(piece);
  await intake?.end();
  const batch = new WriteBatchBuilder();
  batch.add(series.labels, nowMs - 1, 1);
  assert.equal((await store.append(batch.finish(), { epoch: 1, nowMs })).appended, 1);
  assert.equal(await store.hasBlock(copy.head), true);
  const [intact] = store.extents();
  await store.delete([Matcher.create('=', 'a', 'b')], 0, nowMs);
  assert.equal(await store.hasBlock(copy.head), false);
  assert.notEqual(store.extents()[0]?.content, intact?.content, 'the next backup reads the range again');
});
