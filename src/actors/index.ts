export { AlertService } from './alerts/alert_service.ts';
export { PeerAttempts } from './alerts/peer_attempts.ts';
export { TeamEditor } from './alerts/team_editor.ts';
export { TeamRouting } from './alerts/team_routing.ts';
export { controlProps } from './control/control_actor.ts';
export { LocalWorkers } from './control/local_workers.ts';
export { type CreateDiscovery, DiscoveryManager } from './discovery/discovery_manager.ts';
export { withLastTargets } from './discovery/last_targets.ts';
export { PeerLists } from './discovery/peer_lists.ts';
export { PeerTargets } from './discovery/peer_targets.ts';
export { SharedDiscoveries } from './discovery/shared_discovery.ts';
export { TargetAssigner } from './discovery/target_assigner.ts';
export { findTargetCall } from './discovery/target_names.ts';
export { jsonMessages } from './json_messages.ts';
export { type CallerCounts, CallerUsage, type CallerUse } from './query/caller_usage.ts';
export {
  activityCall,
  type Callers,
  callersCall,
  cancelQueryCall,
  handleActivityCalls,
} from './query/calls.ts';
export { GroupQueryTime } from './query/group_query_time.ts';
export type { QueryOrigin, QueryRecord } from './query/query_accounting.ts';
export { mergeQueryActivity } from './query/query_activity.ts';
export { QueryService, type TableState } from './query/query_service.ts';
export {
  type RuleOptions,
  type RuleSupportMessage,
  replayCall,
  ruleSupportName,
  rulesCall,
} from './rules/messages.ts';
export { RuleCatalog } from './rules/rule_catalog.ts';
export { RuleEditor } from './rules/rule_editor.ts';
export { RuleGroups } from './rules/rule_groups.ts';
export { RuleManager } from './rules/rule_manager.ts';
export { RuleSources } from './rules/rule_sources.ts';
export { ruleSupportProps } from './rules/rule_support_actor.ts';
export { TableCheck } from './rules/table_check.ts';
export {
  distinctMetadata,
  drainScrapesCall,
  handleScrapeCalls,
  metadataCall,
  targetMetadataCall,
  targetsCall,
} from './scrape/calls.ts';
export { detourProblems, detoursCall } from './scrape/detour_report.ts';
export { fetchKind } from './scrape/peer_fetches.ts';
export { startScraping } from './scrape/start_scraping.ts';
export type { ActiveTarget } from './scrape/target_listing.ts';
export type { LargeTarget } from './worker/large_targets.ts';
export {
  configureCall,
  flushRemoteWriteCall,
  type GroupMessage,
  largeTargetsCall,
  metricsCall,
  problemsCall,
  seriesGroupsCall,
  seriesQuotasCall,
  type WorkerMessage,
} from './worker/messages.ts';
export { controlName, workerName } from './worker/names.ts';
export { PeerRequests } from './worker/peer_requests.ts';
export {
  handleReadingsCall,
  type Reading,
  readingsCall,
  ThreadReadings,
  type Trend,
  type WatchedMetric,
} from './worker/readings.ts';
export {
  entryTimeCall,
  federateCall,
  handleRemoteCalls,
  otlpCall,
  readCall,
  readEndCall,
  readNextCall,
  writeCall,
} from './worker/remote_handler.ts';
export { RemoteStorage } from './worker/remote_storage.ts';
export { type QuotaReport, SeriesLimiter } from './worker/series_limiter.ts';
export { handleWorkerCalls, workerProps } from './worker/worker_actor.ts';
export { writerNotes } from './worker/writer_storage.ts';
