/** Builds notification requests from intents, and outcomes from delivered requests. */
import type { AggregationGroup } from './aggregation_group.ts';
import { compareAlerts, isResolved, type StoredAlert } from './alert.ts';
import type { AlertStore } from './alert_store.ts';
import type { NotifyRequest } from './effects.ts';
import type { LoggedIntegration } from './log_slots.ts';
import {
  entryAfter,
  type Intent,
  idempotencyKey,
  intentAlertsMax,
  type LogEntry,
  type NotifiedAlert,
  type Outcome,
} from './notification_log.ts';
import { isPartlyDelivered, setPendingRecipients } from './partial_delivery.ts';

/** A notification is retried for at least this long, however short the group interval. */
const notifyTimeMinMs = 10_000;

export function deadlineMs(intent: Intent, nowMs: number): number {
  return nowMs + Math.max(notifyTimeMinMs, intent.groupIntervalMs);
}

export function notifiedAlert(alert: StoredAlert, isFiring: boolean, nowMs: number): NotifiedAlert {
  return {
    fingerprint: alert.fingerprint,
    labels: alert.labels.toRecord(),
    annotations: alert.annotations,
    startsAtMs: alert.startsAtMs,
    endsAtMs: isFiring ? undefined : Math.min(alert.endsAtMs, nowMs),
    generatorUrl: alert.generatorUrl,
  };
}

/** The alerts of another leader's intent: those that it carries, or else the stored ones that it names. */
export function alertsOfIntent(intent: Intent, store: AlertStore): readonly NotifiedAlert[] {
  if (intent.alertsOmitted === 0) return intent.alerts;
  const firing = new Set(intent.firing);
  const hasResolved = intent.alerts.length + intent.alertsOmitted > firing.size;
  const stored = [...firing, ...(hasResolved ? intent.resolved : [])].flatMap(
    (each) => store.get(each) ?? [],
  );
  if (stored.length < intent.alerts.length) return intent.alerts;
  return stored
    .sort(compareAlerts)
    .map((alert) => notifiedAlert(alert, firing.has(alert.fingerprint), intent.createdAtMs));
}

export function requestFor(
  intent: Intent,
  alerts: readonly NotifiedAlert[],
  last: LogEntry | undefined,
  nowMs: number,
): NotifyRequest {
  const retryOf = intent.isRetry === true ? last : undefined;
  const receiverData = intent.reason === 'first notification' && !retryOf ? {} : { ...last?.receiverData };
  if (retryOf === undefined || alerts.length === 0) setPendingRecipients(receiverData, []);
  return {
    intent,
    alerts,
    omitted: intent.alerts.length + intent.alertsOmitted - alerts.length,
    deadlineMs: deadlineMs(intent, nowMs),
    receiverData,
    ...(retryOf && { retryOf }),
  };
}

export function fingerprintsByState(
  alerts: readonly StoredAlert[],
  nowMs: number,
): Pick<Intent, 'firing' | 'resolved'> {
  const [firing, resolved]: [string[], string[]] = [[], []];
  for (const alert of alerts) (isResolved(alert, nowMs) ? resolved : firing).push(alert.fingerprint);
  return { firing, resolved };
}

interface DueNotification extends Pick<Intent, 'reason' | 'isRetry'> {
  readonly alerts: readonly StoredAlert[];
  readonly entry: LogEntry | undefined;
}

export function newRequest(
  { labels, route: { options } }: AggregationGroup,
  { integration, target }: LoggedIntegration,
  { reason, isRetry, alerts, entry }: DueNotification,
  nowMs: number,
): NotifyRequest {
  const { firing, resolved } = fingerprintsByState(alerts, nowMs);
  const sent = alerts
    .filter((alert) => integration.sendResolved || !isResolved(alert, nowMs))
    .sort(compareAlerts)
    .map((alert) => notifiedAlert(alert, !isResolved(alert, nowMs), nowMs));
  const intent: Intent = {
    ...target,
    position: integration.index,
    key: idempotencyKey(target, firing, resolved, entry),
    groupLabels: labels.toRecord(),
    routeLabelTemplates: options.labels,
    reason,
    ...(isRetry && { isRetry }),
    firing,
    resolved,
    alerts: sent.slice(0, intentAlertsMax),
    alertsOmitted: Math.max(0, sent.length - intentAlertsMax),
    createdAtMs: nowMs,
    groupIntervalMs: options.groupIntervalMs,
    repeatIntervalMs: options.repeatIntervalMs,
  };
  return requestFor(intent, sent, entry, nowMs);
}

export function deliveredOutcome(
  { intent, receiverData = {}, retryOf }: NotifyRequest,
  atMs: number,
  retentionMs?: number,
): Outcome {
  // A retry tells the other recipients nothing, so their entry and its repeat_interval stay.
  const { receiverData: _, ...entry } = retryOf ?? entryAfter(intent, atMs, retentionMs);
  const kept = Object.keys(receiverData).length > 0 ? { receiverData } : {};
  return { kind: 'outcome', key: intent.key, atMs, entry: { ...entry, ...kept } };
}

/** Whether every recipient has the notification. Until then its resolved alerts stay in their group. */
export const isComplete = ({ entry }: Outcome): boolean => entry !== undefined && !isPartlyDelivered(entry);
