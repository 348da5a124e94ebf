import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextTurn, systemClock } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { Labels, Matcher, MatchType, placementShard, type Split } from '../../../lib/model/index.ts';
import type { OpenEngine } from '../engine.ts';
import { openLevelEngine } from '../level_engine.ts';
import type { ShardStore } from '../shard/shard_store.ts';
import { copyStore } from '../shard/store/store_copy.ts';
import { openStoreDirectory, type StoreDirectory } from '../shard/store/store_directory.ts';
import { diskError, FaultyDisk } from '../testing/faulty_disk.ts';
import { batchOf, printColumns, type Row, storeOptions, withFolder } from '../testing/fixtures.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { storeKey } from '../wal/keys.ts';

const hourMs = 3_600_000;
const options = { epoch: 1, nowMs: 4 * hourMs, bypassOutOfOrder: true };
const series = Array.from({ length: 12 }, (_, i) => ({ __name__: 'm', job: 'j', instance: `i${i}` }));
const splitOf = (from: number): Split => ({ from, rules: [] });
const rowsAt = (timeMs: number, shard = 0, shards = 1): Row[] =>
  series
    .filter((one) => placementShard(Labels.fromRecord(one), shards) === shard)
    .map((one) => [one, timeMs, timeMs]);
const samplesOf = async (store: ShardStore): Promise<string[]> =>
  printColumns(await store.select([], 0, options.nowMs));

const open = (
  openEngine: OpenEngine,
  path = '',
  clock = new VirtualClock(options.nowMs),
): Promise<StoreDirectory> =>
  openStoreDirectory(path, storeOptions({ openEngine, clock, fsync: 'always', snapshotSamplesMin: 2 }));

/** A block, a head with its snapshot, out-of-order samples, and a deletion in both. */
async function fill(directory: StoreDirectory): Promise<string[]> {
  const store = await directory.openShard(0);
  await store.append(batchOf(...rowsAt(1_000), ...rowsAt(2_000)), options);
  await store.flushHead();
  await store.append(batchOf(...rowsAt(3 * hourMs), ...rowsAt(3 * hourMs + 1), ...rowsAt(500)), options);
  await directory.maintain();
  const matchers = [Matcher.create(MatchType.Regexp, 'instance', 'i[0-5]')];
  await store.applyDeletions([{ matchers, fromMs: 2_000, toMs: 3 * hourMs }], 7);
  return (await samplesOf(store)).sort();
}

/** Fails unless each series is in its own shard only. */
async function contents(directory: StoreDirectory): Promise<string[]> {
  const shards = 2 ** directory.splitter.record.splits.length;
  const found: string[] = [];
  for (const shard of await directory.listShards()) {
    const store = await directory.openShard(shard);
    assert.equal(store.lastDeletion, 7);
    for (const labels of await store.series([], 0, options.nowMs))
      assert.equal(placementShard(labels, shards), shard);
    found.push(...(await samplesOf(store)));
  }
  return found.sort();
}

test('two splits keep every sample in one shard, through a snapshot, a restart and compaction', () =>
  withFolder(async (path) => {
    let directory = await open(openLevelEngine, `${path}/a`);
    const expected = await fill(directory);
    const parent = await directory.openShard(0);
    for (const from of [1, 2]) await directory.splitter.split(splitOf(from));
    await assert.rejects(parent.append(batchOf(...rowsAt(5)), options), { code: 'shard_split' });
    assert.deepEqual(await contents(directory), expected);
    assert.equal(directory.splitter.sharedBytes().length, 4);
    const halves = await Promise.all([0, 1, 2, 3].map((shard) => directory.openShard(shard)));
    await copyStore(`${path}/b`, halves, openLevelEngine, directory.splitter.record);
    for (const folder of ['b', 'a']) {
      await directory.close();
      directory = await open(openLevelEngine, `${path}/${folder}`);
      assert.deepEqual(await contents(directory), expected);
    }
    await directory.maintain();
    assert.deepEqual(directory.splitter.sharedBytes(), []);
    assert.deepEqual(await contents(directory), expected);
    await directory.close();
  }));

for (const fault of ['power loss', 'failed write'] as const) {
  test(`a split survives a ${fault} at every step`, async () => {
    const filled = new MemoryDisk();
    const first = await open(filled.openEngine);
    const expected = await fill(first);
    await first.close();
    for (let step = 0, left = -1; left < 0; step++) {
      const [disk, clock] = [filled.copy(), new VirtualClock(options.nowMs)];
      const faulty = new FaultyDisk(disk.openEngine);
      const directory = await open(faulty.openEngine, '', clock);
      const finish = async ({ splitter }: StoreDirectory): Promise<void> => {
        if (splitter.record.splits.length === 0) await splitter.split(splitOf(1));
        await splitter.copyWals();
      };
      left = step;
      faulty.beforeChange = async () => {
        if (--left === -1 || (left < 0 && fault === 'power loss')) throw diskError('EIO');
      };
      await finish(directory).catch(() => undefined);
      if (fault === 'failed write') {
        clock.advance(2_000);
        await nextTurn(systemClock);
        await finish(directory);
        assert.deepEqual(await contents(directory), expected, `step ${step}`);
      }
      disk.cutPower(() => step % 2 === 0);
      const restarted = await open(disk.copy().openEngine);
      assert.deepEqual(await contents(restarted), expected, `step ${step}`);
      await finish(restarted);
      assert.deepEqual(await contents(restarted), expected, `step ${step}`);
      assert.ok(left < 0 || step > 20);
    }
  });
}

for (const change of ['deleteAll', 'flushHead'] as const) {
  test(`the other half keeps its WAL when ${change} follows the split at once`, async () => {
    const disk = new MemoryDisk();
    const directory = await open(disk.openEngine);
    await fill(directory);
    await directory.splitter.split(splitOf(1));
    const expected = await samplesOf(await directory.openShard(1));
    await (await directory.openShard(0))[change]();
    assert.deepEqual(await samplesOf(await (await open(disk.copy().openEngine)).openShard(1)), expected);
  });
}

test('a shard keeps series that a later placement rule gives it, also after it was emptied', async () => {
  const disk = new MemoryDisk();
  let directory = await open(disk.openEngine);
  const restart = async (): Promise<ShardStore> => {
    await directory.close();
    directory = await open(disk.openEngine);
    return directory.openShard(0);
  };
  await fill(directory);
  await directory.splitter.split(splitOf(1));
  await (await directory.openShard(0)).deleteAll();
  const rows = rowsAt(3 * hourMs, 1, 2);
  await (await restart()).append(batchOf(...rows), options);
  await (await restart()).flushHead();
  assert.equal((await samplesOf(await restart())).length, rows.length);
});

test('a half accepts a block that it still shares with the other half', async () => {
  const withBlock = async () => {
    const directory = await open(new MemoryDisk().openEngine);
    const store = await directory.openShard(0);
    await store.append(batchOf(...rowsAt(1_000)), options);
    await store.flushHead();
    return { directory, store };
  };
  const [sender, { directory }] = [(await withBlock()).store, await withBlock()];
  await directory.splitter.split(splitOf(1));
  const half = await directory.openShard(1);
  for await (const copy of sender.syncSource.blocks([{ fromMs: 0, toMs: hourMs }], new Set())) {
    const intake = await half.receiveBlock(copy.head, {});
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  const expected = (await samplesOf(sender)).sort();
  assert.deepEqual((await samplesOf(half)).sort(), expected);
  await directory.maintain();
  assert.deepEqual((await samplesOf(half)).sort(), expected);
});

test('either copy of the split record is enough', async () => {
  const disk = new MemoryDisk();
  const directory = await open(disk.openEngine);
  const expected = await fill(directory);
  await directory.splitter.split(splitOf(1));
  await directory.close();
  const [withoutKey, withoutFile, withNeither] = [disk.copy(), disk.copy(), disk.copy()];
  for (const one of [withoutKey, withNeither]) one.delete(Buffer.from(storeKey('N')).toString('hex'));
  for (const one of [withoutFile, withNeither]) one.files.flipBit('splits/record', 9);
  for (const one of [withoutKey, withoutFile])
    assert.deepEqual(await contents(await open(one.openEngine)), expected);
  await assert.rejects(open(withNeither.openEngine), /both copies/);
});

test('a WAL that was never flushed is found in both halves after a crash, and counts once towards the retention size', async () => {
  const disk = new MemoryDisk();
  const directory = await open(disk.openEngine);
  await (await directory.openShard(0)).append(batchOf(rowsAt(3 * hourMs, 3, 4)[0] as Row), options);
  const { bytes } = await directory.retentionStatus();
  for (const from of [1, 2]) await directory.splitter.split(splitOf(from));
  const restarted = await open(disk.copy().openEngine);
  const halves = await Promise.all((await restarted.listShards()).map((shard) => restarted.openShard(shard)));
  assert.deepEqual(
    halves.map((half) => half.stats().samples),
    [0, 0, 0, 1],
  );
  for (const one of [directory, restarted])
    assert.equal((await one.retentionStatus()).bytes, 4 * Math.ceil(bytes / 4));
});
