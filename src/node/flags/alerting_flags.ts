import { parseDuration } from '../../model/index.ts';
import type { FlagsOf } from './flag_spec.ts';

const minuteMs = 60_000;

export interface AlertingFlags {
  readonly rulesForOutageToleranceMs: number;
  readonly rulesForGracePeriodMs: number;
  readonly rulesResendDelayMs: number;
  readonly minorityAlertDelayMs: number;
}

export const alertingFlags: FlagsOf<AlertingFlags> = {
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
  rulesResendDelayMs: {
    name: 'rules.alert.resend-delay',
    group: 'Rules and alerting',
    help: 'Minimum time before an alert is resent to Alertmanager.',
    value: 'duration',
    initial: minuteMs,
    parse: parseDuration,
  },
};
