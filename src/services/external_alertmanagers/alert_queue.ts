/** The alerts that wait for one Alertmanager, oldest first. */
import type { PostedAlert } from '../../alerts/rules/index.ts';

export const queueCapacity = 100_000;

export class AlertQueue {
  readonly #byIncident = new Map<string, PostedAlert>();

  get size(): number {
    return this.#byIncident.size;
  }

  /**
   * A newer report takes the place of a waiting one, whose end time could pass before it is sent. Returns how many of
   * the oldest alerts were dropped to make room.
   */
  add(alerts: readonly PostedAlert[]): number {
    for (const alert of alerts) this.#byIncident.set(JSON.stringify([alert.labels, alert.startsAt]), alert);
    return this.take(this.size - queueCapacity).length;
  }

  take(countMax: number): PostedAlert[] {
    const taken: PostedAlert[] = [];
    for (const [key, alert] of this.#byIncident) {
      if (taken.length >= countMax) break;
      this.#byIncident.delete(key);
      taken.push(alert);
    }
    return taken;
  }
}
