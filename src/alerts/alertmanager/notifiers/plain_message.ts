/** What is sent in the place of a template that exceeds a limit. */
import type { NotificationPayload } from '../payload.ts';
import { truncateCharacters } from './encoding.ts';

const listedMax = 10;
const lineLengthMax = 200;

const lineOf = (labels: Readonly<Record<string, string>>): string =>
  truncateCharacters(
    Object.entries(labels)
      .map(([name, value]) => `${name}=${value}`)
      .join(' '),
    lineLengthMax,
  );

export function plainMessage(payload: NotificationPayload, format: 'text' | 'html', reason: string): string {
  const { alerts, status, commonLabels, externalURL } = payload;
  const { firing = [], resolved = [] } = Object.groupBy(alerts, (alert) => alert.status);
  const text = [
    `[${status.toUpperCase()}] ${lineOf(commonLabels)} (${firing.length} firing, ${resolved.length} resolved)`,
    ...[...firing, ...resolved]
      .slice(0, listedMax)
      .map((alert) => `${alert.status}: ${lineOf(alert.labels)}`),
    ...(alerts.length > listedMax ? [`and ${alerts.length - listedMax} more`] : []),
    externalURL,
    `This is a plain message, because the template exceeded a limit: ${reason}`,
  ].join('\n');
  return format === 'text'
    ? text
    : `<pre>${text.replace(/[&<>]/g, (char) => `&#${char.charCodeAt(0)};`)}</pre>`;
}
