/** The alerts that a node with `--shadow` would have posted to `alerting.alertmanagers`. */

import type { PostedAlert } from '../../alerts/rules/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';

const alertsMax = 200;

export interface UnsentAlert {
  readonly alertmanager: string;
  /** After `alert_relabel_configs`. */
  readonly labels: PostedAlert['labels'];
  readonly status: 'firing' | 'resolved';
  /** RFC 3339: when it would last have been posted. */
  readonly time: string;
}

export class UnsentAlerts {
  readonly #clock: Clock;
  /** By Alertmanager and labels, oldest first. */
  readonly #alerts = new Map<string, UnsentAlert>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(url: string, alerts: readonly PostedAlert[]): void {
    const nowMs = this.#clock.nowMs();
    const common = { alertmanager: shownUrl(url), time: new Date(nowMs).toISOString() };
    for (const { labels, endsAt } of alerts.slice(-alertsMax)) {
      const key = JSON.stringify([url, labels]);
      this.#alerts.delete(key);
      this.#alerts.set(key, {
        ...common,
        labels,
        status: Date.parse(endsAt) <= nowMs ? 'resolved' : 'firing',
      });
    }
    for (const key of this.#alerts.keys()) if (this.#alerts.size > alertsMax) this.#alerts.delete(key);
  }

  /** Newest first. */
  list(): UnsentAlert[] {
    return [...this.#alerts.values()].reverse();
  }
}
