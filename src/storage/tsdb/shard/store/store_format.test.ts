/** A store with native histograms, and its format version. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../../lib/model/index.ts';
import { storeOptions } from '../../testing/fixtures.ts';
import { assertSamples, histogramSeries } from '../../testing/histogram_series.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { storeKey } from '../../wal/keys.ts';
import { RecordFlag } from '../../wal/record.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from './store_directory.ts';

const steps = 200;
/** The first 50 steps are in a block range of their own. */
const timeOf = (step: number): number => 7_200_000 + (step - 50) * 1000;
const nowMs = timeOf(steps);
const series = [1, 2, 3, 4].map((seed) => ({
  labels: Labels.fromRecord({ __name__: `latency_${seed}` }),
  samples: histogramSeries(seed, steps),
}));

async function open(disk: MemoryDisk): Promise<{ store: StoreDirectory; shard: ShardStore }> {
  const store = await openStoreDirectory(
    '',
    storeOptions({ openEngine: disk.openEngine, snapshotSamplesMin: 1 }),
  );
  return { store, shard: await store.openShard(0) };
}

/** Returns the histogram flags of the record that the replicas get. */
async function append(shard: ShardStore, from: number, to: number): Promise<number> {
  const batch = new WriteBatchBuilder();
  for (let step = from; step < to; step++) {
    for (const { labels, samples } of series) {
      const histogram = samples[step];
      if (histogram) batch.addHistogram(labels, timeOf(step), histogram);
      else batch.add(labels, timeOf(step), step);
    }
  }
  let flags = 0;
  shard.setReplicator(async (record) => {
    flags |= record[1] as number;
  });
  await shard.append(batch.finish(), { epoch: 1, nowMs });
  await shard.maintain(nowMs);
  return flags & (RecordFlag.Histograms | RecordFlag.WholeHistograms);
}

async function assertComplete(shard: ShardStore): Promise<void> {
  for (const skipsBuckets of [false, true]) {
    const found = await shard.select([], 0, nowMs, { skipsBuckets });
    for (const [i, { samples }] of series.entries())
      assertSamples(found[i]?.histograms, samples, skipsBuckets);
    const hasTotals = found.some(({ histograms }) =>
      histograms?.matrices.some((one) => one?.whole !== undefined),
    );
    assert.equal(hasTotals, skipsBuckets);
  }
}

const versionKey = Buffer.from(storeKey('V')).toString('hex');

test('a store of an earlier version is raised before it takes histograms as columns', async () => {
  const disk = new MemoryDisk();
  disk.set(versionKey, Uint8Array.of(4));
  const { store, shard } = await open(disk);
  assert.equal(disk.value(versionKey)?.[0], 5);
  assert.equal(await append(shard, 0, steps), RecordFlag.Histograms);
  await store.close();
});

test('a new replica takes the histograms of a head as chunks, and keeps them across a restart and a flush', async () => {
  const disk = new MemoryDisk();
  const [owner, replica] = [await open(new MemoryDisk()), await open(disk)];
  await append(owner.shard, 0, 150);
  for (const part of owner.shard.syncSource.head()) {
    assert.ok(part instanceof Uint8Array);
    await (replica.shard.syncTarget.appendHeadPart(part, {}, nowMs) ?? assert.fail());
  }
  await Promise.all([owner.store.close(), replica.store.close()]);
  const { store, shard } = await open(disk);
  await append(shard, 150, steps);
  await assertComplete(shard);
  await shard.flushHead();
  await assertComplete(shard);
  await store.close();
});
