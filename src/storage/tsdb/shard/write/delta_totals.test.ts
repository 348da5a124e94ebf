import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { seededRandom } from '../../../../lib/base/index.ts';
import {
  customBucketsSchema,
  deltaStartTime,
  FloatHistogram,
  Labels,
  Matcher,
  MatchType,
  WriteBatchBuilder,
} from '../../../../lib/model/index.ts';
import { storeOptions } from '../../testing/fixtures.ts';
import { followRecords } from '../../testing/following.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { ReplicaBatches } from '../replica/replica_batches.ts';
import { openStoreDirectory } from '../store/store_directory.ts';
import { SampleVerdict } from './verdicts.ts';

const nowMs = 1_700_000_000_000;
const labels = Labels.fromRecord({ __name__: 'm' });

type Delta = readonly [seconds: number, value: number | FloatHistogram];

async function openShard(context: TestContext, disk = new MemoryDisk()) {
  const options = storeOptions({ openEngine: disk.openEngine, outOfOrderWindowMs: 3_600_000 });
  const directory = await openStoreDirectory('memory', options);
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const add = (...deltas: Delta[]) => {
    const builder = new WriteBatchBuilder();
    for (const [seconds, value] of deltas) {
      if (typeof value === 'number') builder.add(labels, nowMs + seconds * 1000, value, deltaStartTime);
      else builder.addHistogram(labels, nowMs + seconds * 1000, value, deltaStartTime);
    }
    return store.append(builder.finish(), { epoch: 1, nowMs });
  };
  const stored = async () => {
    const [series] = await store.select([Matcher.create(MatchType.Equal, '__name__', 'm')], 0, 2 * nowMs);
    assert.equal(series?.startTimes, undefined);
    return { values: [...(series?.values ?? [])], histograms: series?.histograms?.toArray() ?? [] };
  };
  return { store, disk, add, stored };
}

test('deltas become totals; a retry counts once, and an overtaken delta is refused', async (context) => {
  const { add, stored } = await openShard(context);
  await Promise.all([add([1, 5]), add([3, 1], [4, 2], [4, 10])]);
  const retry = await add([1, 5], [3, 1], [5, -3]);
  assert.deepEqual([retry.duplicates, retry.firstError], [2, undefined]);
  assert.deepEqual([...((await add([2, 100])).verdicts ?? [])], [SampleVerdict.outOfOrder]);
  await add([6, Number.NaN]);
  await add([7, 4]);
  assert.deepEqual((await stored()).values, [5, 6, 18, 15, Number.NaN, 4]);
});

test('another delta for a stored timestamp is refused, and a retry is not', async (context) => {
  const { add, stored } = await openShard(context);
  const histogram = (count: number) => new FloatHistogram({ count, zeroCount: count });
  for (const [second, of] of [Number, Number, histogram, histogram].entries()) {
    const outcomes = await Promise.all([5, 7, 5].map((delta) => add([second, of(delta)])));
    assert.deepEqual(
      outcomes.map(({ outOfOrder }) => outOfOrder),
      [0, 1, 0],
    );
  }
  const { values, histograms } = await stored();
  assert.deepEqual(
    values.map((value, at) => histograms.at(at)?.count ?? value),
    [5, 10, 5, 10],
  );
});

test('totals continue on a replica that takes over, and after a restart, whatever is repeated', async (context) => {
  const random = seededRandom(1);
  let [owner, follower] = [await openShard(context), await openShard(context)];
  const replicate = (): void => {
    const [batches, { store }] = [new ReplicaBatches(), follower];
    const send = async (record: Uint8Array): Promise<void> => {
      const { batch, epoch } = batches.batchOf(record);
      await store.append(batch, { epoch, nowMs, isReplica: true });
    };
    void followRecords(owner.store, send);
  };
  replicate();
  const deltas = Array.from({ length: 60 }, (_, i): [number, number] => [i, random.below(10)]);
  for (const [i, delta] of deltas.entries()) {
    await owner.add(delta);
    if (i % 20 === 10) {
      [owner, follower] = [follower, await openShard(context, owner.disk)];
      replicate();
    }
    await owner.add(deltas[random.below(i + 1)] as Delta);
  }
  let total = 0;
  const totals = deltas.map(([, value]) => (total += value));
  for (const shard of [owner, follower]) assert.deepEqual((await shard.stored()).values, totals);
});

test('histograms are added at their common resolution, and start again when their bounds change', async (context) => {
  const { add, stored } = await openShard(context);
  const histogram = (fields: Partial<FloatHistogram>): FloatHistogram =>
    new FloatHistogram({
      count: 3,
      sum: 1.5,
      isInteger: true,
      positiveBuckets: Float64Array.of(1, 2),
      positiveSpans: [{ offset: 1, length: 2 }],
      ...fields,
    });
  const custom = (...bounds: number[]) =>
    histogram({ schema: customBucketsSchema, customValues: Float64Array.from(bounds) });
  const deltas = [
    histogram({ schema: 1 }),
    histogram({ schema: 0 }),
    custom(1, 2),
    custom(1, 2),
    custom(1, 3),
  ];
  for (const [i, delta] of deltas.entries()) for (const _attempt of [1, 2]) await add([i, delta]);
  const { histograms } = await stored();
  assert.deepEqual(
    histograms.map((total) => `${total?.count} ${total?.sum} ${total?.positiveBuckets} ${total?.isInteger}`),
    ['3 1.5 1,2 true', '6 3 4,2 true', '3 1.5 1,2 true', '6 3 2,4 true', '3 1.5 1,2 true'],
  );
});
