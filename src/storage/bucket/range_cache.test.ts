import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { systemClock } from '../../lib/base/index.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { rangeBytes } from './manifest.ts';
import { RangeCache } from './range_cache.ts';

test('ranges that wait for a slow disk are not fetched again, and keep to the size limit', async (t) => {
  const { files } = new MemoryDisk();
  const [disk, write] = [Promise.withResolvers<void>(), files.write.bind(files)];
  t.mock.method(files, 'write', (...given: Parameters<typeof write>) =>
    disk.promise.then(() => write(...given)),
  );
  const cache = new RangeCache(files, 'cache', 40 * rangeBytes, systemClock);
  const bytes = new Uint8Array(rangeBytes);
  const checksum = crc32(bytes);
  for (let i = 0; i < 200; i++) await cache.get(`a.${i % 100}.${rangeBytes}`, checksum, async () => bytes);
  assert.equal(cache.misses, 100);
  disk.resolve();
  await cache.settled();
  assert.equal((await files.list('cache')).length, 40);
  assert.equal(cache.bytes, 40 * rangeBytes);
});
