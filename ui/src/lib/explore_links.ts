/** Links from alerts, targets and graphs to "What changed?". */
import type { Labels } from '../api/types.ts';
import { equals, formatMatcher, parseFilter } from './matchers.ts';
import { formatDuration, parseDuration } from './time.ts';

const targetLabels = ['job', 'instance'];
/** Alerts from Kubernetes rules often have only these. */
const fallbackLabels = ['namespace', 'pod', 'service'];

/** The job and instance in the labels, or else in the matchers of the expression. Empty if there is none. */
export function targetFilter(labels: Labels, expr = ''): string {
  const written = [...expr.matchAll(/\w+\s*=~?\s*"(?:[^"\\]|\\.)*"/g)].flatMap(
    ([text]) => parseFilter(text).matchers,
  );
  const filterOf = (names: string[]) =>
    names
      .flatMap((name) =>
        labels[name] ? equals(name, labels[name]) : (written.find((one) => one.name === name) ?? []),
      )
      .map(formatMatcher)
      .join(' ');
  return filterOf(targetLabels) || filterOf(fallbackLabels);
}

/** Without `endMs`, the range ends now. */
export function changesLink(filter: string, rangeMs: number, endMs?: number): string {
  const params = new URLSearchParams({ view: 'changes', filter, range: formatDuration(rangeMs) });
  if (endMs !== undefined) params.set('end', new Date(endMs).toISOString());
  return `/explore?${params}`;
}

const minuteMs = 60_000;

/** The time around the start of an alert. Its cause may precede it by the range of its expression. */
export function alertPeriod(
  activeAtMs: number,
  expr: string,
  nowMs: number,
): [rangeMs: number, endMs: number] {
  const ranges = [...expr.matchAll(/\[(\w+)[\]:]/g)].map(([, text = '']) => parseDuration(text) ?? 0);
  const leadMs = Math.min(15 * minuteMs, Math.max(minuteMs, ...ranges));
  const endMs = 1000 * Math.floor(Math.min(nowMs, activeAtMs + 10 * minuteMs) / 1000);
  return [Math.max(minuteMs, 1000 * Math.ceil((endMs - activeAtMs + leadMs) / 1000)), endMs];
}
