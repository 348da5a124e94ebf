/**
 * Sends alerts to external Alertmanagers. Each gets every alert, independently of the others. Failed requests are not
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
} from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import { Labels, LabelsBuilder } from '../../lib/model/index.ts';
import type { AlertmanagerEndpoints, AlertReceiver } from './alertmanager_endpoints.ts';
import type { UnsentAlerts } from './unsent_alerts.ts';

/** Maximum number of alerts in flight over all Alertmanagers; further ones are dropped. */
const underWayMax = 10_000;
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
  #underWay = 0;

  constructor(endpoints: Pick<AlertmanagerEndpoints, 'receivers'>, options: AlertSenderOptions) {
    this.#endpoints = endpoints;
    this.#options = options;
    this.#failures = new DeliveryFailures(options.clock, failureListedMs);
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
    const length = (): number => this.#underWay;
    new Gauge({
      name: 'prometheus_notifications_queue_length',
      help: 'The number of alert notifications in the queue.',
      registers,
      collect() {
        this.set(length());
      },
    });
    new Gauge({
      name: 'prometheus_notifications_queue_capacity',
      help: 'The capacity of the alert notifications queue.',
      registers,
    }).set(underWayMax);
  }

  /** Resolves when every Alertmanager has answered or failed; never rejects. */
  async send(alerts: readonly PostedAlert[]): Promise<void> {
    await Promise.all(this.#endpoints.receivers().map((receiver) => this.#sendTo(receiver, alerts)));
  }

  problems(): Problem[] {
    return this.#failures
      .list()
      .filter(({ destination }) => this.#endpoints.receivers().some(({ url }) => url === destination))
      .map(({ destination, reason }) => ({
        code: 'external_alertmanager_failing',
        severity: 'warning',
        message: `Failed to send alerts to ${shownUrl(destination)}: ${reason}`,
      }));
  }

  async #sendTo(receiver: AlertReceiver, all: readonly PostedAlert[]): Promise<void> {
    const alerts = all.flatMap((alert) => relabeled(alert, receiver) ?? []);
    if (alerts.length === 0) return;
    if (this.#options.unsent !== undefined) return this.#options.unsent.add(receiver.url, alerts);
    if (this.#underWay + alerts.length > underWayMax) {
      this.#dropped.inc(alerts.length);
      return;
    }
    const { clock, log } = this.#options;
    const { url, timeoutMs, client } = receiver;
    const abort = new AbortController();
    const timer = clock.after(timeoutMs, () => abort.abort(new Error('context deadline exceeded')));
    const startedMs = clock.monotonicMs();
    this.#underWay += alerts.length;
    this.#sent.inc({ alertmanager: url }, alerts.length);
    this.#errors.inc({ alertmanager: url }, 0);
    try {
      const headers = { 'content-type': 'application/json' };
      const { status } = await client.post(url, JSON.stringify(alerts), headers, abort.signal);
      if (status < 200 || status > 299) throw new Error(`bad response status ${status}`);
      this.#failures.succeeded(url);
    } catch (error) {
      this.#failures.failed(url, errorText(error));
      this.#errors.inc({ alertmanager: url }, alerts.length);
      this.#dropped.inc(alerts.length);
      log.error({ alertmanager: url, count: alerts.length, err: errorText(error) }, 'Error sending alerts');
    } finally {
      timer.cancel();
      this.#underWay -= alerts.length;
      this.#latency.observe({ alertmanager: url }, (clock.monotonicMs() - startedMs) / 1000);
    }
  }
}

/** Applies the section's `alert_relabel_configs`; undefined if they drop the alert. */
function relabeled(
  { mayBeOlder: _, ...alert }: PostedAlert,
  { alertRelabeler }: AlertReceiver,
): PostedAlert | undefined {
  const builder = new LabelsBuilder(Labels.fromRecord(alert.labels));
  return alertRelabeler.apply(builder) ? { ...alert, labels: builder.labels().toRecord() } : undefined;
}
