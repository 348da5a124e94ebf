/** The cardinality of a list of series. A restricted caller gets this, since the head counts all series. */
import type { Labels } from '../../lib/model/index.ts';

interface Count {
  readonly name: string;
  readonly count: number;
}

export interface SeriesCounts {
  readonly series: number;
  readonly seriesByMetric: readonly Count[];
  readonly seriesByPair: readonly Count[];
  /** By label name: its number of values, and their bytes. */
  readonly values: readonly (Count & { readonly bytes: number })[];
}

/** Entries per list. */
const entriesMax = 10_000;

const largest = <T extends Count>(counts: T[]): T[] =>
  counts.sort((a, b) => b.count - a.count).slice(0, entriesMax);

export function countSeries(series: readonly Labels[]): SeriesCounts {
  const byLabel = new Map<string, Map<string, number>>();
  for (const labels of series) {
    for (const [name, value] of labels) {
      const counts = byLabel.get(name) ?? new Map<string, number>();
      byLabel.set(name, counts.set(value, (counts.get(value) ?? 0) + 1));
    }
  }
  const labels = [...byLabel].map(([name, counts]) => ({ name, counts: [...counts] }));
  return {
    series: series.length,
    seriesByMetric: largest([...(byLabel.get('__name__') ?? [])].map(([name, count]) => ({ name, count }))),
    seriesByPair: largest(
      labels.flatMap(({ name, counts }) =>
        counts.map(([value, count]) => ({ name: `${name}=${value}`, count })),
      ),
    ),
    values: largest(
      labels.map(({ name, counts }) => ({
        name,
        count: counts.length,
        bytes: counts.reduce((sum, [value]) => sum + Buffer.byteLength(value), 0),
      })),
    ),
  };
}
