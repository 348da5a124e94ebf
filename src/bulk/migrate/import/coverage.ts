/** Thanos keeps the same history at up to three resolutions. Each time is imported from the finest that has it. */
import type { BlockMeta, TimeRange } from '../../../formats/prometheus_files/index.ts';

export type Covering<T> = T & {
  /** The times to import from the block, ascending. */
  readonly ranges: readonly TimeRange[];
};

/** Without the blocks that finer ones of the same server replace entirely. Replicas may hold different series, so they are compared later, series by series. */
export function withRanges<T extends { readonly meta: BlockMeta }>(blocks: readonly T[]): Covering<T>[] {
  const serverOf = ({ meta }: T): string => meta.externalLabels.key();
  const byServer = Map.groupBy(blocks, serverOf);
  return blocks.flatMap((block) => {
    const { resolutionMs, minTimeMs, maxTimeMs } = block.meta;
    if (resolutionMs === 0) return { ...block, ranges: [{ minMs: -Infinity, maxMs: Infinity }] };
    const finer = (byServer.get(serverOf(block)) ?? [])
      .map(({ meta }) => meta)
      .filter((meta) => meta.resolutionMs < resolutionMs);
    const ranges: TimeRange[] = [];
    let minMs = minTimeMs;
    for (const meta of finer.sort((a, b) => a.minTimeMs - b.minTimeMs)) {
      const maxMs = Math.min(meta.minTimeMs, maxTimeMs) - 1;
      if (minMs <= maxMs) ranges.push({ minMs, maxMs });
      minMs = Math.max(minMs, meta.maxTimeMs);
    }
    if (minMs < maxTimeMs) ranges.push({ minMs, maxMs: maxTimeMs - 1 });
    return ranges.length === 0 ? [] : { ...block, ranges };
  });
}
