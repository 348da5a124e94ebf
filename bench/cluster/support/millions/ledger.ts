/** Compares the scrapes that the pods served with their schedule, and with what a system stored. */
import { progress } from '../../../figure.ts';
import type { Fleet } from './fleet.ts';
import { requestSeriesPerPod } from './pod_series.ts';
import { request } from './queries.ts';

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

const contains = ({ fromMs, toMs }: Period, timeMs: number): boolean => timeMs >= fromMs && timeMs < toMs;

/** A scrape is missed once it is half an interval late. It counts in the period in which that happens. */
export function missedScrapes({ pods, allPods, intervalMs }: Fleet, period: Period): number {
  const current = new Set(pods);
  let missed = 0;
  for (const pod of allPods) {
    for (const [i, timeMs] of pod.scrapesMs.entries()) {
      const nextMs = pod.scrapesMs[i + 1] ?? (current.has(pod) ? period.toMs : timeMs);
      for (let lateMs = timeMs + 1.5 * intervalMs; lateMs < nextMs; lateMs += intervalMs)
        if (contains(period, lateMs)) missed++;
    }
  }
  return missed;
}

/**
 * Counts the scrapes of the period that are not stored, by the tenth of each pod's series that comes last in its body.
 * Scrapes in `unacknowledged` may be absent, because they were in flight when a process was killed.
 * When a pod moves, both owners can make the same scrape, which counts once.
 */
export async function lostScrapes(
  fleet: Fleet,
  url: string,
  period: Period,
  unacknowledged?: Period,
): Promise<number> {
  const { fromMs, toMs } = period;
  const query = `sum by (instance) (count_over_time(http_requests_total[${toMs - fromMs}ms]))`;
  const result = await request(url, 'query', { query, time: `${toMs / 1000}` });
  const stored = new Map(result.map(({ metric, value }) => [metric['instance'], Number(value?.[1])]));
  const isOwed = (timeMs: number): boolean =>
    contains(period, timeMs) && (unacknowledged === undefined || !contains(unacknowledged, timeMs));
  let lost = 0;
  for (const { labels, scrapesMs } of fleet.allPods) {
    const whole = Math.floor((stored.get(labels.instance) ?? 0) / requestSeriesPerPod);
    const owed = scrapesMs
      .filter(isOwed)
      .filter((timeMs, i, all) => timeMs - (all[i - 1] ?? 0) > fleet.intervalMs / 4);
    if (owed.length <= whole) continue;
    lost += owed.length - whole;
    const ages = owed.map((timeMs) => (toMs - timeMs) / 1000).join(', ');
    progress(`${labels.instance} has ${whole} of the scrapes that it served ${ages} s before the end`);
  }
  return lost;
}
