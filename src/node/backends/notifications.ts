/** The notices for the UI's banner: listed by the API, and streamed to a limited number of listeners. */

import { Counter, FairPool, Gauge, type Registry } from '../../lib/base/index.ts';
import type { LiveNotifications, Notification } from '../../server/api/index.ts';

export const notificationTexts = {
  reloadFailed: 'Configuration reload has failed.',
  shadow: 'Shadow mode: this node sends nothing out. The Notifications page shows what would have been sent.',
  starting: 'Torchring is starting and replaying the write-ahead log (WAL).',
  stopping: 'Torchring is shutting down and gracefully stopping all operations.',
} as const;

export class Notifications implements LiveNotifications {
  readonly #active = new Map<string, Notification>();
  readonly #listeners = new FairPool<(notification: Notification) => void>();
  readonly #listenersMax: number;
  readonly #nowMs: () => number;
  readonly #listenersCount: Gauge;
  readonly #sent: Counter;

  constructor(listenersMax: number, nowMs: () => number, registry: Registry) {
    this.#listenersMax = listenersMax;
    this.#nowMs = nowMs;
    const registers = [registry];
    this.#listenersCount = new Gauge({
      name: 'prometheus_api_notification_active_subscribers',
      help: 'The current number of active notification subscribers.',
      registers,
    });
    this.#sent = new Counter({
      name: 'prometheus_api_notification_updates_sent_total',
      help: 'Total number of notification updates sent.',
      registers,
    });
  }

  /** An active notification is sent again, with the new time. */
  add(text: string): void {
    const notification = { text, date: new Date(this.#nowMs()).toISOString(), active: true };
    this.#active.set(text, notification);
    this.#tell(notification);
  }

  remove(text: string): void {
    const known = this.#active.get(text);
    if (known === undefined) return;
    this.#active.delete(text);
    this.#tell({ ...known, active: false });
  }

  list(): readonly Notification[] {
    return [...this.#active.values()];
  }

  /** Sends the active notifications, then every change, until the returned function is called. */
  subscribe(listener: (notification: Notification) => void, consumer = ''): (() => void) | undefined {
    if (!this.#listeners.take({ limit: this.#listenersMax }, listener, consumer)) return undefined;
    this.#listenersCount.set(this.#listeners.used);
    for (const notification of this.#active.values()) listener(notification);
    return () => {
      this.#listeners.delete(listener);
      this.#listenersCount.set(this.#listeners.used);
    };
  }

  #tell(notification: Notification): void {
    for (const listener of this.#listeners.keys()) {
      this.#sent.inc();
      listener(notification);
    }
  }
}
