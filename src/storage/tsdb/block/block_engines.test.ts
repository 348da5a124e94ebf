/** Blocks on every engine: what a set of blocks promises must not hang on the one that the other tests use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher, MatchType } from '../../../lib/model/index.ts';
import { entriesOf, type StoreEngine } from '../engine.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { testedEngines } from '../testing/tested_engines.ts';
import { BlockSet } from './block_set.ts';
import { blockRangeMs } from './limits.ts';
import { ArrayModel, printColumns, printExport, type Row, seriesOf } from './testing/array_model.ts';
import { blockDeps, copyBlocks, everything, openSet, storedSeries } from './testing/fixtures.ts';

const shard = 5;
const metricA = Matcher.create(MatchType.Equal, '__name__', 'm1');

/** Enough for several pages; targets share their times, which are no steady interval. */
function rowsOf(startMs: number, salt: number): Row[] {
  const rows: Row[] = [];
  const bits = new BigUint64Array(1);
  const value = new Float64Array(bits.buffer);
  for (let metric = 0; metric < 6; metric++) {
    for (let target = 0; target < 8; target++) {
      for (let i = 0; i < 60; i++) {
        value[0] = Math.sin(i * (metric + 1) + target + salt);
        const isHistogram = metric === 4 && i % 2 === 0;
        rows.push({
          name: `m${metric}`,
          zone: `z${target}`,
          t: startMs + i * 15_000 + ((i * (target + 3)) % 11),
          bits: isHistogram ? 0n : (bits[0] ?? 0n),
          start: metric === 5 ? startMs + 1 + (i > 30 ? 5 : 0) : 0,
          histogram: isHistogram ? i + 1 : 0,
        });
      }
    }
  }
  return rows;
}

async function open(engine: StoreEngine): Promise<BlockSet> {
  return BlockSet.open(shard, await blockDeps(new MemoryDisk(), { engine }));
}

async function countKeysAndFiles(engine: StoreEngine): Promise<number> {
  let keys = 0;
  const range = { from: new Uint8Array([0, shard]), to: new Uint8Array([0, shard + 1]) };
  for await (const _entry of entriesOf(engine, range)) keys++;
  return keys + (await engine.files.list(`${shard}`)).length;
}

for (const tested of testedEngines) {
  test(
    `${tested.name}: blocks are flushed, read, deleted from, joined, copied and dropped`,
    {
      skip: tested.skip,
    },
    () =>
      tested.withFolder(async (path, openEngine) => {
        const model = new ArrayModel();
        let engine = await openEngine(path);
        let set = await open(engine);
        for (let at = 0; at < 3; at++) {
          const rows = rowsOf(at * blockRangeMs, at);
          await set.flush({ startMs: at * blockRangeMs, epoch: 1, series: seriesOf(rows) });
          model.follow(set.blocks(), rows);
        }
        const check = async (): Promise<void> => {
          const whole = model.print([], ...everything);
          assert.deepEqual(printColumns(await set.select([], ...everything)), whole);
          const part = [[metricA], blockRangeMs + 100_000, 2 * blockRangeMs + 50_000] as const;
          assert.deepEqual(printColumns(await set.select(...part)), model.print(...part));
          assert.deepEqual(await printExport(storedSeries(set)), whole);
        };
        await check();
        await set.delete([metricA], 30_000, blockRangeMs + 200_000);
        model.delete([metricA], 30_000, blockRangeMs + 200_000);
        await check();
        await engine.close();
        engine = await openEngine(path);
        set = await open(engine);
        await check();
        while (await set.compact(100 * blockRangeMs)) model.follow(set.blocks(), []);
        await set.settle();
        assert.equal(set.stats().blocks, 1);
        await check();
        const copy = await openSet();
        await copyBlocks(set, copy);
        assert.deepEqual(printColumns(await copy.select([], ...everything)), model.print([], ...everything));
        assert.ok((await countKeysAndFiles(engine)) >= 2);
        await set.dropAll();
        await set.settle();
        assert.equal(await countKeysAndFiles(engine), 0);
        await engine.close();
      }),
  );
}
