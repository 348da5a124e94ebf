/** The response of /api/v1/rules/preview, and what the editor makes of it. Times are in seconds. */

import type { Labels } from '../../api/types.ts';
import { formatCount } from '../../lib/format.ts';
import { parseDuration } from '../../lib/time.ts';

interface Period {
  activeAt: number;
  firedAt: number | null;
  endedAt: number | null;
  annotations: Labels;
}

export interface Preview {
  start: number;
  end: number;
  rules: {
    failedEvaluations: number;
    error?: string;
    firingCount: number;
    pendingCount: number;
    firingSeconds: number;
    periodsOmitted: number;
    alerts: { labels: Labels; periods: Period[] }[];
  }[];
  /** Null without the built-in Alertmanager. */
  receivers: { name: string; firing: number; repeats: number }[] | null;
  notifications: { time: number; status: string }[];
  notificationsOmitted: number;
}

export const previewRanges: Record<string, string> = {
  '1h': 'hour',
  '6h': '6 hours',
  '1d': 'day',
  '7d': '7 days',
  '30d': '30 days',
};

/** The server's limit for one rule. */
const evaluationsMax = 1_000_000;

/** The ranges that a group with this evaluation interval can be previewed over. */
export const rangesFor = (interval = '') =>
  Object.keys(previewRanges).filter(
    (range) => (parseDuration(range) ?? 0) <= evaluationsMax * (parseDuration(interval) ?? Infinity),
  );

export const times = (count: number) => (count === 1 ? 'once' : `${formatCount(count)} times`);

export const periodsOf = ({ rules }: Preview) =>
  rules
    .flatMap(({ alerts }) => alerts)
    .flatMap(({ labels, periods }) => periods.map((period) => ({ ...period, labels })));

/** When any alert was in this state, as shares of the range. Spans too close to tell apart are merged. */
export function spansOf(
  preview: Preview,
  state: 'pending' | 'firing' | 'paged',
): [from: number, to: number][] {
  const { start, end, notifications } = preview;
  const all =
    state === 'paged'
      ? notifications.filter(({ status }) => status === 'firing').map(({ time }) => [time, time])
      : periodsOf(preview).flatMap(({ activeAt, firedAt, endedAt }) => {
          if (state === 'pending') return firedAt === activeAt ? [] : [[activeAt, firedAt ?? endedAt ?? end]];
          return firedAt === null ? [] : [[firedAt, endedAt ?? end]];
        });
  const share = (time: number) => Math.min(1, Math.max(0, (time - start) / (end - start)));
  const spans: [number, number][] = [];
  for (const [from = 0, to = 0] of all.map((span) => span.map(share)).sort(([a = 0], [b = 0]) => a - b)) {
    const last = spans.at(-1);
    if (last && from <= last[1] + 0.001) last[1] = Math.max(last[1], to);
    else spans.push([from, to]);
  }
  return spans;
}
