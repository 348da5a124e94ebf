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

/** What an AlertmanagerConfig object or a team adds to the file. Its names have a prefix of their own. */
export interface Addition extends Pick<AlertmanagerConfig, 'receivers' | 'inhibitRules' | 'timeIntervals'> {
  readonly routes: readonly Route[];
}

/** The added routes come first, so that a route of the file that does not continue cannot hide an alert from them. */
export function withAdditions<Config extends AlertmanagerConfig>(
  file: Config,
  added: readonly Addition[],
): Config {
  if (added.length === 0) return file;
  return {
    ...file,
    route: { ...file.route, routes: [...added, file.route].flatMap(({ routes }) => routes) },
    receivers: [file, ...added].flatMap(({ receivers }) => receivers),
    inhibitRules: [file, ...added].flatMap(({ inhibitRules }) => inhibitRules),
    timeIntervals: [file, ...added].flatMap(({ timeIntervals }) => timeIntervals),
  };
}
