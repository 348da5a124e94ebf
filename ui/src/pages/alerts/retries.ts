import type { AlertDeliveries, Delivery, Labels } from '../../api/types.ts';
import type { Tone } from '../../lib/colors.ts';

/** A notification whose last attempt failed. */
export interface Retry extends Delivery {
  id: string;
  alerts: Labels[];
}

/** One for each alert group and integration. */
export function retriesOf(alerts: AlertDeliveries[]): Retry[] {
  const retries = new Map<string, Retry>();
  for (const { labels, deliveries } of alerts) {
    for (const delivery of deliveries.filter(({ state }) => state === 'failing')) {
      const id = JSON.stringify([delivery.groupKey, delivery.receiver, delivery.integration, delivery.index]);
      const retry = retries.get(id) ?? { ...delivery, id, alerts: [] };
      retry.alerts.push(labels);
      retries.set(id, retry);
    }
  }
  return [...retries.values()];
}

const deliveryTones: Record<string, Tone> = {
  notified: 'good',
  failing: 'bad',
  waiting: 'info',
  sending: 'info',
};
export const deliveryTone = (state: string) => deliveryTones[state] ?? 'neutral';
