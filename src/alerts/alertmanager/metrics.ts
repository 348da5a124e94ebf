/** The dispatcher's and the notifiers' metrics, under Alertmanager's names. */
import { Counter, Gauge, Histogram, type Registry } from '../../lib/base/index.ts';

export interface AlertmanagerMetrics {
  readonly notifications: Counter<'integration'>;
  readonly notificationsFailed: Counter<'integration' | 'reason'>;
  readonly teamNotifications: Counter<'outcome'>;
  readonly requests: Counter<'integration'>;
  readonly requestsFailed: Counter<'integration'>;
  readonly latency: Histogram<'integration'>;
  readonly suppressed: Counter<'reason'>;
  readonly decisions: Counter<'integration' | 'reason'>;
  readonly received: Counter<'status'>;
  readonly invalid: Counter;
  readonly limited: Counter;
  readonly limitedByName: Counter;
  readonly groups: Gauge;
}

export function createAlertmanagerMetrics(registry: Registry): AlertmanagerMetrics {
  const registers = [registry];
  return {
    notifications: new Counter({
      name: 'alertmanager_notifications_total',
      help: 'Attempted notifications.',
      labelNames: ['integration'],
      registers,
    }),
    notificationsFailed: new Counter({
      name: 'alertmanager_notifications_failed_total',
      help: 'Notifications that failed after all retries.',
      labelNames: ['integration', 'reason'],
      registers,
    }),
    teamNotifications: new Counter({
      name: 'torchring_alertmanager_team_notifications_total',
      help: "Notifications to teams' own receivers that were delivered, or failed after all retries.",
      labelNames: ['outcome'],
      registers,
    }),
    requests: new Counter({
      name: 'alertmanager_notification_requests_total',
      help: 'Attempted notification requests, retries too.',
      labelNames: ['integration'],
      registers,
    }),
    requestsFailed: new Counter({
      name: 'alertmanager_notification_requests_failed_total',
      help: 'Notification requests that failed.',
      labelNames: ['integration'],
      registers,
    }),
    latency: new Histogram({
      name: 'alertmanager_notification_latency_seconds',
      help: 'Duration of a notification request.',
      labelNames: ['integration'],
      buckets: [1, 5, 10, 15, 20],
      registers,
    }),
    suppressed: new Counter({
      name: 'alertmanager_notifications_suppressed_total',
      help: 'Alerts kept from notification by silences, inhibition or time intervals.',
      labelNames: ['reason'],
      registers,
    }),
    decisions: new Counter({
      name: 'torchring_alertmanager_decisions_total',
      help: 'Flushes of a group per integration, by why it was or was not notified.',
      labelNames: ['integration', 'reason'],
      registers,
    }),
    ...alertMetrics(registers),
  };
}

function alertMetrics(
  registers: Registry[],
): Pick<AlertmanagerMetrics, 'received' | 'invalid' | 'limited' | 'limitedByName' | 'groups'> {
  return {
    received: new Counter({
      name: 'alertmanager_alerts_received_total',
      help: 'Alerts received.',
      labelNames: ['status'],
      registers,
    }),
    invalid: new Counter({
      name: 'alertmanager_alerts_invalid_total',
      help: 'Received alerts that were invalid.',
      registers,
    }),
    limited: new Counter({
      name: 'torchring_alertmanager_alerts_limited_total',
      help: 'Alerts refused because there are too many alerts or groups.',
      registers,
    }),
    limitedByName: new Counter({
      name: 'alertmanager_alerts_limited_total',
      help: 'Alerts dropped by --alerts.per-alertname-limit.',
      registers,
    }),
    groups: new Gauge({
      name: 'alertmanager_dispatcher_aggregation_groups',
      help: 'Active aggregation groups.',
      registers,
    }),
  };
}

/** Each source returns the count of each state. */
export function registerStateMetrics(
  registry: Registry,
  sources: Record<'alerts' | 'silences', () => Promise<Record<string, number>>>,
): void {
  const gauges = [
    [
      'alertmanager_alerts',
      'Alerts by state, on the node that sends notifications; 0 on the others.',
      sources.alerts,
    ],
    ['alertmanager_silences', 'Silences by state.', sources.silences],
  ] as const;
  for (const [name, help, count] of gauges) {
    new Gauge({
      name,
      help,
      labelNames: ['state'],
      registers: [registry],
      async collect() {
        // A busy or stopping dispatcher must not fail the scrape; the last counts stay.
        const counts = await count().catch((): Record<string, number> => ({}));
        for (const [state, value] of Object.entries(counts)) this.set({ state }, value);
      },
    });
  }
}
