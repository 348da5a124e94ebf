export { auditNotes, grantPermit, needs, type Permit, type Role, type RouteAccess, roles } from './access.ts';
export { type AlertmanagerApiOptions, alertmanagerApi } from './alertmanager/plugin.ts';
export type { RoutingBackend } from './alertmanager/routing_route.ts';
export type {
  AdminBackend,
  AlertmanagerBackend,
  AlertsQuery,
  ClusterAction,
  ClusterLayout,
  ClusterMemberView,
  ClusterOverview,
  GapsBackend,
  GapView,
  JobPlacementView,
  LiveNotifications,
  MetadataFilter,
  MovementView,
  MoveProgressView,
  NodeVerification,
  Notification,
  NotificationsQuery,
  PrometheusBackend,
  QueryOptions,
  RecoveryView,
  ReloadResult,
  Reply,
  RulesFilter,
  SelectorsRequest,
  StatusProblem,
  TargetMetadataFilter,
  TargetsFilter,
  Verdict,
} from './backend.ts';
export { isSameOrigin } from './cross_origin.ts';
export { ApiError } from './errors.ts';
export { parseForm } from './form.ts';
export { Params } from './params.ts';
export type { ExploreBackend } from './prometheus/explore_routes.ts';
export type { InspectionBackend } from './prometheus/inspection_routes.ts';
export type { MetricUseBackend, MetricUseRecord } from './prometheus/metric_use_routes.ts';
export { type PrometheusApiOptions, prometheusApi } from './prometheus/plugin.ts';
export type { UsageBackend } from './prometheus/usage_routes.ts';
export { type PushgatewayApiOptions, pushgatewayApi } from './pushgateway/plugin.ts';
export { plainError, plainErrorHandler } from './refusals.ts';
export type {
  FederateResponse,
  OtlpBody,
  ReadResponse,
  RemoteBackend,
  WriteProtocol,
  WriteResponse,
} from './remote_backend.ts';
export { limitRequests } from './request_pool.ts';
export { sendData } from './respond.ts';
export type { RulesBackend } from './rules_backend.ts';
export { httpServerOptions } from './server_options.ts';
export type { NodeSplitView, SplitView } from './split_view.ts';
