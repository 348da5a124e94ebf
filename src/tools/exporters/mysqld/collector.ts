/** The contract of a MySQL collector, and how the server's values become numbers. */
import type { Exposition } from '../exposition.ts';

/** Values as text, by lower-case column name. NULL is empty. */
export type Row = Readonly<Record<string, string>>;
export type Query = (sql: string) => Promise<Row[]>;
export type Collector = (query: Query, out: Exposition) => Promise<void>;

const words = new Map([
  ...['yes', 'on', 'primary'].map((word) => [word, 1] as const),
  ...['no', 'off', 'disabled', 'connecting', 'non-primary', 'disconnected'].map((word) => [word, 0] as const),
]);

/** Understands numbers, switches and times. */
export function parseValue(text: string): number | undefined {
  if (/^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(text)) return Number(text);
  if (/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/.test(text)) return Date.parse(`${text}Z`) / 1000;
  if (/^\w{3} +\d+ \d\d:\d\d:\d\d \d{4} GMT$/.test(text)) return Date.parse(text) / 1000;
  return words.get(text.toLowerCase());
}

export const metricName = (name: string): string => name.toLowerCase().replace(/\W/g, '_');

export async function showGlobal(query: Query, what: 'STATUS' | 'VARIABLES'): Promise<Map<string, string>> {
  const rows = await query(`SHOW GLOBAL ${what}`);
  return new Map(rows.map((row) => [metricName(row['variable_name'] ?? ''), row['value'] ?? '']));
}

export const labelsOf = (values: ReadonlyMap<string, string>, ...names: string[]): Row =>
  Object.fromEntries(names.map((name) => [name, values.get(name) ?? '']));
