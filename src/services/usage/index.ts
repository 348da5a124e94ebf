export { dashboardMetrics, type MetricKey, namedMetrics } from './named_metrics.ts';
export { QueryLog } from './query_log.ts';
export { UseCounts, type UseReport } from './use_counts.ts';
export { useRecords } from './use_records.ts';
