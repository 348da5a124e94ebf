/** Fits a notification into one Telegram message. Markup that is cut is refused, so whole alerts are left out instead. */
import type { Notification } from './notification.ts';

interface Message {
  readonly text: string;
  readonly parseMode: string;
}

/** In UTF-16 code units. Telegram does not count markup, so this errs on the short side for Markdown. */
const lengthMax = 4096;
/** Telegram also limits the text with its markup, to 32 KiB. A code unit takes up to three bytes. */
const markupLengthMax = 10_000;
/** No message has room for more. */
const alertsMax = 2048;

const entities: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"' };

const withoutMarkup = (html: string): string =>
  html
    .replace(/<[^<>]*>/g, '')
    .replace(/&(#\d{1,5}|\w+);/g, (whole, name: string) =>
      name.startsWith('#') ? String.fromCodePoint(Number(name.slice(1))) : (entities[name] ?? whole),
    );

/** Has no character that any parse mode reserves. */
const rest = (count: number): string =>
  count === 0 ? '' : `\n\n… and ${count} more ${count === 1 ? 'alert' : 'alerts'}`;

export async function telegramMessage(
  template: string,
  parseMode: string,
  notification: Notification,
): Promise<Message> {
  const format = parseMode === 'HTML' ? 'html' : 'text';
  const whole = await (format === 'html' ? notification.html(template) : notification.text(template));
  // Telegram refuses plain text as Markdown.
  if (notification.hasSubstitute && format === 'text' && whole.length <= lengthMax)
    return { text: whole, parseMode: '' };
  const fits = (text: string): boolean =>
    text.length <= lengthMax ||
    (format === 'html' && text.length <= markupLengthMax && withoutMarkup(text).length <= lengthMax);
  if (fits(whole)) return { text: whole, parseMode };
  notification.warnTruncated(lengthMax);
  const total = notification.payload.alerts.length;
  let fitting: string | undefined;
  for (let [min, max] = [1, Math.min(total - 1, alertsMax)]; min <= max;) {
    const count = (min + max) >> 1;
    const text = (await notification.expandFirst(count, template, format)).trimEnd() + rest(total - count);
    if (fits(text)) [fitting, min] = [text, count + 1];
    else max = count - 1;
  }
  if (fitting !== undefined) return { text: fitting, parseMode };
  // Even one alert is too long, and only plain text can be cut anywhere.
  const first = await notification.expandFirst(1, template, format);
  const plain = format === 'html' ? withoutMarkup(first) : first;
  const end = rest(total - 1);
  if (plain.length + end.length <= lengthMax) return { text: plain + end, parseMode: '' };
  const kept = plain.slice(0, lengthMax - end.length - 1).replace(/[\ud800-\udbff]$/, '');
  return { text: `${kept}…${end}`, parseMode: '' };
}
