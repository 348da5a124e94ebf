/** Stops the disk before each write, sync, rename and removal of an operation, and checks what a restart finds. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { Matcher, MatchType } from '../../../lib/model/index.ts';
import type { OpenEngine } from '../engine.ts';
import { engineLayout } from '../testing/engine_layout.ts';
import { batchOf, printColumns, storeOptions } from '../testing/fixtures.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { TroubledDisk } from '../testing/troubled_engine.ts';
import type { ShardStore } from './shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from './store/store_directory.ts';

const hourMs = 3_600_000;

interface Opened {
  readonly directory: StoreDirectory;
  readonly shard: ShardStore;
}

async function open(openEngine: OpenEngine, nowMs: number, hasFiles = true): Promise<Opened> {
  const options = storeOptions({
    openEngine,
    clock: new VirtualClock(nowMs),
    retentionMs: 0,
    engineLayout: engineLayout(!hasFiles),
  });
  const directory = await openStoreDirectory('', options);
  return { directory, shard: await directory.openShard(1) };
}

/** Two blocks, a head, and a deletion in the first block that no compaction has applied. */
async function populated(hasFiles: boolean): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { directory, shard } = await open(disk.openEngine, 0, hasFiles);
  for (const hour of [1, 3, 5]) {
    const nowMs = hour * hourMs;
    await shard.append(batchOf([{ i: 'a' }, nowMs, hour], [{ i: 'b' }, nowMs, -hour]), { epoch: 1, nowMs });
    if (hour < 5) await shard.flushHead();
  }
  await shard.delete([Matcher.create(MatchType.Equal, 'i', 'b')], 0, 2 * hourMs);
  await directory.close();
  return disk;
}

const read = async ({ shard }: Opened): Promise<unknown> => printColumns(await shard.select([], 0, Infinity));
const keysOfKind = (disk: MemoryDisk, kinds: RegExp): string[] =>
  disk.keys.filter(
    (key) => key.startsWith('0001') && kinds.test(Buffer.from(key.slice(4, 6), 'hex').toString()),
  );

const operations = [
  { name: 'a flush', hasFiles: true, blocks: 3, run: ({ shard }: Opened) => shard.flushHead() },
  {
    name: 'a compaction',
    hasFiles: true,
    blocks: 1,
    run: ({ shard }: Opened) => shard.maintain(30 * hourMs),
  },
  {
    name: 'the migration',
    hasFiles: false,
    blocks: 2,
    run: ({ directory }: Opened) => directory.maintain(),
  },
];

const random = seededRandom(1);
const crashes: readonly ((disk: MemoryDisk) => void)[] = [
  () => undefined,
  (disk) => disk.cutPower(),
  (disk) => disk.cutPower(() => true),
  (disk) => disk.cutPower(() => random.below(2) === 0),
  // The engine's writes have reached the disk, and the folder's have not.
  (disk) => disk.files.cutPower(),
];

for (const { name, hasFiles, blocks, run } of operations) {
  test(`a crash at any step of ${name} changes no result and leaves nothing behind`, async () => {
    const source = await populated(hasFiles);
    const expected = await read(await open(source.copy().openEngine, 5 * hourMs));
    let steps = 0;
    for (let isComplete = false; !isComplete; steps++) {
      for (const crash of crashes) {
        const disk = source.copy();
        const troubled = new TroubledDisk(disk.openEngine);
        const first = await open(troubled.ownedEngine(), 5 * hourMs);
        troubled.writesLeft = steps;
        await run(first).catch((error: unknown) => assert.match(String(error), /No space/));
        assert.deepEqual(await read(first), expected, `with a full disk at step ${steps}`);
        await new Promise(setImmediate);
        isComplete = troubled.writesLeft >= 0;
        troubled.kill();
        crash(disk);

        const second = await open(disk.openEngine, 5 * hourMs);
        assert.deepEqual(await read(second), expected, `after a crash at step ${steps}`);
        await run(second);
        assert.deepEqual(await read(second), expected);
        await second.directory.close();
        assert.deepEqual(
          disk.files.blockNames.map((file) => file.split('.')[1]),
          Array(blocks).fill('block'),
        );
        assert.equal(keysOfKind(disk, /B/).length, blocks);
        assert.deepEqual(keysOfKind(disk, /[IP]/), []);
      }
    }
    assert.ok(steps > 6, `${steps} steps`);
  });
}

test('the migration of blocks into files reports its progress', async () => {
  const disk = await populated(false);
  const { directory } = await open(disk.openEngine, 5 * hourMs);
  const state = (): unknown => [
    disk.value('ffff56')?.[0],
    disk.files.blockNames.length,
    directory.migration.progress.blocksLeft,
  ];
  disk.files.isFull = true;
  await directory.maintain();
  assert.deepEqual(state(), [5, 0, 2]);
  assert.match(directory.migration.progress.failure ?? '', /No space/);
  disk.files.isFull = false;
  await directory.maintain();
  assert.deepEqual(state(), [5, 2, 0]);
});

test('a catalog that is rebuilt from the files has the tombstones and the number of the last deletion', async () => {
  const disk = await populated(true);
  const first = await open(disk.openEngine, 5 * hourMs);
  await first.shard.applyDeletions(
    [{ matchers: [Matcher.create(MatchType.Equal, 'i', 'a')], fromMs: 0, toMs: 6 * hourMs }],
    7,
  );
  await first.shard.append(batchOf([{ i: 'a' }, hourMs, 42]), {
    epoch: 1,
    nowMs: 5 * hourMs,
    bypassOutOfOrder: true,
  });
  await first.shard.flushHead();
  const expected = await read(first);
  assert.match(JSON.stringify(expected), /3600000=4045/);
  await first.directory.close();
  for (const key of disk.keys) disk.delete(key);
  const second = await open(disk.openEngine, 5 * hourMs);
  assert.deepEqual([await read(second), second.shard.lastDeletion], [expected, 7]);
});
