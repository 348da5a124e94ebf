import { parseDuration } from '../../lib/model/index.ts';
import { identity, parseSwitch } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

export interface ConfigurationFlags {
  readonly configFile: string;
  readonly configAutoReload: boolean;
  /** The interval between checks of the configuration files, if automatic reload is enabled. */
  readonly configAutoReloadIntervalMs: number;
  /** Empty: no built-in Alertmanager. */
  readonly alertmanagerConfigFile: string;
  /** Empty: none. */
  readonly policyFile: string;
}

export const configurationFlags: FlagsOf<ConfigurationFlags> = {
  configFile: {
    name: 'config.file',
    group: 'Configuration',
    help: 'Prometheus configuration file.',
    value: 'path',
    initial: 'prometheus.yml',
    parse: identity,
    isFile: true,
  },
  configAutoReload: {
    name: 'config.auto-reload',
    group: 'Configuration',
    help: 'Reload when a configuration file changes.',
    initial: false,
    parse: parseSwitch,
  },
  configAutoReloadIntervalMs: {
    name: 'config.auto-reload-interval',
    group: 'Configuration',
    help: 'Interval between checks for changed configuration files, with --config.auto-reload.',
    value: 'duration',
    initial: 30_000,
    // Prometheus raises anything shorter, 0 included, to one second.
    parse: (text) => Math.max(1000, parseDuration(text)),
  },
  alertmanagerConfigFile: {
    name: 'alertmanager.config.file',
    group: 'Configuration',
    help: 'Alertmanager configuration file. Set it on every node, since any node can become the leader.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  policyFile: {
    name: 'policy.file',
    group: 'Configuration',
    help: 'Policy file, with settings for the whole cluster. It takes effect once most nodes have the same one.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
};
