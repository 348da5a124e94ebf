import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Registry, silentLogger, systemClock, systemRandom } from '../../lib/base/index.ts';
import { DiskFileTree } from '../../lib/disk/index.ts';
import { DirectoryStore } from '../objects/index.ts';
import { BucketObjects } from './bucket_objects.ts';
import { BucketClient } from './client.ts';
import { partBytes, rangeBytes } from './manifest.ts';
import { RangeCache } from './range_cache.ts';

const deps = { clock: systemClock, random: systemRandom(), log: silentLogger, view: { clusterId: 'c' } };
const id = '0-1-1-000000000000';

async function setUp(t: TestContext, length: number) {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bucket-'));
  const [store, files] = [new DirectoryStore(root), new DiskFileTree(root)];
  let cache: RangeCache | undefined;
  t.after(async () => {
    await cache?.settled();
    files.release();
    await rm(root, { recursive: true });
  });
  const start = async () => {
    await cache?.settled();
    cache = new RangeCache(files, 'cache', 2 * rangeBytes, systemClock);
    await cache.open();
    return {
      cache,
      objects: new BucketObjects(
        new BucketClient(root, async () => store, { ...deps, registry: new Registry() }),
        cache,
        deps,
      ),
    };
  };
  const { objects } = await start();
  await objects.writeClaim({ clusterId: 'c', generation: 0, number: 1 });
  const bytes = new Uint8Array(randomBytes(length));
  const [file] = await objects.upload(id, async (append) => {
    await append([bytes.subarray(0, 7)]);
    await append([bytes.subarray(7)]);
  });
  return { root, store, start, objects, bytes, file };
}

test('reads cross ranges and parts, and a truncated part is found', async (t) => {
  const { root, objects, bytes, file } = await setUp(t, partBytes + 100);
  for (const [offset, length] of [
    [0, 1],
    [rangeBytes - 1, rangeBytes + 2],
    [partBytes - 5, 105],
    [partBytes, 100],
  ] as const)
    assert.deepEqual(await objects.read(file, offset, length), bytes.slice(offset, offset + length));
  assert.equal(await objects.faultOf(file), undefined);
  await truncate(join(root, 'blocks', `${id}.1`), 99);
  assert.equal(await objects.faultOf(file), `blocks/${id}.1 is damaged`);
});

test('the cache keeps its limit, outlives a restart, and replaces a damaged file', async (t) => {
  const { root, start, objects: first, bytes, file } = await setUp(t, 4 * rangeBytes);
  for (let range = 0; range < 4; range++) await first.read(file, range * rangeBytes, 1);
  const { objects, cache } = await start();
  const names = await readdir(join(root, 'cache'));
  assert.equal(names.length, 2);
  await truncate(join(root, 'cache', names[0] as string), 10);
  assert.deepEqual(await objects.read(file, 2 * rangeBytes, 2 * rangeBytes), bytes.slice(2 * rangeBytes));
  assert.deepEqual([cache.hits, cache.misses, objects.damaged.size], [1, 1, 0]);
});

test('an upload that the store changes fails and is deleted', async (t) => {
  const { root, store, objects } = await setUp(t, 0);
  const put = store.put.bind(store);
  store.put = (key, bytes) => put(key, bytes.toReversed());
  await assert.rejects(
    objects.upload(id, (append) => append([Uint8Array.of(1, 2)])),
    /differs from what was uploaded/,
  );
  assert.deepEqual(await readdir(join(root, 'blocks')), []);
});
