/** What a log counts: its size, which all tsdb metrics have, and what it found damaged. */
import type { Counter, Registry } from '../../base/index.ts';
import type { TsdbMetrics } from '../metrics.ts';
import { reusedMetrics } from '../reused_metrics.ts';

export interface LogMetrics extends Pick<TsdbMetrics, 'logBytes' | 'logRecords' | 'logCorruptions'> {
  readonly damagedEntries: Counter;
  readonly skippedSamples: Counter;
}

export function logMetrics(registry: Registry, shared: TsdbMetrics): LogMetrics {
  const { counter } = reusedMetrics(registry);
  return {
    logBytes: shared.logBytes,
    logRecords: shared.logRecords,
    logCorruptions: shared.logCorruptions,
    damagedEntries: counter(
      'torchring_tsdb_log_damaged_entries_total',
      'Unreadable series definitions, flush states and metadata in the WAL.',
    ),
    skippedSamples: counter(
      'torchring_tsdb_log_skipped_samples_total',
      'WAL samples skipped because their series is unknown.',
    ),
  };
}
