import { parseDuration } from '../../model/index.ts';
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
  readonly webReadTimeoutMs: number;
  readonly webMaxConnections: number;
  readonly webMaxNotificationsSubscribers: number;
  readonly webEnableLifecycle: boolean;
  readonly webEnableAdminApi: boolean;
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
  readonly alertmanagerListenAddress: string;
}

export const webFlags: FlagsOf<WebFlags> = {
  webListenAddresses: {
    name: 'web.listen-address',
    group: 'Web',
    help: 'Address of the HTTP API. Can be repeated.',
    value: 'host:port',
    initial: ['0.0.0.0:9090'],
    parse: addresses,
    repeatable: true,
  },
  webConfigFile: {
    name: 'web.config.file',
    group: 'Web',
    help: 'File that can enable TLS or authentication.',
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  webReadTimeoutMs: {
    name: 'web.read-timeout',
    group: 'Web',
    help: 'Longest time that a request may take to arrive, and that a connection may be idle.',
    value: 'duration',
    initial: 300_000,
    parse: parseDuration,
  },
  webMaxConnections: {
    name: 'web.max-connections',
    group: 'Web',
    help: 'Most connections at a time to each address of the HTTP API; further ones are closed.',
    value: 'n',
    initial: 512,
    parse: wholeNumber(1, 1_000_000),
  },
  webMaxNotificationsSubscribers: {
    name: 'web.max-notifications-subscribers',
    group: 'Web',
    help: 'Most listeners of live notifications at a time.',
    value: 'n',
    initial: 16,
    parse: wholeNumber(0, 10_000),
  },
  webEnableLifecycle: {
    name: 'web.enable-lifecycle',
    group: 'Web',
    help: 'Allow reload and shutdown by HTTP request.',
    initial: false,
    parse: parseSwitch,
  },
  webEnableAdminApi: {
    name: 'web.enable-admin-api',
    group: 'Web',
    help: 'Allow the API endpoints for administration.',
    initial: false,
    parse: parseSwitch,
  },
  webEnableRemoteWriteReceiver: {
    name: 'web.enable-remote-write-receiver',
    group: 'Web',
    help: 'Accept samples by remote write.',
    initial: false,
    parse: parseSwitch,
  },
  webRemoteWriteMessages: {
    name: 'web.remote-write-receiver.accepted-protobuf-messages',
    group: 'Web',
    help: 'Protobuf messages that the remote write receiver takes. Can be repeated.',
    value: 'name',
    initial: writeMessages,
    parse: (text) => [oneOf(writeMessages)(text)],
    repeatable: true,
  },
  webEnableOtlpReceiver: {
    name: 'web.enable-otlp-receiver',
    group: 'Web',
    help: 'Accept metrics by OTLP.',
    initial: false,
    parse: parseSwitch,
  },
  webExternalUrl: {
    name: 'web.external-url',
    group: 'Web',
    help: 'URL under which users reach this node; used in links of alerts.',
    value: 'url',
    initial: '',
    parse: externalUrl,
  },
  webRoutePrefix: {
    name: 'web.route-prefix',
    group: 'Web',
    help: 'Path prefix of all routes; default: the path of --web.external-url.',
    value: 'path',
    initial: '',
    parse: identity,
  },
  webCorsOrigin: {
    name: 'web.cors.origin',
    group: 'Web',
    help: 'Pattern (RE2, anchored) for the origins of web pages that may read the HTTP API.',
    value: 'regex',
    initial: '.*',
    parse: pattern,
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
