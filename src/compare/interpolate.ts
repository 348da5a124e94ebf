/** Replaces variables in a query as Grafana's Prometheus data source does. Pure. */
import { formatDuration, parseDuration } from '../model/index.ts';
import type { Period } from './setting.ts';

export interface Value {
  readonly values: readonly string[];
  /** `regex` for a variable that allows several values; `raw` for a custom "All" value and the built-in variables. */
  readonly escaping: 'string' | 'regex' | 'raw';
}

export type Values = ReadonlyMap<string, Value>;

const reference = /\$(\w+)|\$\{(\w+)(?::([^}]+))?\}|\[\[(\w+)(?::(\w+))?\]\]/g;

export const referencesIn = (text: string): string[] =>
  Array.from(text.matchAll(reference), (match) => match[1] ?? match[2] ?? match[4] ?? '');

const inString = (text: string): string => text.replace(/[\\"]/g, '\\$&');
const inRegex = (text: string): string => text.replace(/[\\^$*+?.()|[\]{}]/g, '\\$&');
const anyOf = (texts: readonly string[]): string =>
  texts.length > 1 ? `(${texts.join('|')})` : (texts[0] ?? '');

function formatted({ values, escaping }: Value, format: string | undefined): string {
  if (escaping === 'raw' || format === 'raw' || format === 'csv' || format === 'text')
    return values.join(',');
  if (format === 'pipe') return values.join('|');
  if (format === 'regex') return anyOf(values.map(inRegex));
  if (format === 'doublequote') return values.map((value) => `"${inString(value)}"`).join(',');
  if (format === 'singlequote') return values.map((value) => `'${value.replaceAll("'", "\\'")}'`).join(',');
  return anyOf(values.map((value) => inString(escaping === 'regex' ? inRegex(value) : value)));
}

/** Unknown names stay, such as `$1` in `label_replace`. */
export function interpolate(text: string, values: Values): string {
  return text.replace(reference, (whole, plain, braced, format, bracketed, bracketedFormat) => {
    const value = values.get(plain ?? braced ?? bracketed);
    return value === undefined ? whole : formatted(value, format ?? bracketedFormat);
  });
}

/** `minInterval` is a panel's, such as `1m` or `>1m`; like Grafana, `$__rate_interval` takes it for the scrape interval. */
export function builtIns(period: Period & { readonly scrapeIntervalMs: number }, minInterval = ''): Values {
  const { startMs, endMs, stepMs, scrapeIntervalMs } = period;
  const [given] = /\d+(ms|[smhdwy])/.exec(minInterval) ?? [];
  const minMs = given === undefined ? scrapeIntervalMs : parseDuration(given);
  const intervalMs = Math.max(stepMs, minMs);
  const rateMs = Math.max(intervalMs + minMs, 4 * minMs);
  const rangeSeconds = Math.round((endMs - startMs) / 1000);
  const texts = {
    __interval: formatDuration(intervalMs),
    __interval_ms: intervalMs,
    __rate_interval: formatDuration(rateMs),
    __rate_interval_ms: rateMs,
    __range: `${rangeSeconds}s`,
    __range_s: rangeSeconds,
    __range_ms: endMs - startMs,
    __from: startMs,
    __to: endMs,
  };
  return new Map(
    Object.entries(texts).map(([name, text]) => [name, { values: [String(text)], escaping: 'raw' }]),
  );
}
