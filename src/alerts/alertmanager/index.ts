export { AggregationGroup } from './aggregation_group.ts';
export { isResolved, mergeAlerts, type StoredAlert } from './alert.ts';
export { asCanary } from './canary.ts';
export { withCurrentTemplates } from './compat/stored_templates.ts';
export type {
  AlertmanagerConfig,
  AlertmanagerGlobalConfig,
  InhibitRule,
  MatcherConfig,
  NamedTimeInterval,
  NotifierConfigs,
  Receiver,
  Route,
  TimeInterval,
  WebhookConfig,
} from './config.ts';
export {
  type AlertmanagerOptions,
  type LoadedAlertmanagerConfig,
  parseAlertmanagerConfig,
  parseMatchers,
} from './config.ts';
export { loadAlertmanagerConfig } from './config_loader.ts';
export type { Team } from './config_types.ts';
export { type Decision, decideNotification } from './dedup.ts';
export { deliveryView } from './delivery_view.ts';
export { Dispatcher, type DispatcherOptions, defaultStartDelayMs } from './dispatcher.ts';
export type { DispatcherEffect, DispatcherEvent, NotifyFailure, NotifyRequest } from './effects.ts';
export {
  BadAlertError,
  BadSilenceError,
  NotifyError,
  SilenceNotFoundError,
} from './errors.ts';
export { fingerprint } from './fingerprint.ts';
export { confinedConsumerPrefix } from './inhibit.ts';
export { type LateSend, lateSend } from './late_sends.ts';
export { parseMatcher } from './matcher_text.ts';
export { compileMatchers } from './matchers.ts';
export { type AlertmanagerMetrics, createAlertmanagerMetrics, registerStateMetrics } from './metrics.ts';
export {
  entryKey,
  entryRetentionMs,
  type IntegrationKey,
  type Intent,
  type LogEntry,
  NotificationLog,
  type NotificationRecord,
  type Outcome,
} from './notification_log.ts';
export { truncateCharacters } from './notifiers/encoding.ts';
export { linkedSettings, linkedTemplateFile, linkedTemplates } from './notifiers/linked_messages.ts';
export { Notifiers, type NotifiersDeps, type NotifyPeers, type Retries } from './notifiers/notifiers.ts';
export { createPostClient, type PostClient } from './notifiers/post_client.ts';
export { teamHosts } from './notifiers/team_guard.ts';
export { sendTestNotification } from './notifiers/test_notification.ts';
export { idempotencyHeader } from './notifiers/webhook.ts';
export { isPartlyDelivered } from './partial_delivery.ts';
export { type PostedAlertsOutcome, parsePostedAlerts } from './posted_alerts.ts';
export { parsePostedSilence } from './posted_silence.ts';
export { notifiersOf } from './receivers.ts';
export { deliveredOutcome } from './requests.ts';
export { RouteNode } from './route.ts';
export { isShadowed, markShadow } from './shadow.ts';
export {
  defaultSilenceLimits,
  expireSilence,
  putSilence,
  type Silence,
  type SilenceChange,
  type SilenceLimits,
  type SilenceMatcher,
  type SilenceRequest,
  silenceForgettable,
  silenceMatches,
  silenceRetentionMs,
  silenceState,
} from './silence.ts';
export { withUrlPlaceholders } from './teams/secrets.ts';
export { additionOf, type TeamConfig } from './teams/team_config.ts';
export { parseTeamConfig, type TeamFiles } from './teams/validation.ts';
export { inTimeInterval } from './time_interval.ts';
export {
  type AlertCounts,
  type AlertFilter,
  type AlertGroupView,
  alertGroupsView,
  alertsView,
  countAlerts,
  type GettableAlert,
  type GettableSilence,
  receiversView,
  type StatusInput,
  silencesView,
  silenceView,
  statusView,
} from './views.ts';
export { type Addition, withAdditions } from './whole_config.ts';
