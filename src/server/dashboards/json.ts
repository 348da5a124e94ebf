/** Accessors for a dashboard's JSON, in which any field may be absent or of another type. */
import { BoundedRegExp } from './bounded_regexp.ts';

export type Fields = Readonly<Record<string, unknown>>;

export const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : {};
export const listOf = (value: unknown): Fields[] => (Array.isArray(value) ? value.map(fieldsOf) : []);
export const textOf = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' ? String(value) : '';

/** The non-empty texts in a list, or in a single value. */
export const textsOf = (value: unknown): string[] =>
  [value]
    .flat()
    .map(textOf)
    .filter((text) => text !== '');

/** Older dashboards store numbers as strings. */
export function numberOf(value: unknown): number | undefined {
  const number = textOf(value).trim() === '' ? Number.NaN : Number(value);
  return Number.isFinite(number) ? number : undefined;
}

/** The value at a path such as `legend.calcs`. */
export const at = (value: unknown, path: string): unknown =>
  path.split('.').reduce((inner, name) => fieldsOf(inner)[name], value);

/** A regular expression as Grafana reads it: `/body/flags`, or a bare one that must match the whole text. */
export function regexOf(text: string): RegExp {
  const [, body = `^${text}$`, flags = ''] = /^\/(.*)\/([a-z]*)$/s.exec(text) ?? [];
  return new BoundedRegExp(body, flags.replace('g', ''));
}
