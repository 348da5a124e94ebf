export {
  auditNotes,
  grantPermit,
  needs,
  type Permit,
  permitOf,
  type Role,
  type RouteAccess,
  roles,
} from './access.ts';
export {
  admitRequests,
  queuedAs,
  type RequestEntrances,
  requestCost,
  senderOf,
  tooLargeText,
} from './admission.ts';
export { type AlertmanagerApiOptions, alertmanagerApi } from './alertmanager/plugin.ts';
export type {
  AdminBackend,
  AlertmanagerBackend,
  AlertsQuery,
  ClusterAction,
  ClusterLayout,
  ClusterMemberView,
  ClusterOverview,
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
  ReloadResult,
  Reply,
  RulesFilter,
  SelectorsRequest,
  StatusProblem,
  TargetMetadataFilter,
  TargetsFilter,
  Verdict,
} from './backend.ts';
export { clusterActions } from './backend.ts';
export type {
  CapacityResource,
  CapacityView,
  LossOutcome,
  NodeCapacityView,
  NodeLoadView,
} from './capacity_view.ts';
export { clientKinds } from './client_kinds.ts';
export { sendParts } from './compression.ts';
export { refuseCrossOriginChanges } from './cross_origin.ts';
export {
  authorOf,
  bodyText,
  documentStatus,
  expectedVersion,
  noteChange,
  toYaml,
  yamlBodyText,
} from './documents.ts';
export { ApiError } from './errors.ts';
export { parseFormBody } from './form.ts';
export { refuseUnknownHosts } from './known_hosts.ts';
export { parseLabelsParam } from './labels_param.ts';
export { badParam, blaming, Params } from './params.ts';
export { type PrometheusApiOptions, prometheusApi } from './prometheus/plugin.ts';
export { partialResponseOf, rangeOf } from './prometheus/query_routes.ts';
export { type PushgatewayApiOptions, pushgatewayApi } from './pushgateway/plugin.ts';
export { plainError, plainErrorHandler } from './refusals.ts';
export type {
  FederateResponse,
  OtlpBody,
  ReadResponse,
  RemoteBackend,
  Sender,
  WriteProtocol,
  WriteResponse,
} from './remote_backend.ts';
export { limitRequests } from './request_pool.ts';
export { clientSignal, sendData, sendResponse, sendText } from './respond.ts';
export { httpServerOptions } from './server_options.ts';
export type { NodeSplitView, SplitView } from './split_view.ts';
export type { TakeoverSourceView, TakeoverView } from './takeover_view.ts';
