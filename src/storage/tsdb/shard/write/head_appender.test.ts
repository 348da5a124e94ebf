/** Batches that share a WAL record must have the effect of the same batches appended one by one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../../../lib/base/index.ts';
import {
  Labels,
  Matcher,
  MatchType,
  WriteBatchBuilder,
  withStartZeros,
} from '../../../../lib/model/index.ts';
import { storeOptions } from '../../testing/fixtures.ts';
import { histogramSeries } from '../../testing/histogram_series.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { printSamples, readAll } from '../../testing/read_back.ts';
import { ReplicaBatches } from '../replica/replica_batches.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory } from '../store/store_directory.ts';

const options = { epoch: 1, nowMs: 1_000_000, isRepeated: true };
const histograms = histogramSeries(1, 3);

async function open(disk = new MemoryDisk(), outOfOrderWindowMs = 0) {
  const store = await openStoreDirectory(
    '',
    storeOptions({ openEngine: disk.openEngine, exemplarsMax: 1000, outOfOrderWindowMs }),
  );
  return { shard: await store.openShard(0), [Symbol.asyncDispose]: () => store.close() };
}

/** With few series, times and values, so that duplicates, conflicts and samples out of order are common. */
function randomBatch(random: Random, round: number) {
  const builder = new WriteBatchBuilder();
  const [hasHistograms, hasStartTimes, hasExtras] = [0, 1, 2].map(() => random.below(3) === 0);
  for (let left = random.below(12); left > 0; left--) {
    const metric = `series_${random.below(4 + round)}`;
    const labels = Labels.fromRecord({ __name__: metric });
    const timeMs = 10_000 + (round * 2 + random.below(3)) * 1000;
    const startMs = hasStartTimes ? random.below(3) : 0;
    const histogram = hasHistograms ? histograms[random.below(5)] : undefined;
    if (histogram) builder.addHistogram(labels, timeMs, histogram, startMs);
    else builder.add(labels, timeMs, random.below(2), startMs);
    if (!hasExtras) continue;
    builder.addExemplar(labels, { labels: Labels.fromRecord({ trace: 't' }), value: 1, timestampMs: timeMs });
    builder.addMetadata({ metric, type: 'gauge', unit: '', help: `text ${random.below(3)}` });
  }
  return builder.finish();
}

async function contentOf(shard: ShardStore) {
  const all = [Matcher.create(MatchType.Regexp, '__name__', '.+')];
  const exemplars = shard.exemplars([all], 0, options.nowMs);
  return {
    samples: printSamples(await readAll(shard)),
    exemplars: exemplars
      .map((one) => `${one.labels} ${one.exemplars.map(({ timestampMs }) => timestampMs)}`)
      .sort(),
    metadata: shard.metadata(),
  };
}

test('batches in one record have their own outcomes, and reach the head, a replay and a follower unchanged', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const random = seededRandom(seed);
    const disk = new MemoryDisk();
    await using owner = await open(disk);
    await using follower = await open();
    await using model = await open();
    const stream = new ReplicaBatches();
    owner.shard.setReplicator(async (record) => {
      const { batch, epoch } = stream.batchOf(record);
      await follower.shard.append(batch, { epoch, nowMs: options.nowMs, isReplica: true });
    });
    for (let round = 1; round <= 12; round++) {
      const batches = Array.from({ length: 2 + random.below(3) }, () => randomBatch(random, round));
      const expected = await Promise.all(batches.map((batch) => model.shard.append(batch, options)));
      assert.deepEqual(await owner.shard.appendAll(batches, options), expected, `seed ${seed}`);
      assert.ok(owner.shard.lastSequence <= round);
    }
    await using restarted = await open(disk.copy());
    for (const { shard } of [owner, follower, restarted])
      assert.deepEqual(await contentOf(shard), await contentOf(model.shard), `seed ${seed}`);
  }
});

test('a zero at a start time is stored only in order, and is never a refusal', async () => {
  const labels = Labels.fromRecord({ __name__: 'c' });
  for (const [windowMs, isLate] of [
    [0, false],
    [600_000, false],
    [0, true],
  ] as const) {
    await using owner = await open(undefined, windowMs);
    await using follower = await open();
    const stream = new ReplicaBatches();
    owner.shard.setReplicator(async (record) => {
      await follower.shard.append(stream.batchOf(record).batch, { ...options, isReplica: true });
    });
    // The first start, its repetition, one behind a sample, one at a sample, and a restart.
    for (const [startMs, timeMs] of [
      [5, 10],
      [5, 20],
      [15, 30],
      [30, 40],
      [45, 50],
    ] as const) {
      const builder = new WriteBatchBuilder();
      builder.add(labels, startMs, 0);
      builder.add(labels, timeMs, 1);
      const terms = { ...options, isRepeated: false, bypassOutOfOrder: isLate, isLate };
      const outcome = await owner.shard.append(withStartZeros(builder.finish(), [0]), terms);
      assert.deepEqual([outcome.appended + outcome.duplicates, outcome.firstError], [2, undefined]);
    }
    await using model = await open();
    const expected = new WriteBatchBuilder();
    for (const timeMs of [5, 10, 20, 30, 40, 45, 50]) expected.add(labels, timeMs, Number(timeMs % 10 === 0));
    await model.shard.append(expected.finish(), options);
    for (const { shard } of [owner, follower])
      assert.deepEqual(await contentOf(shard), await contentOf(model.shard));
  }
});

test('an overtaken write is stored behind newer samples, but neither twice nor over another value', async () => {
  const labels = Labels.fromRecord({ __name__: 'c' });
  const batchOf = (...samples: [timeMs: number, value: number][]) => {
    const builder = new WriteBatchBuilder();
    for (const [timeMs, value] of samples) builder.add(labels, timeMs, value);
    return builder.finish();
  };
  await using owner = await open();
  await owner.shard.append(batchOf([10, 1], [20, 2], [50, 5]), options);
  const late = batchOf([10, 1], [20, 7], [30, 0], [40, 4]);
  const counted = async (mayBeOvertaken: boolean) => {
    const outcome = await owner.shard.append(withStartZeros(late, [2]), { ...options, mayBeOvertaken });
    return [outcome.appended, outcome.duplicates, outcome.outOfOrder];
  };
  assert.deepEqual(await counted(false), [0, 2, 2]);
  assert.deepEqual(await counted(true), [1, 2, 1]);
  await using model = await open();
  await model.shard.append(batchOf([10, 1], [20, 2], [40, 4], [50, 5]), options);
  assert.deepEqual(await contentOf(owner.shard), await contentOf(model.shard));
});
