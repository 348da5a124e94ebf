export { isCacheable } from './cache/cacheable.ts';
export { requestPastChanges } from './cache/request_changes.ts';
export { ResultCache } from './cache/result_cache.ts';
export { combineResponses } from './combine.ts';
export type { CoordinatedResult } from './coordinated_result.ts';
export { type CoordinatedQuery, Coordinator } from './coordinator.ts';
export { IncompleteResultError } from './errors.ts';
export { execute } from './executor.ts';
export { type ExemplarSeries, type ExemplarSeriesJson, findExemplars } from './exemplars.ts';
export { type ExternalSeries, type ExternalSources, withExternalLabels } from './external_series.ts';
export { jsonList } from './json_list.ts';
export type { LocalShards } from './local_shards.ts';
export { findSeries, findStrings, type LookupResult, selectSeries } from './lookup.ts';
export { joinRepeated, sortAndJoin } from './merge.ts';
export { assertAcceptable, formatShards, type Missing } from './missing.ts';
export { type ClusterRead, selectInBatches, seriesPages } from './ordered_batches.ts';
export { gapAdmits, gapWarning, lossWarnings, overlaps, retentionWarnings } from './past_warnings.ts';
export type { LookupRequest } from './payload.ts';
export {
  ExecuteKind,
  encodePartialRequest,
  encodeSelect,
  matcherSets,
  withAssumedRules,
  withScope,
} from './payload.ts';
export { pinnedShards } from './pinned.ts';
export { plannedReads } from './planned_reads.ts';
export { type BatchedQuery, runBatch } from './query_batch.ts';
export type { NearReplicas, OpenShards, Replicas, SeriesPlacement } from './replicas.ts';
export { decodeBatch, encodeBatch, isBatch } from './request_batches.ts';
export {
  errorResponse,
  okResponse,
  okResponseInSteps,
  openResponse,
  type Unreadable,
} from './response.ts';
export { type Selectors, scopedShards, scopedSources, withinScope } from './scoped_shards.ts';
export { type ShardRead, ShardReads } from './shard_reads.ts';
export type { RuleRound } from './shared_fragments.ts';
export { inPieces } from './split_range.ts';
