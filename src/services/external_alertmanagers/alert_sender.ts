/**
 * Sends alerts to external Alertmanagers. Each has its own queue and one request in flight. Failed requests are not
 * retried, because the rules resend firing alerts.
 */

import type { PostedAlert } from '../../alerts/rules/index.ts';
import { DeliveryFailures } from '../../alerts/state/index.ts';
import {
  type Clock,
  Counter,
  errorText,
  Gauge,
  type Logger,
  type Problem,
  type Registry,
  Summary,
  waitWhile,
  wellFormedJson,
} from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import { hasHeartbeatLabel, Labels, LabelsBuilder } from '../../lib/model/index.ts';
import { AlertQueue, queueCapacity } from './alert_queue.ts';
import type { AlertmanagerEndpoints, AlertReceiver } from './alertmanager_endpoints.ts';
import type { UnsentAlerts } from './unsent_alerts.ts';

const alertsPerPostMax = 1_000;
const stopDeadlineMs = 5_000;
const failureListedMs = 5 * 60_000;

export interface AlertSenderOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  /** Set by `--shadow`: gets the alerts, and nothing is sent. */
  readonly unsent?: UnsentAlerts | undefined;
}

type PerAlertmanager = 'alertmanager';

export class AlertSender {
  readonly #endpoints: Pick<AlertmanagerEndpoints, 'receivers'>;
  readonly #options: AlertSenderOptions;
  readonly #sent: Counter<PerAlertmanager>;
  readonly #errors: Counter<PerAlertmanager>;
  readonly #latency: Summary<PerAlertmanager>;
  readonly #dropped: Counter;
  readonly #failures: DeliveryFailures;
  /** Listed apart from failures, which the next success ends. */
  readonly #overflows: DeliveryFailures;
  /** By receiver ID. A queue exists while it is being sent. */
  readonly #queues = new Map<string, AlertQueue>();

  constructor(endpoints: Pick<AlertmanagerEndpoints, 'receivers'>, options: AlertSenderOptions) {
    this.#endpoints = endpoints;
    this.#options = options;
    this.#failures = new DeliveryFailures(options.clock, failureListedMs);
    this.#overflows = new DeliveryFailures(options.clock, failureListedMs);
    const registers = [options.registry];
    const labelNames = ['alertmanager'] as const;
    this.#sent = new Counter({
      name: 'prometheus_notifications_sent_total',
      help: 'Total number of alerts sent.',
      labelNames,
      registers,
    });
    this.#errors = new Counter({
      name: 'prometheus_notifications_errors_total',
      help: 'Total number of sent alerts affected by errors.',
      labelNames,
      registers,
    });
    this.#latency = new Summary({
      name: 'prometheus_notifications_latency_seconds',
      help: 'Latency quantiles for sending alert notifications.',
      labelNames,
      percentiles: [0.5, 0.9, 0.99],
      maxAgeSeconds: 600,
      ageBuckets: 5,
      registers,
    });
    this.#dropped = new Counter({
      name: 'prometheus_notifications_dropped_total',
      help: 'Total number of alerts dropped due to errors when sending to Alertmanager.',
      registers,
    });
    const length = (): number => Math.max(0, ...[...this.#queues.values()].map(({ size }) => size));
    new Gauge({
      name: 'prometheus_notifications_queue_length',
      help: 'The number of alert notifications in the longest queue.',
      registers,
      collect() {
        this.set(length());
      },
    });
    new Gauge({
      name: 'prometheus_notifications_queue_capacity',
      help: 'The capacity of the alert notifications queue.',
      registers,
    }).set(queueCapacity);
  }

  send(all: readonly PostedAlert[]): void {
    // Another Alertmanager would send the heartbeat to its default receiver.
    const alerts = all.filter((alert) => !hasHeartbeatLabel(alert));
    for (const receiver of this.#endpoints.receivers()) {
      const kept = alerts.flatMap((alert) => relabeled(alert, receiver) ?? []);
      if (this.#options.unsent !== undefined) this.#options.unsent.add(receiver.url, kept);
      else this.#enqueue(receiver, kept);
    }
  }

  /** Gives the queues a few seconds to empty. */
  async stop(): Promise<void> {
    await waitWhile(this.#options.clock, () => this.#queues.size > 0, stopDeadlineMs);
    for (const queue of this.#queues.values()) this.#discard(queue);
  }

  problems(): Problem[] {
    return [...this.#failures.list(), ...this.#overflows.list()]
      .filter(({ destination }) => this.#endpoints.receivers().some(({ url }) => url === destination))
      .map(({ destination, reason }) => ({
        code: 'external_alertmanager_failing',
        severity: 'warning',
        message: `Failed to send alerts to ${shownUrl(destination)}: ${reason}`,
      }));
  }

  #enqueue(receiver: AlertReceiver, alerts: readonly PostedAlert[]): void {
    const { id, url } = receiver;
    const queue = this.#queues.get(id) ?? new AlertQueue();
    const count = queue.add(alerts);
    if (count > 0) {
      this.#dropped.inc(count);
      this.#overflows.failed(
        url,
        `its queue of ${queueCapacity} alerts was full, and the oldest were dropped`,
      );
      this.#options.log.warn(
        { alertmanager: shownUrl(url), count },
        'Alert notification queue full, dropping alerts',
      );
    }
    if (!this.#queues.has(id)) void this.#drain(receiver, queue);
  }

  /** As in Prometheus, an Alertmanager that a reload or discovery removes still gets the alerts that were queued for it. */
  async #drain(first: AlertReceiver, queue: AlertQueue): Promise<void> {
    const { id } = first;
    this.#queues.set(id, queue);
    let receiver = first;
    while (queue.size > 0) {
      // A reload replaces the client.
      receiver = this.#endpoints.receivers().find((each) => each.id === id) ?? receiver;
      await this.#post(receiver, queue.take(alertsPerPostMax));
    }
    this.#queues.delete(id);
  }

  #discard(queue: AlertQueue): void {
    const count = queue.take(queue.size).length;
    this.#dropped.inc(count);
    if (count > 0) this.#options.log.warn({ count }, 'Dropped queued alerts: the node is stopping');
  }

  /** Never rejects. */
  async #post(receiver: AlertReceiver, alerts: readonly PostedAlert[]): Promise<void> {
    const { clock, log } = this.#options;
    const { url, timeoutMs, client } = receiver;
    const abort = new AbortController();
    const timer = clock.after(timeoutMs, () => abort.abort(new Error('context deadline exceeded')));
    const startedMs = clock.monotonicMs();
    this.#sent.inc({ alertmanager: url }, alerts.length);
    this.#errors.inc({ alertmanager: url }, 0);
    try {
      const headers = { 'content-type': 'application/json' };
      const body = wellFormedJson(JSON.stringify(alerts));
      const { status } = await client.post(url, body, headers, abort.signal);
      if (status < 200 || status > 299) throw new Error(`bad response status ${status}`);
      this.#failures.succeeded(url);
    } catch (error) {
      this.#failures.failed(url, errorText(error));
      this.#errors.inc({ alertmanager: url }, alerts.length);
      this.#dropped.inc(alerts.length);
      log.error({ alertmanager: url, count: alerts.length, err: errorText(error) }, 'Error sending alerts');
    } finally {
      timer.cancel();
      this.#latency.observe({ alertmanager: url }, (clock.monotonicMs() - startedMs) / 1000);
    }
  }
}

/** Applies the section's `alert_relabel_configs`; undefined if they drop the alert. */
function relabeled(
  { mayBeOlder: _mayBeOlder, isFiring: _isFiring, isUnreplicated: _isUnreplicated, ...alert }: PostedAlert,
  { alertRelabeler }: AlertReceiver,
): PostedAlert | undefined {
  const builder = new LabelsBuilder(Labels.fromRecord(alert.labels));
  return alertRelabeler.apply(builder) ? { ...alert, labels: builder.labels().toRecord() } : undefined;
}
