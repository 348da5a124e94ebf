/** In-memory storage for the input series and rule results of one test. */
import {
  HistogramColumn,
  isStaleNaN,
  type Labels,
  matchesAll,
  type SeriesColumns,
  setStaleNaN,
  type WriteBatch,
} from '../../lib/model/index.ts';
import type { SelectRequest, Storage } from '../../query/promql/index.ts';
import type { Point } from './series_line.ts';

interface Series {
  readonly labels: Labels;
  readonly times: number[];
  readonly points: Point[];
}

export class TestStorage implements Storage {
  readonly #series = new Map<string, Series>();

  /** Like a TSDB, drops a sample that is not newer than the last one of its series. */
  add(labels: Labels, timeMs: number, point: Point): void {
    if (point.kind === 'none') return;
    const series = this.#series.get(labels.key()) ?? { labels, times: [], points: [] };
    this.#series.set(labels.key(), series);
    if (timeMs <= (series.times.at(-1) ?? Number.NEGATIVE_INFINITY)) return;
    series.times.push(timeMs);
    series.points.push(point);
  }

  append(batch: WriteBatch): void {
    for (const [i, ref] of batch.refs.entries())
      this.add(batch.series.at(ref) as Labels, batch.timestamps[i] as number, pointOf(batch, i));
  }

  async select({ matchers, fromMs, toMs }: SelectRequest): Promise<readonly SeriesColumns[]> {
    return [...this.#series.values()]
      .filter(({ labels }) => matchesAll(matchers, labels))
      .map((series) => columnsOf(series, fromMs, toMs))
      .filter(({ timestamps }) => timestamps.length > 0)
      .sort((a, b) => a.labels.compare(b.labels));
  }

  /** Every series with its samples, for `--debug`. */
  dump(): string {
    const text = (point: Point): string =>
      point.kind === 'float'
        ? String(point.value)
        : point.kind === 'histogram'
          ? String(point.histogram)
          : point.kind;
    return [...this.#series.values()]
      .map(
        ({ labels, times, points }) =>
          `${labels} =>\n${points.map((point, i) => `${text(point)} @[${times[i]}]\n`).join('')}`,
      )
      .join('');
  }
}

function pointOf({ values, histograms }: WriteBatch, index: number): Point {
  const histogram = histograms?.at(index);
  if (histogram) return { kind: 'histogram', histogram, hintNamed: false };
  return isStaleNaN(values, index) ? { kind: 'stale' } : { kind: 'float', value: values[index] as number };
}

function columnsOf({ labels, times, points }: Series, fromMs: number, toMs: number): SeriesColumns {
  // Rules read the newest samples, so search from the end.
  const start = times.findLastIndex((time) => time < fromMs) + 1;
  const end = times.findLastIndex((time) => time <= toMs) + 1;
  const selected = points.slice(start, end);
  const values = new Float64Array(selected.length);
  for (const [i, point] of selected.entries()) {
    if (point.kind === 'float') values[i] = point.value;
    else if (point.kind === 'stale') setStaleNaN(values, i);
  }
  const histograms = selected.map((point) => (point.kind === 'histogram' ? point.histogram : null));
  return {
    labels,
    timestamps: new Float64Array(times.slice(start, end)),
    values,
    ...(histograms.some(Boolean) ? { histograms: HistogramColumn.of(histograms) } : {}),
  };
}
