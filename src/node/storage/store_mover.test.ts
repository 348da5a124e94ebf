/** Tests shard moves between real stores, with a crash and a full disk at every write. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Registry, silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Matcher, MatchType } from '../../lib/model/index.ts';
import { HostedShards, type StoreLayout, storeFolder } from '../../storage/shards/index.ts';
import {
  DiskStoreFiles,
  type EngineName,
  engineNamed,
  engineNames,
  OfflineStore,
  openStoreDirectory,
} from '../../storage/tsdb/index.ts';
import { engineLayout } from '../../storage/tsdb/testing/engine_layout.ts';
import { diskError, FaultyDisk } from '../../storage/tsdb/testing/faulty_disk.ts';
import {
  batchOf,
  printColumns,
  type Row,
  storeOptions,
  withFolder,
} from '../../storage/tsdb/testing/fixtures.ts';
import { arrangeStores } from './arrange_stores.ts';
import { currentIdentity, layoutOf, openDataDirectory, writeIdentity } from './data_directory.ts';
import { writeShardLoad } from './shard_load.ts';
import type { MoverDeps } from './store_mover.ts';

const named = (name: string): Matcher[] => [Matcher.create(MatchType.Regexp, '__name__', name)];
const nowMs = 9_000_000;
/** With three workers, shard 0 goes to an existing store and shard 2 to a new one. */
const load = [100_000, 0, 100_000, 0, 100_000, 0];
const shards = [0, 2, 4];

/** Each shard has a block with a tombstone, and a WAL with a deletion. Resolves with what a node reads. */
async function fill(path: string, engine: EngineName = 'level', isInEngine = false): Promise<string[]> {
  const identity = openDataDirectory({ path, nodeId: 'a', clusterName: 'c', shards: 6, stores: 2, engine });
  for (const store of [0, 1]) {
    const options = storeOptions({ engineLayout: engineLayout(isInEngine), openEngine: engineNamed(engine) });
    const directory = await openStoreDirectory(join(path, storeFolder(store)), options);
    for (const shard of store === 0 ? shards : []) {
      const opened = await directory.openShard(shard);
      for (const timeMs of [1000, nowMs]) {
        const rows = ['kept', 'gone'].map((__name__): Row => [{ __name__, s: `${shard}` }, timeMs, shard]);
        await opened.append(batchOf(...rows), { epoch: 1, nowMs: timeMs });
        if (timeMs < nowMs) await opened.flushHead();
      }
      await opened.delete(named('gone'), 0, nowMs);
    }
    await directory.close();
  }
  await writeShardLoad(path, load);
  const lines = await read(path, layoutOf(identity, 1));
  assert.deepEqual(
    lines.map((line) => line.match(/ \d+=/g)?.length),
    [2, 2, 2],
  );
  return lines;
}

/** Opens the stores as a worker does. Damage shows as further lines. */
async function read(dataPath: string, layout: StoreLayout): Promise<string[]> {
  const { engine } = currentIdentity(dataPath);
  const hosted = await HostedShards.open(
    {
      dataPath,
      layout: { ...layout, workers: 1 },
      workerIndex: 0,
      fsync: 'os',
      storage: { retentionMs: 0, retentionBytes: 0, outOfOrderWindowMs: 0, exemplarsMax: 0 },
      openEngine: engineNamed(engine),
      storeFiles: (path) => new DiskStoreFiles(path, engine),
    },
    { clock: new VirtualClock(nowMs), log: silentLogger, registry: new Registry() },
  );
  const lines = hosted.damage.losses.map(({ shard }) => `lost ${shard}`);
  for (const shard of hosted.hosted.sort())
    lines.push(...printColumns((await hosted.store(shard)?.select(named('.+'), 0, nowMs)) ?? []));
  await hosted.close();
  return lines;
}

const depsOf = (dataPath: string, changes: Partial<MoverDeps> = {}): MoverDeps => ({
  dataPath,
  writeIdentity,
  freeBytesMin: 0,
  engine: currentIdentity(dataPath).engine,
  clock: new VirtualClock(nowMs),
  log: silentLogger,
  signal: new AbortController().signal,
  ...changes,
});

async function shardsByStore(path: string): Promise<number[][]> {
  const found: number[][] = [];
  while (existsSync(join(path, storeFolder(found.length)))) {
    const store = await OfflineStore.open(join(path, storeFolder(found.length)), depsOf(path));
    found.push(await store.shards());
    await store.close();
  }
  return found;
}

for (const engine of engineNames) {
  test(`${engine}: shards move with their blocks, WAL and deletions, and can return`, () =>
    withFolder(async (path) => {
      const expected = await fill(path, engine);
      const inodes = (): number[] =>
        globSync(`${path}/*/blocks/*/*.block`)
          .map((file) => statSync(file).ino)
          .sort();
      const before = inodes();
      const { layout, failure } = await arrangeStores(3, depsOf(path));
      assert.deepEqual([failure, layout.workers, layout.hasLeftovers], [undefined, 3, false]);
      assert.deepEqual(await shardsByStore(path), [[4], [0], [2]]);
      assert.deepEqual(await read(path, layout), expected);
      assert.deepEqual(inodes(), before, 'blocks are linked, not copied');

      const disk = new FaultyDisk(engineNamed(engine));
      assert.deepEqual(
        (await arrangeStores(3, depsOf(path, { openEngine: disk.openEngine }))).layout,
        layout,
      );
      assert.equal(disk.opened, 0, 'the next start opens no store');

      await writeShardLoad(path, layout.storeOf?.map((store) => [1, 1e5, 5e4][store] ?? 0) ?? []);
      const returned = await arrangeStores(3, depsOf(path));
      assert.deepEqual((await shardsByStore(path))[0]?.includes(0), true);
      assert.deepEqual(await read(path, returned.layout), expected);
    }));
}

/** The disk refuses its `first` write and all later ones, which is also what a crash leaves. */
function failingFrom(first: number, error: Error): Partial<MoverDeps> {
  let writes = 0;
  const disk = new FaultyDisk(engineNamed('level'));
  const step = (): void => {
    if (writes++ < first) return;
    disk.refusal = error;
    throw error;
  };
  disk.beforeChange = async () => step();
  return {
    openEngine: disk.openEngine,
    writeIdentity: (path, identity) => {
      step();
      writeIdentity(path, identity);
      step();
    },
  };
}

test('a crash or a full disk at any write loses nothing, and later starts finish the move', () =>
  withFolder(async (root) => {
    const [original, path] = [join(root, 'original'), join(root, 'data')];
    const expected = await fill(original);
    let step = 0;
    for (; ; step++) {
      rmSync(path, { recursive: true, force: true });
      cpSync(original, path, { recursive: true });
      const { layout, failure } = await arrangeStores(
        3,
        depsOf(path, failingFrom(step, new Error('killed'))),
      );
      if (failure === undefined) break;
      assert.deepEqual(await read(path, layout), expected, `with the leftovers of step ${step}`);
      const full = await arrangeStores(3, depsOf(path, failingFrom(0, diskError('ENOSPC'))));
      assert.deepEqual(full.layout, layout);
      assert.equal(
        existsSync(join(path, 'store-2')),
        layout.stores === 3,
        'an unused store is deleted to make room',
      );
      const cleaned = await arrangeStores(3, depsOf(path));
      if (layout.hasLeftovers) assert.deepEqual(cleaned.layout, { ...layout, hasLeftovers: false });
      const finished = await arrangeStores(3, depsOf(path));
      assert.deepEqual(await shardsByStore(path), [[4], [0], [2]], `step ${step}`);
      assert.deepEqual(await read(path, finished.layout), expected, `step ${step}`);
    }
    assert.ok(step > 30, `${step} writes`);
  }));

async function assertRefused(path: string, reason: RegExp, changes: Partial<MoverDeps> = {}): Promise<void> {
  const before = readFileSync(join(path, 'node.json'), 'utf8');
  const { layout, failure = '' } = await arrangeStores(3, depsOf(path, changes));
  assert.match(failure, reason);
  assert.equal(layout.workers, 2);
  assert.equal(readFileSync(join(path, 'node.json'), 'utf8'), before);
}

test('stores with blocks in the engine stay as they are', () =>
  withFolder(async (path) => {
    await fill(path, 'level', true);
    await assertRefused(path, /store-0 has not finished its storage migration/);
  }));

test('no shard moves on a full disk, beside another process, with an outdated load record, or onto unknown data', () =>
  withFolder(async (path) => {
    await fill(path);
    await assertRefused(path, /the disk has less than/, { freeBytesMin: 2 ** 60 });
    const held = await OfflineStore.open(join(path, 'store-1'), depsOf(path));
    await assertRefused(path, /lock/i).finally(() => held.close());
    await writeShardLoad(path, [...load, ...load]);
    await assertRefused(path, /number of shards has changed/);
    await writeShardLoad(path, load);
    cpSync(join(path, 'store-0'), join(path, 'store-2'), { recursive: true });
    await assertRefused(path, /store-2 exists/);
    cpSync(join(path, 'store-0/blocks'), join(path, 'store-1/blocks'), { recursive: true });
    await assertRefused(path, /store-1 has data of shard 0/);
  }));

test('damage that a move finds stays with its shards, and is reported', () =>
  withFolder(async (path) => {
    await fill(path);
    for (const table of globSync(`${path}/store-0/wal/*/*.ldb`))
      writeFileSync(table, readFileSync(table).fill(7, 10, 30));
    const { layout, failure = '' } = await arrangeStores(3, depsOf(path));
    assert.match(failure, /store-0 (awaits a repair|has damage)/);
    assert.equal(layout.stores, 2);
    assert.match((await read(path, layout)).join(), /lost 0/);
  }));

test('a slow move commits what it has copied, and the next start goes on', () =>
  withFolder(async (path) => {
    const expected = await fill(path);
    const clock = new VirtualClock(nowMs);
    let elapsedMs = 0;
    clock.monotonicMs = () => (elapsedMs += 60_000);
    await arrangeStores(3, depsOf(path, { clock }));
    assert.deepEqual(await shardsByStore(path), [[2, 4], [0]]);
    const { layout } = await arrangeStores(3, depsOf(path));
    assert.equal(layout.workers, 3);
    assert.deepEqual(await read(path, layout), expected);
  }));

test('a moved shard keeps its entry in the split record, and its retention progress', () =>
  withFolder(async (path) => {
    await fill(path);
    const open = async (store: number) => {
      const options = storeOptions({ distrustsClock: true, clock: new VirtualClock(nowMs) });
      const directory = await openStoreDirectory(join(path, storeFolder(store)), options);
      for (const shard of await directory.listShards()) await directory.openShard(shard);
      await directory.confirmTime();
      return directory;
    };
    for (const store of [0, 1]) {
      const directory = await open(store);
      directory.configure({ retentionMs: 0, retentionBytes: 1, outOfOrderWindowMs: 0, exemplarsMax: 0 });
      await directory.maintain();
      await directory.splitter.split({ from: 6, rules: [] });
      await directory.splitter.copyWals();
      await directory.close();
    }
    const expected = await read(path, layoutOf(currentIdentity(path), 1));
    assert.equal(expected.length, 3);
    await writeShardLoad(path, [...load, ...load]);
    const { layout } = await arrangeStores(3, depsOf(path));
    assert.deepEqual(await read(path, layout), expected);
    for (const store of [0, 1, 2]) {
      const directory = await open(store);
      const { expiredBeforeMs } = await directory.retentionStatus();
      await directory.close();
      const named = Object.keys(directory.splitter.record.firstIds);
      assert.deepEqual(
        named.map((shard) => layout.storeOf?.[Number(shard)]),
        [store, store],
      );
      assert.ok(expiredBeforeMs > 1000, `store ${store}`);
    }
  }));
