export { dashboardQueries, type MetricKey, metricsOfQueries, namedMetrics } from './named_metrics.ts';
export { QueryLog } from './query_log.ts';
export { metricUseCall, UseCounts } from './use_counts.ts';
export { type MetricUseRecord, nameTest, useRecords } from './use_records.ts';
