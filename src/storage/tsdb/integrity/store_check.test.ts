import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { openError } from '../abstract_level_engine.ts';
import { type OpenEngine, segmentPath } from '../engine.ts';
import { openStoreDirectory } from '../shard/store/store_directory.ts';
import { batchOf, storeOptions } from '../testing/fixtures.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { MemoryStoreFiles } from '../testing/memory_store_files.ts';
import { DiskStoreFiles } from './disk_store_files.ts';
import { StoreIntegrity } from './store_integrity.ts';

test('a scrub checks the blocks when a full disk keeps a WAL segment from opening', async () => {
  const [disk, files, clock] = [new MemoryDisk(), new MemoryStoreFiles(), new VirtualClock(0)];
  const noSpace = new Error('No space left on device');
  const openEngine: OpenEngine = (path, segment) =>
    files.isFull ? Promise.reject(openError(path, noSpace)) : disk.openEngine(path, segment);
  const options = { ...storeOptions({ openEngine }), clock };
  const directory = await openStoreDirectory('', {
    ...options,
    integrity: new StoreIntegrity(files, options),
  });
  const [unflushed, flushed] = [await directory.openShard(1), await directory.openShard(2)];
  for (const shard of [unflushed, flushed])
    await shard.append(batchOf([{ __name__: 'up' }, 1, 1]), { epoch: 1, nowMs: 1 });
  await flushed.flushHead();
  clock.advance(5000);
  const blockFiles = disk.files.names;
  for (const name of blockFiles) await disk.files.remove(name);
  files.isFull = true;
  const scope = { shards: [1, 2], pause: async () => {} };
  await assert.rejects(directory.check(scope), { code: 'store_open' }, 'the probe shows a writable disk');
  files.probeWrite = () => Promise.reject(noSpace);
  assert.deepEqual(await directory.check(scope), { tables: [], shards: [2], blockFiles });
});

test('the write probe is larger than the log files of a WAL segment', async (context) => {
  const path = await mkdtemp(join(tmpdir(), 'torchring-probe-'));
  context.after(() => rm(path, { recursive: true }));
  await mkdir(segmentPath(path, 7), { recursive: true });
  for (const name of ['000003.log', '000005.log']) {
    await writeFile(join(segmentPath(path, 7), name), '');
    await truncate(join(segmentPath(path, 7), name), 32 << 20);
  }
  assert.ok((await new DiskStoreFiles(path, 'level').reopenBytes()) > 64 << 20);
});
