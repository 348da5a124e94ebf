/** Query results as columns of numbers, one entry per step. */
import { parseFloatText } from '../../lib/model/index.ts';
import type { LabelSet } from './server.ts';
import { isIgnored, labelsOf, type Period, type Setting } from './setting.ts';

interface Histogram {
  readonly count: string;
  readonly sum: string;
  readonly buckets?: readonly (readonly [number, string, string, string])[];
}

export interface ResultSeries {
  readonly metric: LabelSet;
  readonly value?: readonly [number, string];
  readonly values?: readonly (readonly [number, string])[];
  readonly histogram?: readonly [number, Histogram];
  readonly histograms?: readonly (readonly [number, Histogram])[];
}

export interface Result {
  readonly result: readonly ResultSeries[];
}

/** Undefined where the series has no value. */
export type Column = (number | undefined)[];
export type Columns = ReadonlyMap<string, Column>;

/** By series. A native histogram gives a column for its count, its sum and, if exact, each bucket. */
export function columnsOf(
  { result }: Result,
  setting: Period & Pick<Setting, 'isExact' | 'ignored'>,
): Map<string, Column> {
  const { startMs, endMs, stepMs, isExact } = setting;
  const steps = Math.floor((endMs - startMs) / stepMs) + 1;
  const columns = new Map<string, Column>();
  const put = (name: string, time: number, value: string): void => {
    const column = columns.get(name) ?? new Array(steps).fill(undefined);
    column[Math.round((time * 1000 - startMs) / stepMs)] = parseFloatText(value);
    columns.set(name, column);
  };
  for (const { metric, value, values = value ? [value] : [], histogram, histograms } of result) {
    const labels = labelsOf(metric);
    if (isIgnored(setting, labels)) continue;
    const name = labels.toString();
    for (const [time, text] of values) put(name, time, text);
    for (const [time, { count, sum, buckets = [] }] of histograms ?? (histogram ? [histogram] : [])) {
      put(`${name} count`, time, count);
      put(`${name} sum`, time, sum);
      if (!isExact) continue;
      // The last digits of a bound depend on how it is computed.
      for (const [, , upper, inBucket] of buckets)
        put(`${name} bucket ${Number(upper).toPrecision(9)}`, time, inBucket);
    }
  }
  return columns;
}

/** The largest value of each step, the second largest, and so on: what is left of `topk` when ties fall differently. */
export function ranked(columns: Columns): Columns {
  const all = [...columns.values()];
  const byStep = (all[0] ?? []).map((_, step) =>
    all.flatMap((column) => column[step] ?? []).sort((x, y) => y - x),
  );
  return new Map(all.map((_, rank) => [String(rank), byStep.map((values) => values[rank])]));
}
