import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { mock, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { seededRandom } from '../../../../lib/base/index.ts';
import {
  type FloatHistogram,
  HistogramColumn,
  Labels,
  Matcher,
  MatchType,
  type SeriesColumns,
  WriteBatchBuilder,
} from '../../../../lib/model/index.ts';
import { compareMetricFirst } from '../../block/index/order.ts';
import { addBySlice, type Digests } from '../../digest.ts';
import { batchOf, printColumns, storeOptions } from '../../testing/fixtures.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { histograms } from '../../testing/shard_commands.ts';
import { openStoreDirectory } from '../store/store_directory.ts';

const hourMs = 3_600_000;
const allTime = { fromMs: 0, toMs: 2 ** 50 };

const open = ({ openEngine }: MemoryDisk): ReturnType<typeof openStoreDirectory> =>
  openStoreDirectory('store', storeOptions({ openEngine, retentionMs: 0 }));

function digestsOf(columns: readonly SeriesColumns[]): Digests {
  const digests: Digests = new Map();
  for (const { labels, timestamps: times, values, histograms } of columns)
    addBySlice(digests, { labels, times, values, histograms, count: times.length });
  return digests;
}

test('the hash of samples is that of release 0.2.0, which stored digests rely on too', () => {
  const labels = Labels.fromRecord({ __name__: 'up', job: 'a' });
  const timestamps = Float64Array.of(1_700_000_000_000, 1_700_000_015_000);
  assert.deepEqual(
    [...digestsOf([{ labels, timestamps, values: Float64Array.of(1, -0.5) }]).values()],
    [{ samples: 2, low: 1855894430, high: 3271584810, histograms: 0 }],
  );
});

test('the hash of histograms is that of release 0.5.0', () => {
  const zeros = new Float64Array(3);
  const series = {
    labels: Labels.fromRecord({ __name__: 'h' }),
    timestamps: Float64Array.of(1, 2, 3),
    values: zeros,
  };
  assert.equal(
    digestsOf([{ ...series, histograms: HistogramColumn.of(histograms.slice(0, 3)) }]).get(0)?.histograms,
    400143922,
  );
});

test('digests and series of any range are those of a query, however the samples are stored', async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = seededRandom(seed);
    const directory = await open(new MemoryDisk());
    const store = await directory.openShard(0);
    for (let step = 1; step <= 16; step++) {
      const someTime = (): number => random.below(step * 24) * 300_000 + random.below(2);
      const builder = new WriteBatchBuilder();
      for (let i = 0; i < 30; i++) {
        const labels = Labels.fromRecord({ __name__: `m${random.below(2)}`, A: `${random.below(3)}` });
        if (i % 10 === 0) builder.addHistogram(labels, someTime(), histograms[i / 10] as FloatHistogram);
        else builder.add(labels, someTime(), random.below(4));
      }
      const nowMs = step * 2 * hourMs;
      await store.append(builder.finish(), { epoch: 1 + random.below(3), nowMs, bypassOutOfOrder: true });
      // Lets a flush that the append has started finish.
      await setImmediate();
      const fromMs = someTime();
      const change = random.below(6);
      if (change < 2) await store.flushHead();
      if (change === 2) await store.maintain(nowMs);
      if (change === 3)
        await store.delete([Matcher.create(MatchType.Equal, 'A', '1')], fromMs, fromMs + hourMs);
      for (const range of [allTime, { fromMs, toMs: fromMs + someTime() }]) {
        const expected = await store.select([], range.fromMs, range.toMs);
        assert.deepEqual(await store.scan.digests(range), digestsOf(expected), `seed ${seed}, step ${step}`);
        const scanned: SeriesColumns[] = [];
        for await (const series of store.scan.series(range)) scanned.push(series);
        assert.deepEqual(
          printColumns(scanned),
          printColumns(expected.sort((a, b) => compareMetricFirst(a.labels, b.labels))),
        );
      }
    }
    await directory.close();
  }
});

/** Opens the store, and returns the shard's digests with the number of pages that were read for them. */
async function digestsOn(disk: MemoryDisk, shard: number): Promise<{ digests: Digests; pages: number }> {
  const directory = await open(disk);
  const store = await directory.openShard(shard);
  const value = disk.value.bind(disk);
  let pages = 0;
  disk.value = (key) => {
    if (key.slice(4, 6) === '50') pages++;
    return value(key);
  };
  const { mock: reads } = mock.method(disk.files, 'read');
  const result = { digests: await store.scan.digests(allTime), pages: pages + reads.callCount() };
  reads.restore();
  disk.value = value;
  assert.deepEqual(result.digests, digestsOf(await store.select([], 0, Infinity)));
  await directory.close();
  return result;
}

async function diskOfFirstRelease(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const golden = await readFile(new URL('../../block/testdata/window-index-v1.hex', import.meta.url), 'utf8');
  for (const [key = '', value = ''] of golden
    .trim()
    .split('\n')
    .map((line) => line.split(' ')))
    if (key.slice(4, 6) !== '54') disk.set(key, new Uint8Array(Buffer.from(value, 'hex')));
  return disk;
}

test('a block of an earlier release is decoded on first use only', async () => {
  const disk = await diskOfFirstRelease();
  const first = await digestsOn(disk, 3);
  assert.ok(first.pages > 0 && first.digests.get(0)?.samples === 5);
  assert.deepEqual(await digestsOn(disk, 3), { ...first, pages: 0 });
});

test('a disk that refuses to store digests does not fail the comparison or harm the block', async () => {
  const disk = await diskOfFirstRelease();
  const directory = await open(disk);
  const store = await directory.openShard(3);
  disk.nextWriteError = new Error('no space left');
  const digests = await store.scan.digests(allTime);
  await store.maintain(0);
  assert.equal(disk.nextWriteError, undefined);
  await directory.close();
  assert.deepEqual((await digestsOn(disk, 3)).digests, digests);
});

test('a flushed block has its digests, and its copy gets them on first use', async () => {
  const disk = new MemoryDisk();
  const directory = await open(disk);
  const [from, to] = [await directory.openShard(0), await directory.openShard(1)];
  await from.append(batchOf([{ a: 'b' }, 1000, 1], [{ a: 'b' }, hourMs, 2]), { epoch: 1, nowMs: hourMs });
  await from.flushHead();
  for await (const { head, pieces } of from.copyBlocks(0, 2 * hourMs)) {
    const intake = await to.receiveBlock(head);
    for await (const piece of pieces()) await intake?.put(piece);
    await intake?.end();
    assert.ok(await from.hasBlock(head));
  }
  await directory.close();
  const original = await digestsOn(disk, 0);
  assert.deepEqual([original.pages, original.digests.size], [0, 2]);
  assert.ok((await digestsOn(disk, 1)).pages > 0);
  assert.deepEqual(await digestsOn(disk, 1), original);
});
