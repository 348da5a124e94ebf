import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { VirtualClock } from '../../../../lib/base/testing/virtual_clock.ts';
import { compareBytes, Matcher } from '../../../../lib/model/index.ts';
import { keptTextsMax } from '../../block/limits.ts';
import { FoundLabels } from '../../label_query.ts';
import { batchOf, storeOptions } from '../../testing/fixtures.ts';
import { labelsOf } from '../../testing/labels_of.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from '../store/store_directory.ts';
import { findLabels } from './shard_labels.ts';

const hourMs = 3_600_000;
const nowMs = 10 * hourMs;
const shardNumbers = [0, 1, 2, 5];

/** Series `i` exists for a few hours from hour `i % 7`. The first six hours are in blocks, the rest in the head. */
async function filled(disk = new MemoryDisk()): Promise<{ directory: StoreDirectory; shards: ShardStore[] }> {
  const options = storeOptions({ openEngine: disk.openEngine, clock: new VirtualClock(nowMs) });
  const directory = await openStoreDirectory('', options);
  const shards = await Promise.all(shardNumbers.map((shard) => directory.openShard(shard)));
  for (let half = 0; half < 16; half++) {
    for (const [place, shard] of shards.entries()) {
      const rows = Array.from({ length: 10 }, (_, k) => k * shards.length + place)
        .filter((i) => half >= (i % 7) * 2 + (i % 2) && half <= (i % 7) * 2 + (i % 5))
        .map((i) => {
          const labels = { __name__: `m${i % 3}`, job: `j${i % 5}`, pod: `p${i}`, [`only${i % 11}`]: 'x' };
          return [labels, (half * hourMs) / 2, 1] as const;
        });
      await shard.append(batchOf(...rows), { epoch: 1, nowMs });
      if (half === 11) await shard.flushHead();
    }
  }
  for (const shard of shards) assert.ok(shard.stats().series > 0 && shard.stats().blocks > 1);
  return { directory, shards };
}

const matcherSets = [
  [],
  [Matcher.create('=', '__name__', 'm1')],
  [Matcher.create('=~', 'pod', 'p1.*'), Matcher.create('=', 'job', 'j2')],
  [Matcher.create('=~', 'pod', '.*[05]')],
  [Matcher.create('!=', 'job', 'j0')],
  [Matcher.create('=', 'job', 'none')],
];

test('the labels of any shards are those of their series, in the head and in blocks', async () => {
  const { directory, shards } = await filled();
  await shards[0]?.delete([Matcher.create('=', 'job', 'j3')], 0, nowMs);
  const quarter = fc.integer({ min: -1, max: 36 }).map((quarters) => (quarters * hourMs) / 4);
  const lookups = fc.record({
    some: fc.subarray(shards),
    name: fc.constantFrom(undefined, '__name__', 'job', 'pod', 'only3', 'none'),
    matchers: fc.constantFrom(...matcherSets),
    fromMs: quarter,
    lengthMs: quarter,
    limit: fc.constantFrom(0, 0, 2),
  });
  await fc.assert(
    fc.property(lookups, async ({ some, name, matchers, fromMs, lengthMs, limit }) => {
      const toMs = fromMs + Math.max(0, lengthMs);
      const series = (await Promise.all(some.map((shard) => shard.series(matchers, fromMs, toMs)))).flat();
      const texts = series.flatMap((one) =>
        name === undefined ? Object.keys(one.toRecord()) : one.get(name) || [],
      );
      const expected = [...new Set(texts)].sort(compareBytes).slice(0, limit || undefined);
      const sources = some.map(({ labelSource }) => labelSource);
      const found = await findLabels(sources, { name, matchers, fromMs, toMs }, { limit });
      assert.deepEqual(found.sorted(limit), expected);
    }),
    { numRuns: 300, seed: 29 },
  );
  await directory.close();
});

test('cached lookups in the blocks of a shard are invalidated by a new block and by a deletion', async () => {
  const { directory, shards } = await filled();
  const shard = shards[0] as ShardStore;
  const matchers = [Matcher.create('=', 'job', 'new')];
  const expect = async (pods: string[]) => {
    for (let round = 0; round < 3; round++) {
      assert.deepEqual(await labelsOf(shard, 'pod', matchers, 0, nowMs), pods);
      assert.equal((await shard.select(matchers, 0, nowMs)).length, pods.length);
    }
  };
  await expect([]);
  await shard.append(batchOf([{ job: 'new', pod: 'a' }, 8 * hourMs, 1]), { epoch: 1, nowMs });
  await shard.flushHead();
  await expect(['a']);
  await shard.delete(matchers, 0, nowMs);
  await expect([]);
  await directory.close();
});

test('a repeated label lookup needs no read, and follows blocks and deletions', async () => {
  const { directory, shards } = await filled();
  const shard = shards[0] as ShardStore;
  const expect = async (fromMs: number, isCached = true) => {
    const pods = (await shard.series([], fromMs, nowMs)).map((labels) => labels.get('pod'));
    assert.deepEqual(await labelsOf(shard, 'pod', [], fromMs, nowMs), pods.sort(compareBytes));
    const query = { name: 'pod', matchers: [], fromMs, toMs: nowMs };
    await setImmediate();
    assert.equal(shard.labelSource.blocks.addKnownLabels(query, new FoundLabels()), isCached);
    assert.deepEqual(await labelsOf(shard, 'pod', [], fromMs, nowMs), pods);
    return pods;
  };
  assert.ok((await expect(0)).includes('p0'));
  assert.ok(!(await expect(1)).includes('p0'));
  await shard.append(batchOf([{ pod: 'new' }, 8 * hourMs, 1]), { epoch: 1, nowMs });
  await shard.flushHead();
  assert.ok((await expect(0)).includes('new'));
  await shard.delete([Matcher.create('=', 'pod', 'p0')], 0, nowMs);
  assert.ok(!(await expect(0, false)).includes('p0'));
  await directory.close();
});

test('a shard with more values than the cache takes lists them all, each time', async () => {
  const options = storeOptions({ openEngine: new MemoryDisk().openEngine, clock: new VirtualClock(nowMs) });
  const directory = await openStoreDirectory('', options);
  const shard = await directory.openShard(0);
  const pods = Array.from({ length: keptTextsMax + 2 }, (_, i) => `p${i}`).sort();
  await shard.append(batchOf(...pods.map((pod) => [{ pod }, 8 * hourMs, 1] as const)), { epoch: 1, nowMs });
  await shard.flushHead();
  for (let round = 0; round < 2; round++) assert.deepEqual(await labelsOf(shard, 'pod', [], 0, nowMs), pods);
  await directory.close();
});

test('the cardinality of some shards counts their series alone', async () => {
  const { directory, shards } = await filled();
  const some = [shards[1], shards[3]] as ShardStore[];
  const inHead = await Promise.all(some.map((shard) => shard.series([], 6 * hourMs, nowMs)));
  const pairs = inHead.flat().flatMap((labels) => [...labels].map(([name, value]) => `${name}=${value}`));
  const expected = [...Map.groupBy(pairs, (pair) => pair)]
    .map(([name, { length }]) => ({ name, count: length }))
    .sort((a, b) => b.count - a.count || (a.name < b.name ? -1 : 1));
  for (const topMax of [2, 1000]) {
    const { seriesByPair } = await directory.cardinality([1, 5], topMax);
    assert.deepEqual(seriesByPair, expected.slice(0, topMax));
  }
  await directory.close();
});

test('a shard with a damaged block is named, and the others are listed', async () => {
  const disk = new MemoryDisk();
  const { directory, shards } = await filled(disk);
  for (const name of disk.files.names) if (name.startsWith('1/')) disk.files.set(name, new Uint8Array(9));
  const sources = shards.map(({ labelSource }) => labelSource);
  const query = { name: 'pod', matchers: [], fromMs: 0, toMs: nowMs };
  const failed: number[] = [];
  const found = await findLabels(sources, query, { onError: (shard) => failed.push(shard) });
  assert.deepEqual(failed, [1]);
  assert.deepEqual(
    ['p0', 'p2', 'p1'].map((pod) => found.has(pod)),
    [true, true, false],
  );
  await assert.rejects(findLabels(sources, query), { code: 'window_damaged' });
  await directory.close();
});

test('beside a damaged block the other blocks of its shard are listed, and the partial list is not cached', async () => {
  const disk = new MemoryDisk();
  const { directory, shards } = await filled(disk);
  const name = disk.files.names.find((one) => one.startsWith('0/0-')) as string;
  disk.files.set(name, new Uint8Array(9));
  const query = { name: 'pod', matchers: [], fromMs: 0, toMs: nowMs };
  for (let round = 0; round < 2; round++) {
    const found = new FoundLabels();
    await assert.rejects((shards[0] as ShardStore).labelSource.blocks.labels(query, found), {
      code: 'window_damaged',
    });
    assert.deepEqual([found.has('p0'), found.has('p4')], [false, true]);
  }
  await directory.close();
});
