import { parseDuration } from '../../lib/model/index.ts';
import {
  addresses,
  externalUrl,
  identity,
  oneOf,
  parseAddress,
  parseSwitch,
  pattern,
  wholeNumber,
} from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

const writeMessages = ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'] as const;

export interface WebFlags {
  /** `host:port`; an empty host means all addresses. */
  readonly webListenAddresses: readonly string[];
  /** Empty: neither TLS nor authentication. */
  readonly webConfigFile: string;
  /** Empty: no access control. */
  readonly webAccessFile: string;
  readonly webReadTimeoutMs: number;
  readonly webMaxConnections: number;
  readonly webMaxNotificationsSubscribers: number;
  readonly webEnableLifecycle: boolean;
  readonly webEnableAdminApi: boolean;
  readonly webEnableRulesApi: boolean;
  readonly webEnableRemoteWriteReceiver: boolean;
  /** Names of the messages that the remote write receiver takes. */
  readonly webRemoteWriteMessages: readonly string[];
  readonly webEnableOtlpReceiver: boolean;
  /** Empty: made from the host's name and the first port. */
  readonly webExternalUrl: string;
  /** Empty: the path of the external URL. */
  readonly webRoutePrefix: string;
  /** A pattern for the whole origin of pages that may read the API. */
  readonly webCorsOrigin: string;
  /** Empty: every `Host` is served. */
  readonly webAllowedHosts: readonly string[];
  readonly webEnableDashboardsApi: boolean;
  /** Empty: only the built-in dashboards. */
  readonly webDashboardsPath: string;
  /** Empty: the UI opens on the query page. */
  readonly webDashboardsHome: string;
  readonly alertmanagerListenAddress: string;
}

export const webFlags: FlagsOf<WebFlags> = {
  webListenAddresses: {
    name: 'web.listen-address',
    group: 'Web',
    help: 'Address of the UI and the HTTP API. Repeatable.',
    value: 'host:port',
    initial: ['0.0.0.0:9090'],
    parse: addresses,
    repeatable: true,
  },
  webConfigFile: {
    name: 'web.config.file',
    group: 'Web',
    help: 'Web configuration file for TLS and basic authentication.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  webAccessFile: {
    name: 'web.access.file',
    group: 'Web',
    help: 'Access file with users, roles and the series that each may see.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  webReadTimeoutMs: {
    name: 'web.read-timeout',
    group: 'Web',
    help: 'Timeout for reading a request and for idle connections.',
    value: 'duration',
    initial: 300_000,
    parse: parseDuration,
  },
  webMaxConnections: {
    name: 'web.max-connections',
    group: 'Web',
    help: 'Connections with a request in progress per listen address, beyond which the clients with the most are refused.',
    value: 'n',
    initial: 512,
    parse: wholeNumber(1, 1_000_000),
  },
  webMaxNotificationsSubscribers: {
    name: 'web.max-notifications-subscribers',
    group: 'Web',
    help: 'Maximum number of subscribers to live notifications.',
    value: 'n',
    initial: 16,
    parse: wholeNumber(0, 10_000),
  },
  webEnableLifecycle: {
    name: 'web.enable-lifecycle',
    group: 'Web',
    help: 'Enable /-/reload and /-/quit.',
    initial: false,
    parse: parseSwitch,
  },
  webEnableAdminApi: {
    name: 'web.enable-admin-api',
    group: 'Web',
    help: 'Enable the admin endpoints, such as series deletion and snapshots.',
    initial: false,
    parse: parseSwitch,
  },
  webEnableRulesApi: {
    name: 'web.enable-rules-api',
    group: 'Web',
    help: "Serve Mimir's ruler configuration API, through which editors create and change rule groups.",
    initial: false,
    parse: parseSwitch,
  },
  webEnableRemoteWriteReceiver: {
    name: 'web.enable-remote-write-receiver',
    group: 'Web',
    help: 'Accept remote write 1.0 and 2.0 at /api/v1/write.',
    initial: false,
    parse: parseSwitch,
  },
  webRemoteWriteMessages: {
    name: 'web.remote-write-receiver.accepted-protobuf-messages',
    group: 'Web',
    help: 'Remote write message types to accept. Repeatable.',
    value: 'name',
    initial: writeMessages,
    parse: (text) => [oneOf(writeMessages)(text)],
    repeatable: true,
  },
  webEnableOtlpReceiver: {
    name: 'web.enable-otlp-receiver',
    group: 'Web',
    help: 'Accept OTLP metrics at /api/v1/otlp/v1/metrics.',
    initial: false,
    parse: parseSwitch,
  },
  webExternalUrl: {
    name: 'web.external-url',
    group: 'Web',
    help: 'URL or path under which users reach this node; used for links in alerts and notifications.',
    value: 'url',
    initial: '',
    parse: externalUrl,
  },
  webRoutePrefix: {
    name: 'web.route-prefix',
    group: 'Web',
    help: 'Path prefix of all routes. Defaults to the path of the external URL.',
    value: 'path',
    initial: '',
    parse: identity,
  },
  webCorsOrigin: {
    name: 'web.cors.origin',
    group: 'Web',
    help: 'Fully anchored regular expression for the origins of web pages that may read the APIs. If it is given, they may also make changes through the Alertmanager API.',
    value: 'regex',
    initial: '.*',
    parse: pattern,
  },
  webAllowedHosts: {
    name: 'web.allowed-host',
    group: 'Web',
    help: 'A host name that requests may use, besides IP addresses, localhost and that of the external URL. Repeatable. If none is given, all are allowed.',
    value: 'name',
    initial: [],
    parse(text) {
      if (!/^[\w.-]+$/.test(text)) throw new Error('must be a host name, without a scheme, port or wildcard');
      return [text];
    },
    repeatable: true,
  },
  webEnableDashboardsApi: {
    name: 'web.enable-dashboards-api',
    group: 'Web',
    help: 'Let editors save dashboards in the cluster, through the UI and "torchring dashboards".',
    initial: false,
    parse: parseSwitch,
  },
  webDashboardsPath: {
    name: 'web.dashboards.path',
    group: 'Web',
    help: 'Directory of Grafana dashboard files for the UI, reloaded with the configuration.',
    value: 'path',
    initial: '',
    parse: identity,
  },
  webDashboardsHome: {
    name: 'web.dashboards.home',
    group: 'Web',
    help: 'UID of the dashboard that the UI opens on, instead of the query page.',
    value: 'uid',
    initial: '',
    parse: identity,
  },
  alertmanagerListenAddress: {
    name: 'alertmanager.listen-address',
    group: 'Web',
    help: 'Address of the Alertmanager API.',
    value: 'host:port',
    initial: '0.0.0.0:9093',
    parse: parseAddress,
  },
};
