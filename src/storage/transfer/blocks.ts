/** How samples are divided into blocks: by shard, by time and by size. */

import type { ShardTable } from '../../cluster/index.ts';
import { type Labels, placementShard, type SeriesColumns } from '../../lib/model/index.ts';
import {
  type BlockHeader,
  type BlockSpan,
  blockRangeMs,
  compactedBlockRangeMs,
  fitWhenOverlapping,
  lengthForAge,
} from '../tsdb/index.ts';
import type { ClusterInfo } from './protocol.ts';

/** The decoded size of a block's series, as `decodedBytes` counts it: about two million float samples. */
export const decodedBlockBytes: number = 32 << 20;

/** A request that spans several days reads at most this many stored samples, which takes seconds. */
const longRequestSamplesMax = 32_000_000;
const seriesBytes = 512;

/** An estimate of the memory that a series takes. */
export function decodedBytes({
  labels,
  timestamps,
  histograms,
  startTimes,
  summaries,
}: SeriesColumns): number {
  let bytes =
    seriesBytes + timestamps.length * (startTimes === undefined ? 16 : 24) + (summaries?.byteLength ?? 0);
  for (const text of labels.flat) bytes += text.length;
  return bytes + (histograms?.bytes ?? 0);
}

/**
 * The range of the block that compaction leaves for this time: a whole day once the day is over, and two
 * hours until then.
 */
export function spanAt(timeMs: number, nowMs: number): BlockSpan {
  const dayMs = timeMs - (timeMs % compactedBlockRangeMs);
  if (dayMs + compactedBlockRangeMs + blockRangeMs <= nowMs)
    return { startMs: dayMs, lengthMs: compactedBlockRangeMs };
  return { startMs: timeMs - (timeMs % blockRangeMs), lengthMs: blockRangeMs };
}

/** The longest block with this end that the cluster accepts, and that its compaction would make. */
export function blockLengthMaxMs(
  {
    nowMs,
    retentionMs,
    retentionBytes,
    ruleAgesMs,
  }: Pick<ClusterInfo, 'nowMs' | 'retentionMs' | 'retentionBytes' | 'ruleAgesMs'>,
  endMs: number,
): number {
  const ageMs = nowMs - endMs;
  if (ageMs < blockRangeMs) return compactedBlockRangeMs;
  const pendingMs = ruleAgesMs.filter((ruleMs) => ageMs < ruleMs);
  return lengthForAge(Math.min(...pendingMs, retentionMs || Infinity, retentionBytes > 0 ? ageMs : Infinity));
}

/** Whether these blocks are too large for one request to read, or for compaction to merge into one long block. */
export function needSingleDays(headers: readonly BlockHeader[]): boolean {
  const samples = headers.reduce((sum, header) => sum + header.samples, 0);
  return samples > longRequestSamplesMax || !fitWhenOverlapping(headers.map((header) => ({ header })));
}

export function shardFinder(shards: number, placement: ShardTable['placement']): (labels: Labels) => number {
  const rules = new Map(placement?.jobs.map(({ job, labels }) => [job, labels]));
  return (labels) => placementShard(labels, shards, rules.get(labels.get('job')));
}
