/** The cells of a heatmap: one row for each series, or counts of samples by value. */
import { at, type Fields, numberOf } from '../../../../../src/server/dashboards/index.ts';
import { nameOf } from './field_config.ts';
import { sampleValue } from './frames.ts';
import type { Aligned } from './lines.ts';

export interface Heat {
  times: number[];
  widthMs: number;
  /** From the bottom. `bound` is the upper bound of a bucket, or NaN for a row that only has a name. */
  rows: { name: string; bound: number; counts: number[] }[];
}

const columnsMax = 60;
const rowsDefault = 12;

function seriesRows({ times, lines }: Aligned, stepMs: number): Heat {
  const rows = [...Map.groupBy(lines, ({ field }) => nameOf(field))].map(([name, same]) => ({
    name,
    bound: name === '' ? Number.NaN : sampleValue(name),
    counts: times.map((_, column) => same.reduce((sum, { values }) => sum + (values[column] ?? 0), 0)),
  }));
  if (!rows.some(({ bound }) => Number.isNaN(bound))) rows.sort((a, b) => a.bound - b.bound);
  return { times, widthMs: stepMs, rows };
}

function countedRows({ times, lines }: Aligned, stepMs: number, options: Fields): Heat {
  const isLog = at(options, 'calculation.yBuckets.scale.type') === 'log';
  const samples = lines.flatMap(({ values }) =>
    values.flatMap((value, index) =>
      typeof value === 'number' && (!isLog || value > 0)
        ? [{ height: isLog ? Math.log2(value) : value, time: times[index] ?? 0 }]
        : [],
    ),
  );
  const low = samples.reduce((min, { height }) => Math.min(min, height), Infinity);
  const high = samples.reduce((max, { height }) => Math.max(max, height), -Infinity);
  const isCounted = at(options, 'calculation.yBuckets.mode') === 'count';
  const wanted = (isCounted && numberOf(at(options, 'calculation.yBuckets.value'))) || rowsDefault;
  const exact = (high - low || Math.abs(high) || 1) / Math.min(100, Math.max(1, wanted));
  const power = 10 ** Math.floor(Math.log10(exact));
  const size = isLog ? 1 : power * ([1, 2, 5].find((factor) => factor * power >= exact) ?? 10);
  const [start = 0, end = 0] = [times[0], times.at(-1)];
  const widthMs = stepMs * Math.max(1, Math.ceil((end - start) / stepMs / columnsMax));
  const columnOf = (time: number) => Math.ceil(time / widthMs) - Math.ceil(start / widthMs);
  const rowOf = (height: number) => Math.ceil(height / size) - Math.ceil(low / size);
  const columns = Array.from(
    { length: columnOf(end) + 1 },
    (_, i) => (Math.ceil(start / widthMs) + i) * widthMs,
  );
  const rows = Array.from({ length: samples.length > 0 ? rowOf(high) + 1 : 0 }, (_, row) => {
    const top = (Math.ceil(low / size) + row) * size;
    return { name: '', bound: isLog ? 2 ** top : top, counts: columns.map(() => 0) };
  });
  for (const { height, time } of samples) {
    const counts = rows[rowOf(height)]?.counts ?? [];
    counts[columnOf(time)] = (counts[columnOf(time)] ?? 0) + 1;
  }
  return { times: columns, widthMs, rows };
}

export function heatOf(aligned: Aligned, stepMs: number, options: Fields): Heat {
  const hasBuckets = aligned.lines.every(({ field }) => field.labels?.['le'] === nameOf(field));
  return options['calculate'] === true && !hasBuckets
    ? countedRows(aligned, stepMs, options)
    : seriesRows(aligned, stepMs);
}
