/** Turns a range query's result into the columns and cells that the graph draws. */
import type { Labels, Series } from '../../api/types.ts';
import { seriesColor } from '../../lib/colors.ts';
import { formatInUnit } from '../../lib/format.ts';
import { seriesName } from '../../lib/matchers.ts';
import type { TimeGrid } from './panel_state.ts';

export interface Line {
  labels: Labels;
  name: string;
  query?: string;
  color: string;
  /** One for each step; null where the sample is missing or not finite. */
  values: (number | null)[];
  min: number;
  max: number;
  last: number;
  isDashed?: boolean;
}

export interface Exemplar {
  labels: Labels;
  seriesLabels: Labels;
  timestamp: number;
  value: string;
}

export const parseValue = (text: string) => Number(text.endsWith('Inf') ? `${text}inity` : text);

const stepIndex = (time: number, { start, step }: TimeGrid) => Math.round((time - start) / step);

export function timestamps(grid: TimeGrid): number[] {
  return Array.from({ length: stepIndex(grid.end, grid) + 1 }, (_, i) => grid.start + i * grid.step);
}

/** Native histograms are drawn as their count. */
export function toLines(result: Series[], grid: TimeGrid): Line[] {
  const { length } = timestamps(grid);
  return result.map(({ metric, query, values: floats = [], histograms = [] }, index) => {
    const values: Line['values'] = new Array(length).fill(null);
    let [min, max, last, lastTime] = [Number.NaN, Number.NaN, Number.NaN, -Infinity];
    const add = (time: number, value: number) => {
      if (Number.isFinite(value)) values[stepIndex(time, grid)] = value;
      if (time > lastTime) {
        last = value;
        lastTime = time;
      }
      if (Number.isNaN(min) || value < min) min = value;
      if (Number.isNaN(max) || value > max) max = value;
    };
    for (const sample of floats) add(sample[0], parseValue(sample[1]));
    for (const [time, { count }] of histograms) add(time, parseValue(count));
    const name = (query ? `${query}: ` : '') + seriesName(metric);
    return { labels: metric, name, query, color: seriesColor(index), values, min, max, last };
  });
}

/** Running totals. A missing sample adds nothing, and a step without any sample stays a gap. */
export function stack(columns: Line['values'][]): Line['values'][] {
  let totals: Line['values'] = (columns[0] ?? []).map((_, i) =>
    columns.some((column) => column[i] !== null) ? 0 : null,
  );
  return columns.map((column) => {
    totals = totals.map((total, i) => (total === null ? null : total + (column[i] ?? 0)));
    return totals;
  });
}

export interface Heatmap {
  /** Sorted bucket boundaries. Row i spans bounds[i] to bounds[i + 1]. */
  bounds: number[];
  /** Observations by row and step. */
  rows: number[][];
  max: number;
}

interface Bucket {
  time: number;
  lower: number;
  upper: number;
  count: number;
}

function nativeBuckets(result: Series[]): Bucket[] {
  return result
    .flatMap(({ histograms = [] }) => histograms)
    .flatMap(([time, { buckets = [] }]) =>
      buckets.map(([, lower, upper, count]) => ({
        time,
        lower: parseValue(lower),
        upper: parseValue(upper),
        count: Number(count),
      })),
    );
}

/** Classic buckets are cumulative within each histogram. */
function classicBuckets(result: Series[]): Bucket[] {
  const bound = ({ metric }: Series) => parseValue(metric['le'] ?? 'NaN');
  const sorted = result.filter((series) => !Number.isNaN(bound(series))).sort((a, b) => bound(a) - bound(b));
  const histograms = Map.groupBy(
    sorted,
    ({ metric, query = '' }) => query + seriesName({ ...metric, le: '' }),
  );
  return [...histograms.values()].flatMap((histogram) => {
    const below = new Map<number, { upper: number; total: number }>();
    return histogram.flatMap((series) => {
      const upper = bound(series);
      return (series.values ?? []).map(([time, text]) => {
        const previous = below.get(time) ?? { upper: upper > 0 ? 0 : -Infinity, total: 0 };
        below.set(time, { upper, total: Number(text) });
        return { time, lower: previous.upper, upper, count: Number(text) - previous.total };
      });
    });
  });
}

/** Adds up all histograms of the result; undefined if it has none. A bucket that spans several rows is spread evenly. */
export function toHeatmap(result: Series[], grid: TimeGrid): Heatmap | undefined {
  const buckets = [...nativeBuckets(result), ...classicBuckets(result)];
  if (buckets.length === 0) return undefined;
  // A zero bucket of zero width still needs a row.
  for (const bucket of buckets) if (bucket.lower === 0 && bucket.upper === 0) bucket.upper = Number.MIN_VALUE;
  const bounds = [...new Set(buckets.flatMap(({ lower, upper }) => [lower, upper]))].sort((a, b) => a - b);
  const rowOf = new Map(bounds.map((bound, row) => [bound, row]));
  const { length } = timestamps(grid);
  const rows = bounds.slice(1).map(() => new Array<number>(length).fill(0));
  let max = 0;
  for (const { time, lower, upper, count } of buckets) {
    if (!(count > 0)) continue;
    const spanned = rows.slice(rowOf.get(lower), rowOf.get(upper));
    const i = stepIndex(time, grid);
    for (const row of spanned) {
      row[i] = (row[i] ?? 0) + count / spanned.length;
      max = Math.max(max, row[i]);
    }
  }
  return { bounds, rows, max };
}

/** With enough digits to tell the ticks apart. */
export function axisLabels(ticks: number[], unit = ''): string[] {
  for (let digits = unit ? 3 : 13; ; digits++) {
    const labels = ticks.map((tick) => formatInUnit(tick, unit, digits));
    if (digits >= 13 || new Set(labels).size === labels.length) return labels;
  }
}
