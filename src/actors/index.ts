export {
  type AlertLeaderMessage,
  type AlertsViewQuery,
  alertLeaderKind,
  alertLeaderMessages,
  alertLeaderProps,
} from './control/alert_leader_actor.ts';
export { controlProps, type Peers, type SyncChange } from './control/control_actor.ts';
export { DiscoveryManager } from './control/discovery_manager.ts';
export { LocalWorkers, type ShardExecution, type ShardWrite } from './control/local_workers.ts';
export { MoveBudget } from './control/move_budget.ts';
export { entryFor, restoreLog } from './control/notification_records.ts';
export { PresentTable } from './control/present_table.ts';
export { QueryMetrics } from './control/query_metrics.ts';
export { type QueryOrigin, type QueryRecord, QueryService } from './control/query_service.ts';
export { RuleManager } from './control/rule_manager.ts';
export { SharedDiscoveries } from './control/shared_discovery.ts';
export { noTracer, type Span, type SpanAttributes, type Tracer, traced } from './control/tracer.ts';
export { fromFlat } from './flat_labels.ts';
export { hasStored } from './replication/frames.ts';
export type { StoreLayout } from './store_layout.ts';
export type {
  ClusterState,
  ControlMessage,
  Doors,
  IngestOutcome,
  LookupSpec,
  QueryLimits,
  QuerySpec,
  ReportFilter,
  ReportKind,
  SelectMessage,
  StoreAction,
  WorkerMessage,
} from './worker/messages.ts';
export type { MoveReport } from './worker/moves.ts';
export { controlName, workerName } from './worker/names.ts';
export type { FederateOutcome, RemoteReadPart, RemoteReadStart } from './worker/remote_messages.ts';
export type { WorkerSettings } from './worker/start_worker.ts';
export { type WorkerData, workerEntry } from './worker/worker_entry.ts';
