import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pace } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Labels, labelCache, PartMemory, PastChanges, WriteBatchBuilder } from '../../lib/model/index.ts';
import { ShardGroups } from '../../storage/shards/index.ts';
import { openStoreDirectory } from '../../storage/tsdb/index.ts';
import { storeOptions } from '../../storage/tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../../storage/tsdb/testing/memory_engine.ts';
import { ShardsView } from './shards_view.ts';

test('a large selection pauses between shards, and reports a replica that is removed meanwhile', async (context) => {
  const clock = new VirtualClock(1000);
  const directory = await openStoreDirectory(
    '',
    storeOptions({ openEngine: new MemoryDisk().openEngine, clock }),
  );
  context.after(() => directory.close());
  const stores = await Promise.all([0, 1, 2, 3].map((shard) => directory.openShard(shard)));
  for (const store of stores) {
    const builder = new WriteBatchBuilder();
    for (let i = 0; i < 11_000; i++)
      builder.add(Labels.fromRecord({ __name__: `m${store.shard}`, i: `${i}` }), 1000, 1);
    await store.append(builder.finish(), { epoch: 1, nowMs: 1000 });
  }
  const select = async (pause: () => Promise<void> | undefined) => {
    const view = new ShardsView(stores, new Map(), new PastChanges(), new ShardGroups(clock));
    const pace = { due: true, pause } as Pace;
    const { length } = await view.select({
      matchers: [],
      fromMs: 0,
      toMs: 1000,
      stepMs: 0,
      memory: new PartMemory(),
      pace,
    });
    return [length, view.unreadable?.shards];
  };
  assert.deepEqual(await select(() => undefined), [44_000, undefined]);
  assert.deepEqual(await select(() => stores[3]?.deleteAll()), [33_000, [3]]);
});

test('a repeated selection interns its label sets, unless it is marked as one-off', async (context) => {
  const clock = new VirtualClock(1000);
  const options = storeOptions({ openEngine: new MemoryDisk().openEngine, clock });
  const directory = await openStoreDirectory('', options);
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ __name__: 'moved' }), 1000, 1);
  await store.append(builder.finish(), { epoch: 1, nowMs: 1000 });
  const view = new ShardsView([store], new Map(), new PastChanges(), new ShardGroups(clock));
  const interned: boolean[] = [];
  for (const isOneOff of [true, true, true, false, false])
    for (const { labels } of await view.select({ matchers: [], fromMs: 0, toMs: 1000, stepMs: 0, isOneOff }))
      interned.push(labelCache.has(labels));
  assert.deepEqual(interned, [false, false, false, false, true]);
});

test('a limited lookup finds the first series of heads and blocks, also where blocks are not in label order', async (context) => {
  const clock = new VirtualClock(1000);
  const directory = await openStoreDirectory(
    '',
    storeOptions({ openEngine: new MemoryDisk().openEngine, clock }),
  );
  context.after(() => directory.close());
  const many = (name: string) => Array.from({ length: 4200 }, (_, i) => ({ __name__: name, i: `${i}` }));
  const byShard = [
    many('m'),
    [...many('n'), { __name__: 'z', Upper: 'first' }],
    [...many(''), { __name__: 'a' }],
  ].map((records) => records.map((record) => Labels.fromRecord(record)));
  const stores = await Promise.all(byShard.map((_, shard) => directory.openShard(shard)));
  for (const store of stores) {
    const builder = new WriteBatchBuilder();
    for (const labels of byShard[store.shard] ?? []) builder.add(labels, 1000, 1);
    await store.append(builder.finish(), { epoch: 1, nowMs: 1000 });
  }
  const sorted = byShard.flat().sort((a, b) => a.compare(b));
  const { signal } = new AbortController();
  const budget = { signal, pace: new Pace(clock, signal), charge: () => undefined };
  const check = async (): Promise<void> => {
    const view = new ShardsView(stores, new Map(), new PastChanges(), new ShardGroups(clock));
    for (const from of [0, 4200]) {
      const found = await view.series(
        { anyOf: [], fromMs: 0, toMs: 1000, limit: 5, after: sorted[from - 1] },
        budget,
      );
      assert.deepEqual(found.map(String), sorted.slice(from, from + 5).map(String));
    }
  };
  await check();
  for (const store of stores) await store.flushHead();
  await check();
});
