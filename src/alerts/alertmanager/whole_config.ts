import type {
  AlertmanagerGlobalConfig,
  InhibitRule,
  NamedTimeInterval,
  Route,
  TemplateFile,
} from './config_types.ts';
import type { Receiver } from './receivers.ts';

export interface AlertmanagerConfig {
  readonly global: AlertmanagerGlobalConfig;
  readonly route: Route;
  readonly inhibitRules: readonly InhibitRule[];
  readonly receivers: readonly Receiver[];
  /** Template file globs, joined with the configuration file's directory. */
  readonly templates: readonly string[];
  /** The files that `templates` matched, in the order in which they override each other. */
  readonly templateFiles?: readonly TemplateFile[];
  /** `time_intervals` and the older `mute_time_intervals` together; names are unique. */
  readonly timeIntervals: readonly NamedTimeInterval[];
}
