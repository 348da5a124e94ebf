/** The timeline of one firing, and its Markdown. */
import type { Labels, Notification, Silence } from '../../api/types.ts';
import type { Tone } from '../../lib/colors.ts';
import { compileFilter, formatMatchers, seriesName } from '../../lib/matchers.ts';
import { formatDuration, formatTime } from '../../lib/time.ts';
import type { Firing } from './firing.ts';

export interface TimelineEvent {
  timeMs: number;
  tone: Tone;
  text: string;
  note?: string;
}

/** As in Alertmanager: FNV-1a over the sorted labels. */
export function fingerprintOf(labels: Labels): string {
  const bytes = Object.keys(labels)
    .sort()
    .flatMap((name) => [name, labels[name]])
    .flatMap((text) => [...new TextEncoder().encode(text), 0xff]);
  const hash = bytes.reduce(
    (sum, byte) => BigInt.asUintN(64, (sum ^ BigInt(byte)) * 0x100000001b3n),
    0xcbf29ce484222325n,
  );
  return hash.toString(16).padStart(16, '0');
}

const endMsOf = ({ endedAt = Infinity }: Firing) => 1000 * (endedAt + 1);

/** A record lists only its first alerts, so the state of a later one may be unknown. */
export const statusIn = ({ alerts, firing, resolved }: Notification, fingerprint: string) =>
  alerts.find((one) => one.fingerprint === fingerprint)?.status ??
  (firing === 0 ? 'resolved' : resolved === 0 ? 'firing' : undefined);

/** A notification can still be on its way when the alert ends. */
const inFlightMs = 2_000;

/** `records` are oldest first. After the end, each destination's records count until one reports a later firing. */
export function notificationsOf(
  firing: Firing,
  records: Notification[],
  fingerprint: string,
): Notification[] {
  const finished = new Set<string>();
  return records.filter((record) => {
    const [timeMs, status] = [Date.parse(record.time), statusIn(record, fingerprint)];
    if (timeMs < 1000 * (firing.firedAt ?? Infinity)) return false;
    if (status !== 'resolved' && timeMs < endMsOf(firing) + inFlightMs) return true;
    const destination = JSON.stringify([record.groupKey, record.receiver, record.integration, record.index]);
    if (finished.has(destination) || timeMs < endMsOf(firing) - 1000) return false;
    if (record.outcome !== 'failed' || status === 'firing') finished.add(destination);
    return status !== 'firing' || record.outcome === 'failed';
  });
}

/** Oldest first. */
export function silencesOf(firing: Firing, labels: Labels, silences: Silence[], nowMs: number): Silence[] {
  const [fromMs, toMs] = [1000 * firing.activeAt, Math.min(endMsOf(firing), nowMs + 60_000)];
  return silences
    .filter(
      ({ startsAt, endsAt, status }) =>
        status.state !== 'pending' &&
        startsAt !== endsAt &&
        Date.parse(startsAt) < toMs &&
        Date.parse(endsAt) > fromMs,
    )
    .filter(({ matchers, acknowledges, startsAt }) =>
      acknowledges
        ? acknowledges.fingerprint === fingerprintOf(labels) && Date.parse(startsAt) >= fromMs
        : compileFilter(formatMatchers(matchers))(labels),
    )
    .sort((a, b) => Date.parse(a.startsAt) - Date.parse(b.startsAt));
}

const follows = (next: Silence, before: Silence) =>
  Boolean(next.acknowledges && before.acknowledges) && Date.parse(next.startsAt) <= Date.parse(before.endsAt);

function silenceEvents(silences: Silence[], endedAt = Infinity): TimelineEvent[] {
  return silences.flatMap((silence, at): TimelineEvent[] => {
    const { createdBy, acknowledges, startsAt, endsAt, comment, status } = silence;
    const owner = silences.slice(0, at).findLast((one) => follows(silence, one))?.createdBy;
    const change = owner === createdBy ? 'added a note' : `took over from ${owner}`;
    const action = owner !== undefined ? change : acknowledges ? 'acknowledged' : 'silenced it';
    const start = {
      timeMs: Date.parse(startsAt),
      tone: 'info',
      text: `${createdBy} ${action}`,
      note: comment,
    } as const;
    const isReplaced = silences.slice(at + 1).some((one) => follows(one, silence));
    if (status.state !== 'expired' || isReplaced || Date.parse(endsAt) >= 1000 * endedAt) return [start];
    const text = `The ${acknowledges ? 'acknowledgement' : 'silence'} by ${createdBy} ended`;
    return [start, { timeMs: Date.parse(endsAt), tone: 'neutral', text }];
  });
}

const outcomes = { delivered: 'Notified', failed: 'Failed to notify', not_sent: 'Would have notified' };

export function eventsOf(
  { activeAt, firedAt, endedAt }: Firing,
  notifications: Notification[],
  silences: Silence[],
  fingerprint: string,
): TimelineEvent[] {
  const events = silenceEvents(silences, endedAt);
  const add = (second: number, tone: Tone, text: string) =>
    events.push({ timeMs: 1000 * second, tone, text });
  if (firedAt !== activeAt) add(activeAt, 'warn', 'Pending');
  if (firedAt !== undefined) add(firedAt, 'bad', 'Firing');
  if (endedAt !== undefined)
    add(
      endedAt,
      'good',
      firedAt === undefined
        ? 'Ended without firing'
        : `Resolved after ${formatDuration(1000 * (endedAt - firedAt), 2)}`,
    );
  for (const record of notifications) {
    const { time, outcome, receiver, integration, error } = record;
    const subject = statusIn(record, fingerprint) === 'resolved' ? ' of the resolution' : '';
    const text = `${outcomes[outcome]} ${receiver} (${integration})${subject}`;
    events.push({
      timeMs: Date.parse(time),
      tone: outcome === 'failed' ? 'bad' : 'neutral',
      text,
      note: error,
    });
  }
  return events.sort((a, b) => a.timeMs - b.timeMs);
}

const plain = (text: string) => text.replace(/[\\`*_[\]<>|&~$]/g, '\\$&').replace(/\s+/g, ' ');

export function toMarkdown(
  {
    labels,
    summary,
    events,
    caveats,
  }: { labels: Labels; summary: string; events: TimelineEvent[]; caveats: string[] },
  url: string,
  zone: string,
): string {
  const rows = events.map(
    ({ timeMs, text, note }) =>
      `| ${formatTime(timeMs, zone)} | ${plain(note ? `${text}: ${note}` : text)} |`,
  );
  const table = [`| Time (${zone}) | Event |`, '| --- | --- |', ...rows].join('\n');
  const title = plain([labels['alertname'], summary].filter(Boolean).join(': '));
  return `${[`## ${title}`, `[Alert page](${url}) · ${plain(seriesName(labels))}`, table, ...caveats.map(plain)].join('\n\n')}\n`;
}
