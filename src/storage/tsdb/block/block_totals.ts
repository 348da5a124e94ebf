/** What the blocks of one time range hold, from their headers alone. */
import type { BlockSet } from './block_set.ts';
import type { BlockHeader } from './format/block_header.ts';

export type BlockTotal = Pick<
  BlockHeader,
  'startMs' | 'lengthMs' | 'minTimeMs' | 'maxTimeMs' | 'series' | 'samples'
>;

/** After a split, shards share a block until it is rewritten. Each counts its fraction of it. */
export function blockTotalsOf(blocks: BlockSet): BlockTotal[] {
  return blocks.allHeaders().map((header) => {
    const { startMs, lengthMs, minTimeMs, maxTimeMs, series, samples } = header;
    const fraction = blocks.storage.shareOf(header)?.fraction ?? 1;
    return {
      startMs,
      lengthMs,
      minTimeMs,
      maxTimeMs,
      series: series * fraction,
      samples: samples * fraction,
    };
  });
}

/** One total for each range, oldest first. */
export function sumBlocks(totals: readonly BlockTotal[]): BlockTotal[] {
  const add = (a: BlockTotal, b: BlockTotal): BlockTotal => ({
    ...a,
    minTimeMs: Math.min(a.minTimeMs, b.minTimeMs),
    maxTimeMs: Math.max(a.maxTimeMs, b.maxTimeMs),
    series: a.series + b.series,
    samples: a.samples + b.samples,
  });
  const byRange = Map.groupBy(totals, ({ startMs, lengthMs }) => `${startMs}/${lengthMs}`);
  return Array.from(byRange.values(), (same) => same.reduce(add)).sort(
    (a, b) => a.startMs - b.startMs || a.lengthMs - b.lengthMs,
  );
}
