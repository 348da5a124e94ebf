/** Grafana's `from` and `to` parameters, and the time overrides of panels. */
import { dateMath } from '@grafana/data';
import {
  interpolate,
  type Panel,
  type Period,
  type Values,
} from '../../../../../src/server/dashboards/index.ts';
import { formatTime, parseTime } from '../../../lib/time.ts';

/** Reads `now-6h`, `now/d`, Unix milliseconds or a date. `isEnd` rounds `now/d` to the end of the day. */
export function parseBound(text: string, isEnd: boolean, zone: string, nowMs: number): number | undefined {
  if (/^\d{11,14}$/.test(text)) return Number(text);
  if (!text.startsWith('now')) return parseTime(text, zone);
  const time = dateMath.toDateTime(text, { roundUp: isEnd, timezone: zone, now: nowMs })?.valueOf();
  return Number.isFinite(time) ? time : undefined;
}

const unitNames: Record<string, string> = {
  s: 'second',
  m: 'minute',
  h: 'hour',
  d: 'day',
  w: 'week',
  M: 'month',
  y: 'year',
};

export function boundText(text: string, zone: string): string {
  const timeMs = /^\d{11,14}$|Z$/.test(text) ? parseBound(text, false, zone, 0) : undefined;
  return timeMs === undefined ? text : formatTime(timeMs, zone);
}

export function rangeText(from: string, to: string, zone: string): string {
  const [, count, unit = ''] = (to === 'now' && /^now-(\d+)([smhdwMy])$/.exec(from)) || [];
  if (count !== undefined)
    return count === '1' ? `Last ${unitNames[unit]}` : `Last ${count} ${unitNames[unit]}s`;
  const [start, end] = [boundText(from, zone), boundText(to, zone)];
  return `${start} to ${/^\d/.test(end) && end.slice(0, 11) === start.slice(0, 11) ? end.slice(11) : end}`;
}

/** As in Grafana, a panel's own range applies only while the dashboard's range is relative. */
export function panelPeriod(
  panel: Panel,
  values: Values,
  view: { period: Period; isRelative: boolean; zone: string },
): { period: Period; note: string } {
  const { zone, isRelative } = view;
  let { startMs, endMs } = view.period;
  const notes: string[] = [];
  const own = interpolate(panel.timeFrom, values);
  const from = own.startsWith('now') ? own : `now-${own}`;
  const ownStartMs = own && isRelative ? parseBound(from, false, zone, endMs) : undefined;
  if (ownStartMs !== undefined && ownStartMs < endMs) {
    startMs = ownStartMs;
    notes.push(rangeText(from, 'now', zone));
  }
  const shift = interpolate(panel.timeShift, values);
  const shiftedEndMs = shift ? parseBound(`now-${shift}`, true, zone, endMs) : undefined;
  if (shiftedEndMs !== undefined) {
    startMs = parseBound(`now-${shift}`, false, zone, startMs) ?? startMs;
    endMs = shiftedEndMs;
    notes.push(`${shift} earlier`);
  }
  return { period: { ...view.period, startMs, endMs }, note: notes.join(', ') };
}
