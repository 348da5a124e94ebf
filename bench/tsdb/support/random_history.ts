/** Writes days of random floats straight into a stopped node's stores, as the blocks that compaction would have left. */
import { join } from 'node:path';
import { seededRandom, silentLogger, systemClock } from '../../../src/lib/base/index.ts';
import { type Labels, placementShard } from '../../../src/lib/model/index.ts';
import { currentIdentity } from '../../../src/node/storage/data_directory.ts';
import { BlockWriter, type FlushSeries } from '../../../src/storage/tsdb/block/format/block_writer.ts';
import {
  compactedBlockRangeMs,
  compactedLengthsMs,
  longBlockMax,
} from '../../../src/storage/tsdb/block/limits.ts';
import { storagePace } from '../../../src/storage/tsdb/block/pace.ts';
import { ByteCache } from '../../../src/storage/tsdb/block/read/byte_cache.ts';
import { BlockStorage } from '../../../src/storage/tsdb/block/stored/block_storage.ts';
import { compareMetricFirst, engineNamed } from '../../../src/storage/tsdb/index.ts';
import { intervalMs, labelsOf } from './random_sender.ts';

const bytesPerSample = 7;
/** Far more than a page holds, so compression finds no repetition. */
const poolValues = 1 << 21;

/** Both times are at midnight. */
export async function writeHistory(
  directory: string,
  series: number,
  fromMs: number,
  toMs: number,
  isHosted: (shard: number) => boolean = () => true,
): Promise<void> {
  const { shards, stores } = currentIdentity(directory);
  const random = seededRandom(2);
  const pool = new Float64Array(poolValues).map(() => Math.sqrt(random.next()));
  const all = Array.from({ length: series }, (_, i) => labelsOf(i)).sort(compareMetricFirst);
  const deps = { cache: new ByteCache(0), clock: systemClock, log: silentLogger, breathe: async () => {} };
  const pace = storagePace(deps.clock, deps.breathe);
  for (const [shard, own] of Map.groupBy(all, (labels) => placementShard(labels, shards))) {
    if (!isHosted(shard)) continue;
    const engine = await engineNamed('level')(join(directory, `store-${shard % stores}`));
    const storage = new BlockStorage(shard, { ...deps, engine });
    for (let startMs = fromMs, sequence = 1; startMs < toMs; sequence++) {
      const endOf = (ms: number): number => (Math.floor(startMs / ms) + 1) * ms;
      const fits = (ms: number): boolean =>
        endOf(ms) <= toMs &&
        ((endOf(ms) - startMs) / intervalMs) * own.length * bytesPerSample <= longBlockMax.bytes;
      const lengthMs = endOf(compactedLengthsMs.findLast(fits) ?? compactedBlockRangeMs) - startMs;
      const times = new Float64Array(lengthMs / intervalMs).map((_, i) => startMs + i * intervalMs);
      const plan = { startMs, lengthMs, sequence, generation: 0, epoch: 1 };
      await storage.write(
        plan,
        (sink) => new BlockWriter(plan, sink, pace).write(seriesOf(own, times, pool)),
        [],
      );
      startMs += lengthMs;
    }
    await engine.close();
  }
}

function seriesOf(all: readonly Labels[], times: Float64Array, pool: Float64Array): FlushSeries[] {
  const count = times.length;
  return all.map((labels, i) => ({
    labels,
    times,
    count,
    values: pool.subarray((i * count) % (poolValues - count)),
  }));
}
