/** `GET /api/v2/alerts/delivery`: for each active alert and each integration on its routes, why it has or has not paged. */
import type { AggregationGroup } from './aggregation_group.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Muting } from './muting.ts';
import type { IntegrationStatus } from './receivers.ts';
import { type AlertFilter, alertsView, type GettableAlert } from './views.ts';

interface Explanation {
  readonly state:
    | 'notified'
    | 'not_sent'
    | 'waiting'
    | 'sending'
    | 'failing'
    | 'silenced'
    | 'inhibited'
    | 'muted'
    | 'no_integration';
  readonly message: string;
  readonly nextAttemptAt?: string;
  readonly error?: string;
  readonly silencedBy?: readonly string[];
  readonly inhibitedBy?: readonly string[];
  readonly mutedBy?: readonly string[];
}

interface Delivery extends Explanation {
  readonly receiver: string;
  readonly groupKey: string;
  readonly integration?: string;
  readonly index?: number;
  readonly lastNotifiedAt?: string;
}

export interface AlertDeliveryView extends Pick<GettableAlert, 'fingerprint' | 'labels'> {
  readonly deliveries: Delivery[];
}

const isoTime = (timeMs: number): string => new Date(timeMs).toISOString();

function suppression(
  status: GettableAlert['status'],
  mutedBy: readonly string[],
  muting: Muting,
): Explanation | undefined {
  const { silencedBy, inhibitedBy, acknowledgedBy } = status;
  const causes = { silencedBy, inhibitedBy, mutedBy };
  if (acknowledgedBy !== undefined && silencedBy.length === 1)
    return { state: 'silenced', message: `Acknowledged by ${acknowledgedBy} until it resolves`, ...causes };
  const authors = [...new Set(silencedBy.map((id) => muting.authorOf(id)))];
  if (authors.length > 0)
    return { state: 'silenced', message: `Silenced by ${authors.join(', ')}`, ...causes };
  if (inhibitedBy.length > 0)
    return { state: 'inhibited', message: `Inhibited by alert ${inhibitedBy.join(', ')}`, ...causes };
  if (mutedBy.length > 0)
    return { state: 'muted', message: `Muted by time interval ${mutedBy.join(', ')}`, ...causes };
  return undefined;
}

function progress(fingerprint: string, status: IntegrationStatus, group: AggregationGroup): Explanation {
  const { error, sending, notified, notifiedAtMs } = status;
  const nextAttemptAt = isoTime(group.nextFlushMs);
  if (error !== undefined) {
    const next = sending.size > 0 ? {} : { nextAttemptAt };
    return {
      state: 'failing',
      message: `The last attempt failed and will be retried: ${error}`,
      error,
      ...next,
    };
  }
  if (notified.has(fingerprint)) {
    if (status.isShadowed) return { state: 'not_sent', message: 'Would have been notified without --shadow' };
    const repeatMs = Math.max(group.nextFlushMs, notifiedAtMs + group.route.options.repeatIntervalMs);
    return {
      state: 'notified',
      message: 'Notified; repeats after repeat_interval',
      nextAttemptAt: isoTime(repeatMs),
    };
  }
  if (sending.has(fingerprint)) return { state: 'sending', message: 'The notification is being sent' };
  const timer = group.hasFlushed || notified.size > 0 ? 'group_interval' : 'group_wait';
  return { state: 'waiting', message: `Waiting for ${timer} to pass`, nextAttemptAt };
}

function deliveriesOf(
  alert: GettableAlert,
  group: AggregationGroup,
  statuses: readonly IntegrationStatus[],
  suppressed: Explanation | undefined,
): Delivery[] {
  const target = { receiver: group.route.options.receiver, groupKey: group.key };
  if (statuses.length === 0) {
    return [
      {
        ...target,
        ...(suppressed ?? { state: 'no_integration', message: 'The receiver has no integrations' }),
      },
    ];
  }
  return statuses.map((status) => ({
    ...target,
    integration: status.integration,
    index: status.index,
    ...(suppressed ?? progress(alert.fingerprint, status, group)),
    ...(status.notified.has(alert.fingerprint) && !status.isShadowed
      ? { lastNotifiedAt: isoTime(status.notifiedAtMs) }
      : {}),
  }));
}

export function deliveryView(
  dispatcher: Dispatcher,
  filter: AlertFilter,
  nowMs: number,
): AlertDeliveryView[] {
  const alerts = alertsView(dispatcher, filter, nowMs);
  const views = new Map(alerts.map((alert) => [alert.fingerprint, { alert, deliveries: [] as Delivery[] }]));
  for (const group of dispatcher.groups) {
    const members = [...group.alerts.keys()].flatMap((fingerprint) => views.get(fingerprint) ?? []);
    if (members.length === 0) continue;
    const statuses = dispatcher.statusOf(group);
    const mutedBy = dispatcher.muting.routeMutedBy(group.route.options, nowMs);
    const { team } = group.route.options;
    for (const { alert, deliveries } of members) {
      const labels = group.alerts.get(alert.fingerprint)?.labels;
      const source = team && labels && dispatcher.muting.inhibitor.inhibitedBy(labels, nowMs, team.id);
      const status = source ? { ...alert.status, inhibitedBy: [source] } : alert.status;
      deliveries.push(
        ...deliveriesOf(alert, group, statuses, suppression(status, mutedBy, dispatcher.muting)),
      );
    }
  }
  return [...views.values()].map(({ alert: { fingerprint, labels }, deliveries }) => ({
    fingerprint,
    labels,
    deliveries,
  }));
}
