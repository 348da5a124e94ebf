/** Metrics of a thread's exemplar rings, under Prometheus' names. */
import type { Counter, Gauge, Registry } from '../../../lib/base/index.ts';
import { reusedMetrics } from '../reused_metrics.ts';

export interface ExemplarMetrics {
  readonly appended: Counter;
  readonly outOfOrder: Counter;
  readonly inStorage: Gauge;
  readonly series: Gauge;
  readonly max: Gauge;
}

export function exemplarMetrics(registry: Registry): ExemplarMetrics {
  const { gauge, counter } = reusedMetrics(registry);
  return {
    appended: counter(
      'prometheus_tsdb_exemplar_exemplars_appended_total',
      'Total number of appended exemplars.',
    ),
    outOfOrder: counter(
      'prometheus_tsdb_exemplar_out_of_order_exemplars_total',
      'Total number of out of order exemplar ingestion failed attempts.',
    ),
    inStorage: gauge(
      'prometheus_tsdb_exemplar_exemplars_in_storage',
      'Number of exemplars currently in circular storage.',
    ),
    series: gauge(
      'prometheus_tsdb_exemplar_series_with_exemplars_in_storage',
      'Number of series with exemplars currently in circular storage.',
    ),
    max: gauge(
      'prometheus_tsdb_exemplar_max_exemplars',
      'Total number of exemplars the exemplar storage can store, resizeable.',
    ),
  };
}
