/** Tells the scrapes that were deleted from those that were missed. */
import type { TargetWriter } from '../../collect/staleness/index.ts';
import { Labels, type Matcher, matchesAll, metricNameLabel } from '../../lib/model/index.ts';
import type { DeletedRange } from '../../storage/tsdb/index.ts';

/** The end of the deletions of the whole target that follow its scrape at `lastMs`, or `lastMs` itself. */
export function afterDeletions(
  lastMs: number,
  writer: Pick<TargetWriter, 'heartbeat' | 'isShared' | 'intervalMs'>,
  deletions: readonly DeletedRange[],
): number {
  // Series with other labels than the target's may have been kept.
  if (writer.isShared) return lastMs;
  const heartbeat = Labels.fromSortedFlat(writer.heartbeat);
  const isTargetLabel = ({ name }: Matcher): boolean =>
    name !== metricNameLabel && heartbeat.get(name) !== '';
  return deletions
    .filter(({ matchers }) => matchers.every(isTargetLabel) && matchesAll(matchers, heartbeat))
    .sort((a, b) => a.fromMs - b.fromMs)
    .reduce(
      (endMs, { fromMs, toMs }) => (fromMs <= endMs + writer.intervalMs ? Math.max(endMs, toMs) : endMs),
      lastMs,
    );
}
