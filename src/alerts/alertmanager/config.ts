// The built-in Alertmanager's configuration.
export {
  type AlertmanagerOptions,
  type LoadedAlertmanagerConfig,
  parseAlertmanagerConfig,
} from './config_decoders.ts';
export type {
  AlertmanagerGlobalConfig,
  InhibitRule,
  MatcherConfig,
  NamedTimeInterval,
  Route,
  TimeInterval,
} from './config_types.ts';
export { parseMatchers } from './matcher_text.ts';
export type { WebhookConfig } from './notifiers/webhook.ts';
export type { NotifierConfigs, Receiver } from './receivers.ts';
export type { AlertmanagerConfig } from './whole_config.ts';
