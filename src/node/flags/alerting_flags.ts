import { teamHosts } from '../../alerts/alertmanager/index.ts';
import { parseGoDuration } from '../../lib/config/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import { builtinAlerts } from '../../services/status/index.ts';
import { parseSwitch, wholeNumber } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

const minuteMs = 60_000;

export interface AlertingFlags {
  readonly isShadow: boolean;
  readonly takeOverUrls: readonly string[];
  readonly takeOverConfigFile: string;
  readonly teamsEnable: boolean;
  readonly teamsAllowedHosts: readonly string[];
  readonly teamsContinue: boolean;
  readonly rulesForOutageToleranceMs: number;
  readonly rulesForGracePeriodMs: number;
  readonly rulesResendDelayMs: number;
  readonly silencesMax: number;
  readonly silenceSizeBytesMax: number;
  readonly alertsPerNameMax: number;
  readonly dataRetentionMs: number;
  readonly minorityAlertDelayMs: number;
  readonly builtinAlertsDisabled: readonly string[];
}

/** Accepts Alertmanager's `1.5h` as well as Prometheus' `5d`. */
function parseRetention(text: string): number {
  const retentionMs = /[dwy]/.test(text) ? parseDuration(text) : parseGoDuration(text);
  if (retentionMs <= 0) throw new Error('must be positive');
  return Math.ceil(retentionMs);
}

function parseHosts(text: string): string[] {
  const entries = text.split(',');
  teamHosts(entries);
  return entries;
}

function parseAlertNames(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  const known = ['all', ...Object.keys(builtinAlerts)];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${known.join(', ')}`);
  return names;
}

/** The URL is shown in the status and compared between nodes, so it must have no secret. */
function parseServerUrl(text: string): string[] {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.search !== '' || url.hash !== '')
    throw new Error('must be the URL of a Prometheus, such as http://prometheus:9090');
  if (url.username !== '' || url.password !== '')
    throw new Error('must have no credentials; put them into the file of --take-over.config.file');
  return [url.href.replace(/\/+$/, '')];
}

export const alertingFlags: FlagsOf<AlertingFlags> = {
  isShadow: {
    name: 'shadow',
    group: 'Rules and alerting',
    help: 'Scrape, store and evaluate, but send no notifications, alerts, remote write or traces.',
    initial: false,
    parse: parseSwitch,
  },
  takeOverUrls: {
    name: 'take-over',
    group: 'Rules and alerting',
    help: 'Prometheus to replace. Rules and sending start once its history and alerts are imported. Repeat it for shards.',
    value: 'URL',
    initial: [],
    parse: parseServerUrl,
    repeatable: true,
  },
  takeOverConfigFile: {
    name: 'take-over.config.file',
    group: 'Rules and alerting',
    help: 'Credentials and TLS settings for the servers of --take-over.',
    value: 'path',
    initial: '',
    parse: (text) => text,
    isFile: true,
  },
  teamsEnable: {
    name: 'alertmanager.teams.enable',
    group: 'Rules and alerting',
    help: 'Let tenants and editors with selectors store their own receivers and routes.',
    initial: false,
    parse: parseSwitch,
  },
  teamsAllowedHosts: {
    name: 'alertmanager.teams.allowed-host',
    group: 'Rules and alerting',
    help: "A host, *.DOMAIN, IP address or CIDR range that teams' receivers may connect to. Repeatable.",
    value: 'host[:port]',
    initial: [],
    parse: parseHosts,
    repeatable: true,
  },
  teamsContinue: {
    name: 'alertmanager.teams.continue',
    group: 'Rules and alerting',
    help: "The file's routes also get the alerts of teams that have their own.",
    initial: true,
    parse: parseSwitch,
  },
  rulesForOutageToleranceMs: {
    name: 'rules.alert.for-outage-tolerance',
    group: 'Rules and alerting',
    help: 'Maximum outage after which the "for" state of alerts is restored.',
    value: 'duration',
    initial: 60 * minuteMs,
    parse: parseDuration,
  },
  rulesForGracePeriodMs: {
    name: 'rules.alert.for-grace-period',
    group: 'Rules and alerting',
    help: 'Minimum time between restoring the "for" state of an alert and firing it.',
    value: 'duration',
    initial: 10 * minuteMs,
    parse: parseDuration,
  },
  minorityAlertDelayMs: {
    name: 'cluster.minority-alert-delay',
    group: 'Rules and alerting',
    help: 'How long a node waits before it alerts on its own when the nodes that it cannot reach may have a quorum.',
    value: 'duration',
    initial: 2 * minuteMs,
    parse: parseDuration,
  },
  builtinAlertsDisabled: {
    name: 'alerts.builtin.disable',
    group: 'Rules and alerting',
    help: 'A built-in alert not to send, such as TorchringTwoNodes, or "all". Repeatable.',
    value: 'name',
    initial: [],
    parse: parseAlertNames,
    repeatable: true,
  },
  rulesResendDelayMs: {
    name: 'rules.alert.resend-delay',
    group: 'Rules and alerting',
    help: 'Minimum time before an alert is resent to Alertmanager.',
    value: 'duration',
    initial: minuteMs,
    parse: parseDuration,
  },
  silencesMax: {
    name: 'silences.max-silences',
    group: 'Rules and alerting',
    help: 'Maximum number of silences, including expired ones; 0 means the highest, 50,000.',
    value: 'count',
    initial: 10_000,
    parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  },
  silenceSizeBytesMax: {
    name: 'silences.max-silence-size-bytes',
    group: 'Rules and alerting',
    help: 'Maximum size of a silence; 0 means the highest, just under 1 MiB.',
    value: 'bytes',
    initial: 0,
    parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  },
  alertsPerNameMax: {
    name: 'alerts.per-alertname-limit',
    group: 'Rules and alerting',
    help: 'Maximum number of active alerts per alert name; 0 means no limit.',
    value: 'count',
    initial: 0,
    parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
  },
  dataRetentionMs: {
    name: 'data.retention',
    group: 'Rules and alerting',
    help: 'How long expired silences and notification log entries are kept.',
    value: 'duration',
    initial: 120 * 60 * minuteMs,
    parse: parseRetention,
  },
};
