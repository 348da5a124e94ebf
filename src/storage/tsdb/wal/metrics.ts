/** The WAL's metrics: its size, and the damage that it found. */
import type { Counter, Registry } from '../../../lib/base/index.ts';
import type { TsdbMetrics } from '../metrics.ts';
import { reusedMetrics } from '../reused_metrics.ts';

export interface WalMetrics extends Pick<TsdbMetrics, 'walBytes' | 'walRecords' | 'logCorruptions'> {
  readonly damagedEntries: Counter;
  readonly skippedSamples: Counter;
}

export function walMetrics(registry: Registry, shared: TsdbMetrics): WalMetrics {
  const { counter } = reusedMetrics(registry);
  return {
    walBytes: shared.walBytes,
    walRecords: shared.walRecords,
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
