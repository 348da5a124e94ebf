/** The storage engine's metrics. All stores of a thread share one registry, so a metric is created once and reused. */
import type { Counter, Gauge, Histogram, Registry } from '../../lib/base/index.ts';
import { reusedMetrics } from './reused_metrics.ts';

export interface TsdbMetrics {
  readonly headSeries: Gauge;
  readonly headChunks: Gauge;
  readonly seriesCreated: Counter;
  readonly seriesRemoved: Counter;
  readonly samplesAppended: Counter<'type'>;
  readonly outOfOrder: Counter<'type'>;
  readonly outOfBounds: Counter<'type'>;
  readonly tooOld: Counter<'type'>;
  readonly limited: Counter;
  readonly walBytes: Gauge;
  readonly walRecords: Counter;
  readonly logCorruptions: Counter;
  readonly failedWrites: Counter;
  readonly failingStores: Gauge;
  readonly replaySeconds: Counter;
  readonly commitSeconds: Histogram;
  readonly snapshotSeconds: Histogram;
}

export function tsdbMetrics(registry: Registry): TsdbMetrics {
  const { gauge, counter, typed, histogram } = reusedMetrics(registry);
  return {
    headSeries: gauge('prometheus_tsdb_head_series', 'Series in the head.'),
    headChunks: gauge('prometheus_tsdb_head_chunks', 'Open chunks in the head; one per series.'),
    seriesCreated: counter('prometheus_tsdb_head_series_created_total', 'Series created in the head.'),
    seriesRemoved: counter('prometheus_tsdb_head_series_removed_total', 'Series removed from the head.'),
    samplesAppended: typed('prometheus_tsdb_head_samples_appended_total', 'Samples accepted.'),
    outOfOrder: typed('prometheus_tsdb_out_of_order_samples_total', 'Samples rejected as out of order.'),
    outOfBounds: typed(
      'prometheus_tsdb_out_of_bound_samples_total',
      'Samples refused because they lie too far in the future.',
    ),
    tooOld: typed(
      'prometheus_tsdb_too_old_samples_total',
      'Samples refused because they are past retention.',
    ),
    limited: counter('torchring_tsdb_limited_samples_total', 'Samples refused by a memory or storage limit.'),
    walBytes: gauge('torchring_tsdb_log_bytes', 'Size of the WAL before compression, in bytes.'),
    walRecords: counter('torchring_tsdb_log_records_total', 'Records appended to the WAL.'),
    logCorruptions: counter('prometheus_tsdb_wal_corruptions_total', 'WAL corruptions detected.'),
    failedWrites: counter('torchring_tsdb_failed_writes_total', 'Failed disk writes, including retries.'),
    failingStores: gauge(
      'torchring_tsdb_failing_stores',
      'Stores that reject samples because they cannot write to disk.',
    ),
    replaySeconds: counter('torchring_tsdb_replay_seconds_total', 'Time spent replaying the WAL.'),
    commitSeconds: histogram(
      'torchring_tsdb_log_commit_seconds',
      'Duration of a WAL group commit.',
      [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5],
    ),
    snapshotSeconds: histogram(
      'torchring_tsdb_head_image_seconds',
      'Duration of writing a head snapshot.',
      [0.001, 0.005, 0.02, 0.1, 0.5, 2, 10],
    ),
  };
}
