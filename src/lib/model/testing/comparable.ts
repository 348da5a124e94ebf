import { HistogramColumn } from '../histogram/column.ts';

/** For `deepEqual`: replaces each column of histograms with its samples, since equal columns differ in their memory. */
export function comparable(value: unknown): unknown {
  if (value instanceof HistogramColumn) return value.toArray();
  if (Array.isArray(value)) return value.map(comparable);
  if (typeof value !== 'object' || value?.constructor !== Object) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, comparable(field)]));
}
