/** What is sent in the place of a template that fails. */
import type { NotificationPayload } from '../payload.ts';
import { truncateCharacters } from './encoding.ts';

const listedMax = 10;
const lineLengthMax = 200;

const lineOf = (labels: Readonly<Record<string, string>>): string =>
  truncateCharacters(
    Object.entries(labels)
      .map(([name, value]) => `${name}=${value}`)
      .join(' ')
      .replace(/[\r\n]+/g, ' '),
    lineLengthMax,
  );

export function plainTitle({ alerts, status, commonLabels }: NotificationPayload): string {
  const firing = alerts.filter((alert) => alert.status === 'firing').length;
  return `[${status.toUpperCase()}] ${lineOf(commonLabels)} (${firing} firing, ${alerts.length - firing} resolved)`;
}

export function plainMessage(payload: NotificationPayload, format: 'text' | 'html', reason: string): string {
  const { alerts, externalURL } = payload;
  const { firing = [], resolved = [] } = Object.groupBy(alerts, (alert) => alert.status);
  const text = [
    plainTitle(payload),
    ...[...firing, ...resolved]
      .slice(0, listedMax)
      .map((alert) => `${alert.status}: ${lineOf(alert.labels)}`),
    ...(alerts.length > listedMax ? [`and ${alerts.length - listedMax} more`] : []),
    externalURL,
    `This is a plain message, because the template failed: ${truncateCharacters(reason, lineLengthMax)}`,
  ].join('\n');
  return format === 'text'
    ? text
    : `<pre>${text.replace(/[&<>]/g, (char) => `&#${char.charCodeAt(0)};`)}</pre>`;
}
