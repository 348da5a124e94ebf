/** The history that an import skips because it is older than the cluster's retention. */
import type { TimeRange } from '../../../formats/prometheus_files/index.ts';
import type { Scope } from './scope.ts';
import { dayMs } from './source.ts';

export interface Expired extends TimeRange {
  readonly retentionMs: number;
  /** The retention that would keep all of it, with a day to spare. */
  readonly neededDays: number;
}

/**
 * The greatest age of a sample in a Prometheus with this retention. It deletes whole blocks, which cover up to a tenth of the
 * retention and at most 31 days, and it measures their age from its newest block, which ends some hours ago.
 */
export const keptMsMax = (retentionMs: number): number =>
  retentionMs + Math.min(retentionMs / 10, 31 * dayMs) + dayMs / 2;

/** Known once the source is open. Undefined if it has no such history. */
export function expiredOf({ findings, selected, stored, cluster }: Scope): Expired | undefined {
  const [minMs, { retentionMs, nowMs }] = [findings.oldestExpiredMs, cluster];
  if (minMs === Infinity || retentionMs === 0) return undefined;
  const neededDays = Math.ceil((nowMs - minMs) / dayMs) + 1;
  return { minMs, maxMs: Math.min(stored.minMs, selected.maxMs), retentionMs, neededDays };
}
