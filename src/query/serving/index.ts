export { handleQueryCalls, handleRead, lookupCall, queryCall, type ReadParts } from './calls.ts';
export type { ReadDeps } from './cluster_reads.ts';
export { Executions } from './executions.ts';
export { Lookups } from './lookups.ts';
export type {
  BatchResults,
  BatchSpec,
  LookupSpec,
  QueryLimits,
  QuerySpec,
  ResponseMessage,
  VectorResult,
} from './messages.ts';
export { Queries, vectorOf } from './queries.ts';
export { createQueryCache } from './query_cache.ts';
export { QueryMetrics } from './query_metrics.ts';
export { type StatsJson, statsJson } from './query_stats.ts';
export { RemoteReads } from './remote_reads.ts';
export { type AskingQuery, RemoteReplicas } from './remote_replicas.ts';
export type { SeriesCounts } from './series_counts.ts';
export { ShardsView } from './shards_view.ts';
