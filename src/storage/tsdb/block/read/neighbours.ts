/** Reads downsampled series a little beyond a query's range, since a point summarizes the time before it. */
import {
  followsPrevious,
  lowerBound,
  type SeriesColumns,
  seriesWithin,
  summarizedGapMsMax,
} from '../../../../lib/model/index.ts';
import type { Block } from '../block.ts';

/** How far from the range a point can be that a query needs; 0 if nothing there is downsampled. */
export function neighbourReachMs(blocks: readonly Block[], fromMs: number, toMs: number): number {
  let reachMs = 0;
  for (const block of blocks) {
    const { resolutionMs } = block.header;
    if (resolutionMs === undefined) continue;
    const ofBlock = resolutionMs + summarizedGapMsMax;
    if (block.overlaps(fromMs - ofBlock, toMs + ofBlock)) reachMs = Math.max(reachMs, ofBlock);
  }
  return reachMs;
}

const lastReachedMs = new WeakMap<readonly Block[], number>();

/** Whether a range from this time on needs none of the blocks. True for most rules, in every shard, so it takes constant time. */
export function isPastBlocks(blocks: readonly Block[], fromMs: number): boolean {
  let lastMs = lastReachedMs.get(blocks);
  if (lastMs === undefined) {
    const reachMs = neighbourReachMs(blocks, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY);
    lastMs = blocks.reduce(
      (last, { header }) => Math.max(last, header.maxTimeMs + reachMs),
      Number.NEGATIVE_INFINITY,
    );
    lastReachedMs.set(blocks, lastMs);
  }
  return fromMs > lastMs;
}

/** Cuts each series to the range, but keeps both ends of a summary's span that crosses an edge. */
export function withNeighbours(all: readonly SeriesColumns[], fromMs: number, toMs: number): SeriesColumns[] {
  return all.flatMap((series) => {
    const { timestamps: times, summaries } = series;
    const from = lowerBound(times, 0, times.length, fromMs);
    const to = lowerBound(times, from, times.length, toMs + 1);
    const crosses = (point: number): boolean =>
      summaries !== undefined && followsPrevious(times, summaries, point);
    const cut = seriesWithin(
      series,
      crosses(from) ? (times[from - 1] as number) : fromMs,
      crosses(to) ? (times[to] as number) : toMs,
    );
    return cut.timestamps.length === 0 ? [] : [cut];
  });
}
