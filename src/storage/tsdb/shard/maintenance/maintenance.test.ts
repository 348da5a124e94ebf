import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../../lib/base/testing/until.ts';
import { VirtualClock } from '../../../../lib/base/testing/virtual_clock.ts';
import { batchOf, storeOptions } from '../../testing/fixtures.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory } from '../store/store_directory.ts';

const hourMs = 3_600_000;
const nowMs = 100 * hourMs;

const append = (shard: ShardStore, hour: number): Promise<unknown> =>
  shard.append(batchOf([{ a: 'b' }, hour * hourMs, hour]), { epoch: 1, nowMs });

test('a compaction delays neither the flushes and writes of another shard, nor a flush of its own', async () => {
  const { files, openEngine } = new MemoryDisk();
  const directory = await openStoreDirectory(
    '',
    storeOptions({ openEngine, retentionMs: 0, clock: new VirtualClock(nowMs) }),
  );
  const [compacted, other] = [await directory.openShard(0), await directory.openShard(1)];
  for (const hour of [1, 3]) await append(compacted, hour).then(() => compacted.flushHead());
  const [isReading, mayRead, mayWrite] = [
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
  ];
  const [read, write] = [files.read.bind(files), files.write.bind(files)];
  files.read = (...range) => {
    isReading.resolve();
    return mayRead.promise.then(() => read(...range));
  };
  files.write = async (name, ...rest) => {
    if (name.startsWith('0/0-')) await mayWrite.promise;
    return write(name, ...rest);
  };
  const maintained = directory.maintain();
  await isReading.promise;

  // Far more than a head takes before appends wait for a flush.
  for (let hour = 50; hour < 70; hour++) await append(other, hour);
  await until('the other shard is flushed', () => other.stats().blocks > 3);
  for (const hour of [5, 7]) await append(compacted, hour);
  await new Promise(setImmediate);
  mayRead.resolve();
  await until('the flush has overtaken the compaction', () => compacted.stats().blocks === 3);

  mayWrite.resolve();
  await maintained;
  assert.deepEqual((await compacted.select([], 0, nowMs))[0]?.values, Float64Array.of(1, 3, 5, 7));
  await directory.close();
});

test('while a flush is behind, acknowledgements are delayed in proportion to the backlog', async () => {
  const [{ files, openEngine }, clock] = [new MemoryDisk(), new VirtualClock(nowMs)];
  const directory = await openStoreDirectory('', storeOptions({ openEngine, retentionMs: 0, clock }));
  const shard = await directory.openShard(0);
  const [mayWrite, write] = [Promise.withResolvers<void>(), files.write.bind(files)];
  files.write = (...all) => mayWrite.promise.then(() => write(...all));
  const delays: number[] = [];
  for (const hour of [0, 3, 6, 7, 8, 9]) {
    const [beganMs, appended] = [clock.nowMs(), append(shard, hour).then(() => true)];
    while ((await Promise.race([appended, new Promise(setImmediate)])) !== true) clock.advance(10);
    delays.push(clock.nowMs() - beganMs);
  }
  assert.deepEqual(delays, [0, 0, 0, 40, 130, 290]);
  mayWrite.resolve();
  await directory.close();
});
