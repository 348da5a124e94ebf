import { parseDuration } from '../../model/index.ts';
import type { FlagsOf } from './flag_spec.ts';

const minuteMs = 60_000;

export interface AlertingFlags {
  readonly rulesForOutageToleranceMs: number;
  readonly rulesForGracePeriodMs: number;
  readonly rulesResendDelayMs: number;
}

export const alertingFlags: FlagsOf<AlertingFlags> = {
  rulesForOutageToleranceMs: {
    name: 'rules.alert.for-outage-tolerance',
    group: 'Rules and alerting',
    help: 'Longest outage over which the "for" state of alerts is restored.',
    value: 'duration',
    initial: 60 * minuteMs,
    parse: parseDuration,
  },
  rulesForGracePeriodMs: {
    name: 'rules.alert.for-grace-period',
    group: 'Rules and alerting',
    help: 'Shortest time between an alert and its restored "for" state.',
    value: 'duration',
    initial: 10 * minuteMs,
    parse: parseDuration,
  },
  rulesResendDelayMs: {
    name: 'rules.alert.resend-delay',
    group: 'Rules and alerting',
    help: 'Shortest time before an alert is sent again.',
    value: 'duration',
    initial: minuteMs,
    parse: parseDuration,
  },
};
