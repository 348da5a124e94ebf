/** The data of /api/v1/status/tsdb/blocks. The blocks of all shards for one time range appear as one block. */
import { hash } from 'node:crypto';
import { ulidOf } from '../../formats/prometheus_files/index.ts';
import { type BlockTotal, blockRangeMs, compactedBlockRangeMs, sumBlocks } from '../../storage/tsdb/index.ts';

const levelOf = (lengthMs: number): number =>
  lengthMs <= blockRangeMs ? 1 : lengthMs <= compactedBlockRangeMs ? 2 : 3;

export function tsdbBlocks(totals: readonly BlockTotal[]): object {
  const blocks = sumBlocks(totals).map(({ startMs, lengthMs, minTimeMs, maxTimeMs, series, samples }) => ({
    // Derived from the range, so that every node returns the same one.
    ulid: ulidOf(Math.max(0, startMs), hash('sha256', `${startMs}/${lengthMs}`, 'buffer')),
    minTime: minTimeMs,
    // Prometheus' maxTime is exclusive.
    maxTime: maxTimeMs + 1,
    stats: { numSamples: Math.round(samples), numSeries: Math.round(series) },
    compaction: { level: levelOf(lengthMs) },
    version: 1,
  }));
  return { blocks };
}
