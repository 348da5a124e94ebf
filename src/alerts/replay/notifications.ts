/** Runs a dispatcher of its own in past time, with receivers that accept everything at once. */
import type { Labels } from '../../lib/model/index.ts';
import {
  type AlertmanagerConfig,
  Dispatcher,
  type DispatcherEvent,
  fingerprint,
  NotificationLog,
  type NotifyRequest,
  type StoredAlert,
} from '../alertmanager/index.ts';
import { outgoingLabels } from '../rules/index.ts';
import type { Period } from './alert_periods.ts';
import type { Evaluations } from './evaluations.ts';
import type { NotificationPreview, NotificationsPreview, ReceiverPreview } from './preview_view.ts';

const listedMax = 1_000;
const alertsListedMax = 5;

/** A live rule keeps extending a firing alert's end. One report that lasts until the resolution has the same effect. */
async function reportsOf(
  periods: readonly Period[],
  { deps, spec, pace }: Evaluations,
): Promise<StoredAlert[]> {
  const reports: StoredAlert[] = [];
  const sent = new Map<Labels, Pick<StoredAlert, 'labels' | 'fingerprint'> | undefined>();
  for (const { labels: own, firedAtMs: startsAtMs, endedAtMs } of periods) {
    if (startsAtMs === undefined) continue;
    if (!sent.has(own)) {
      const labels = outgoingLabels(own, deps.options.outgoing);
      sent.set(own, labels && { labels, fingerprint: fingerprint(labels) });
    }
    const identity = sent.get(own);
    if (identity === undefined) continue;
    const { labels, fingerprint: id } = identity;
    const endsAtMs = endedAtMs ?? spec.endMs + 1;
    reports.push({
      fingerprint: id,
      labels,
      annotations: {},
      startsAtMs,
      endsAtMs,
      updatedAtMs: startsAtMs,
      timeout: false,
      generatorUrl: '',
    });
    if (pace.due) await pace.pause();
  }
  return reports.sort((a, b) => a.startsAtMs - b.startsAtMs);
}

export async function previewNotifications(
  periods: readonly Period[],
  config: AlertmanagerConfig,
  evaluations: Evaluations,
): Promise<NotificationsPreview> {
  const { spec, pace } = evaluations;
  const log = new NotificationLog();
  const dispatcher = new Dispatcher({ config, log, silences: [], startDelayMs: 0, onQuorumLoss: 'notify' });
  const tally = new Tally();
  const step = (event: DispatcherEvent, nowMs: number): NotifyRequest[] =>
    dispatcher.step(event, nowMs).flatMap((effect) => {
      if (effect.kind === 'log') evaluations.warn(effect.message);
      if (effect.kind === 'notify')
        return [
          effect.request,
          ...step({ kind: 'notified', key: effect.request.intent.key, failure: undefined }, nowMs),
        ];
      if (effect.kind !== 'persistIntent' && effect.kind !== 'persistOutcome') return [];
      log.apply(effect.record);
      return step({ kind: 'committed', record: effect.record }, nowMs);
    });
  const flushBefore = async (timeMs: number): Promise<void> => {
    for (
      let dueMs = dispatcher.nextDueMs();
      dueMs !== undefined && dueMs < timeMs;
      dueMs = dispatcher.nextDueMs()
    ) {
      tally.add(step({ kind: 'tick' }, dueMs));
      if (pace.due) await pace.pause();
    }
  };
  dispatcher.start(spec.startMs);
  for (const [timeMs, alerts] of Map.groupBy(
    await reportsOf(periods, evaluations),
    ({ startsAtMs }) => startsAtMs,
  )) {
    await flushBefore(timeMs);
    step({ kind: 'alerts', alerts }, timeMs);
  }
  await flushBefore(spec.endMs + 1);
  return tally.view();
}

class Tally {
  readonly #receivers = new Map<string, ReceiverPreview>();
  readonly #listed: NotificationPreview[] = [];
  #omitted = 0;

  /** A flush that reaches several integrations of a receiver counts once. */
  add(requests: readonly NotifyRequest[]): void {
    for (const same of Map.groupBy(
      requests,
      ({ intent }) => `${intent.receiver}\n${intent.groupKey}`,
    ).values()) {
      const { intent, alerts } = same[0] as NotifyRequest;
      const { receiver, reason, groupLabels, firing } = intent;
      const status = firing.length > 0 ? 'firing' : 'resolved';
      const counts = this.#receivers.get(receiver) ?? { name: receiver, firing: 0, repeats: 0, resolved: 0 };
      this.#receivers.set(receiver, counts);
      counts[status]++;
      if (reason === 'repeat interval elapsed') counts.repeats++;
      if (this.#listed.length === listedMax) {
        this.#omitted++;
        continue;
      }
      this.#listed.push({
        time: intent.createdAtMs / 1000,
        receiver,
        integrations: same.map((request) => request.intent.integration),
        status,
        reason,
        groupLabels,
        firing: firing.length,
        resolved: alerts.length - firing.length,
        alerts: alerts.slice(0, alertsListedMax).map((alert) => ({
          labels: alert.labels,
          status: firing.includes(alert.fingerprint) ? 'firing' : 'resolved',
        })),
      });
    }
  }

  view(): NotificationsPreview {
    const receivers = [...this.#receivers.values()].sort((a, b) => b.firing - a.firing);
    return { receivers, notifications: this.#listed, notificationsOmitted: this.#omitted };
  }
}
