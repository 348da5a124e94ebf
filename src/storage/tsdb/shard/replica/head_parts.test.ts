/** Merging a head by its parts must equal appending its samples one by one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../../../lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../../../lib/model/index.ts';
import { batchOf, type Row, storeOptions } from '../../testing/fixtures.ts';
import { histogramSeries } from '../../testing/histogram_series.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { printSamples, readAll } from '../../testing/read_back.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory } from '../store/store_directory.ts';
import type { ExportedBatch } from './export.ts';

const steps = 900;
/** The first 600 steps are in a block range of their own. */
const timeOf = (step: number): number => 7_200_000 + (step - 600) * 1000;
const nowMs = timeOf(steps);

async function open(disk = new MemoryDisk()) {
  const options = storeOptions({ openEngine: disk.openEngine, snapshotSamplesMin: 1 });
  const store = await openStoreDirectory('', options);
  return { shard: await store.openShard(0), [Symbol.asyncDispose]: () => store.close() };
}

/** Stretches of a few series, of any length and age: floats or histograms, some with start times. */
function randomBatches(random: Random, count: number): ExportedBatch[] {
  return Array.from({ length: count }, () => {
    const builder = new WriteBatchBuilder();
    const series = random.below(6);
    const labels = Labels.fromRecord({ __name__: `series_${series}` });
    const length = 1 + random.below([3, 40, steps][random.below(3)] as number);
    const [first, stride] = [random.below(steps - length + 1), 1 + random.below(2)];
    const histograms = series < 2 ? histogramSeries(random.below(1000), length) : [];
    const startMs = (series % 2) * random.below(3);
    for (let i = 0; i < length; i += stride) {
      const histogram = histograms[i];
      if (histogram) builder.addHistogram(labels, timeOf(first + i), histogram, startMs);
      else builder.add(labels, timeOf(first + i), random.next(), startMs);
    }
    return { ...builder.finish(), epoch: 1 + random.below(3) };
  });
}

async function append(shard: ShardStore, batches: Iterable<ExportedBatch>): Promise<void> {
  for (const batch of batches)
    await shard.append(batch, { epoch: batch.epoch, nowMs, bypassOutOfOrder: true });
}

/** All samples of the first block range are out of order from then on. */
async function raiseFloor(shard: ShardStore): Promise<void> {
  await append(shard, [{ ...batchOf([{ __name__: 'flushed' }, timeOf(0), 1]), epoch: 1 }]);
  await shard.flushHead();
}

async function sendHead(from: ShardStore, to: ShardStore): Promise<void> {
  for (const part of from.syncSource.head()) {
    assert.ok(part instanceof Uint8Array);
    await (to.syncTarget.appendHeadPart(part, {}, nowMs) ?? assert.fail('the part was not merged'));
  }
}

const printed = async (shard: ShardStore): Promise<string[]> => printSamples(await readAll(shard));

test('a head merges into any other, and stays the same through a replay, a snapshot and a flush', async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = seededRandom(seed);
    const disk = new MemoryDisk();
    await using sender = await open();
    await using receiver = await open(disk);
    await using model = await open();
    const [sent, own, later] = [
      randomBatches(random, 16),
      randomBatches(random, 8),
      randomBatches(random, 4),
    ];
    if (seed % 2 === 0) await raiseFloor(sender.shard);
    await append(sender.shard, sent);
    for (const { shard } of [receiver, model]) {
      if (seed % 4 < 2) await raiseFloor(shard);
      await append(shard, own);
    }
    await sendHead(sender.shard, receiver.shard);
    await append(model.shard, [...sent, ...later]);
    await append(receiver.shard, later);
    const { lastSequence } = receiver.shard;
    await sendHead(sender.shard, receiver.shard);
    assert.equal(receiver.shard.lastSequence, lastSequence, 'nothing is logged twice');
    const expected = await printed(model.shard);
    for (const step of [
      () => undefined,
      () => receiver.shard.maintain(nowMs),
      () => receiver.shard.flushHead(),
    ]) {
      await step();
      await using restarted = await open(disk.copy());
      for (const { shard } of [receiver, restarted])
        assert.deepEqual(await printed(shard), expected, `seed ${seed}`);
    }
  }
});

const counter = (name: string, count: number): ExportedBatch => ({
  ...batchOf(...Array.from({ length: count }, (_, step): Row => [{ __name__: name }, timeOf(step), step])),
  epoch: 1,
});

test('out-of-order samples are compressed', async () => {
  await using sender = await open();
  await using receiver = await open();
  await raiseFloor(sender.shard);
  await append(sender.shard, [counter('late', 600)]);
  await sendHead(sender.shard, receiver.shard);
  const { samples, walBytes } = receiver.shard.stats();
  assert.ok(samples === 600 && walBytes < 300, `${samples} samples in ${walBytes} bytes`);
});

test('the batches of a part leave out the series that are complete', async () => {
  const disk = new MemoryDisk();
  await using sender = await open();
  await using receiver = await open(disk);
  await append(sender.shard, [counter('a', 50), counter('b', 50)]);
  await sendHead(sender.shard, receiver.shard);
  await append(sender.shard, [counter('b', 60)]);
  const [part] = [...sender.shard.syncSource.head()] as [Uint8Array];
  const batches = [...receiver.shard.syncTarget.batchesOf(part)];
  assert.deepEqual(
    batches.flatMap(({ series }) => Array.from(series, ({ metricName }) => metricName)),
    ['b'],
  );
  await append(receiver.shard, batches);
  await using restarted = await open(disk.copy());
  assert.deepEqual(await printed(restarted.shard), await printed(sender.shard));
});
