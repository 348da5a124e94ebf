/** A cache of computed range query steps, by query. Evicts the LRU entry of the largest consumer. Pure. */

import { atOnce, FairPool, type Steps } from '../../../lib/base/index.ts';
import { HistogramColumn, lowerBound } from '../../../lib/model/index.ts';
import type { MatrixSeries } from '../../promql/index.ts';

/** The change sequence of each source when the read began, by the source's incarnation. */
export type Marks = ReadonlyMap<number, number>;

export interface Extent {
  readonly marks: Marks;
  /** The first and last cached step. */
  readonly startMs: number;
  readonly endMs: number;
  /** Sorted by labels. */
  readonly series: readonly MatrixSeries[];
  /** Info annotations about downsampled data in any of the steps. */
  readonly infos: readonly string[];
}

const seriesBytes = 200;
const labelBytes = 60;
const sampleBytes = 16;

function bytesOf({ series }: Pick<Extent, 'series'>): number {
  let bytes = seriesBytes;
  for (const { labels, timestamps, histograms } of series) {
    bytes += seriesBytes + labels.flat.length * labelBytes + timestamps.length * sampleBytes;
    if (histograms !== undefined) bytes += histograms.bytes;
  }
  return bytes;
}

export class Extents {
  readonly bytesMax: number;
  readonly #extents = new Map<string, { readonly extent: Extent; readonly consumer: string }>();
  readonly #pool = new FairPool<string>();

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#pool.used;
  }

  get(key: string): Extent | undefined {
    const found = this.#extents.get(key);
    if (found === undefined) return undefined;
    this.#pool.set(key, found.consumer, this.#pool.sizeOf(key));
    return found.extent;
  }

  /** False for a result so large that slicing it for the cache would only block the worker. */
  mayFit(series: readonly MatrixSeries[]): boolean {
    return bytesOf({ series }) <= this.bytesMax;
  }

  /** An extent larger than a quarter of the cache is not stored. */
  set(key: string, extent: Extent, consumer = ''): void {
    this.delete(key);
    const bytes = bytesOf(extent) + key.length;
    if (bytes > this.bytesMax / 4) return;
    this.#extents.set(key, { extent, consumer });
    this.#pool.set(key, consumer, bytes);
    for (const evicted of this.#pool.evictTo(this.bytesMax)) this.#extents.delete(evicted);
  }

  clear(): void {
    for (const key of this.#extents.keys()) this.delete(key);
  }

  delete(key: string): void {
    this.#pool.delete(key);
    this.#extents.delete(key);
  }
}

/** The samples with fromMs <= t <= toMs; series without any are left out. */
export function within(series: readonly MatrixSeries[], fromMs: number, toMs: number): MatrixSeries[] {
  return series.flatMap((one) => {
    const { timestamps, values, histograms } = one;
    const from = lowerBound(timestamps, 0, timestamps.length, fromMs);
    const to = lowerBound(timestamps, from, timestamps.length, toMs + 1);
    if (from === to) return [];
    return [
      {
        labels: one.labels,
        timestamps: ownSlice(timestamps, from, to),
        values: ownSlice(values, from, to),
        ...(histograms === undefined ? {} : { histograms: histograms.slice(from, to).owned() }),
      },
    ];
  });
}

/** Both sorted by labels, and all samples of `before` older than those of `after`. */
export function joined(before: readonly MatrixSeries[], after: readonly MatrixSeries[]): MatrixSeries[] {
  return atOnce(joinInSteps(before, after));
}

export function* joinInSteps(
  before: readonly MatrixSeries[],
  after: readonly MatrixSeries[],
): Steps<MatrixSeries[]> {
  const all: MatrixSeries[] = [];
  let at = 0;
  for (const one of after) {
    let order = -1;
    for (; at < before.length; at++) {
      order = (before[at] as MatrixSeries).labels.compare(one.labels);
      if (order >= 0) break;
      all.push(before[at] as MatrixSeries);
    }
    if (at < before.length && order === 0) all.push(concatenated(before[at++] as MatrixSeries, one));
    else all.push(one);
    yield;
  }
  for (; at < before.length; at++) all.push(before[at] as MatrixSeries);
  return all;
}

function concatenated(a: MatrixSeries, b: MatrixSeries): MatrixSeries {
  const column = (first: Float64Array, second: Float64Array): Float64Array => {
    const both = new Float64Array(first.length + second.length);
    both.set(first);
    both.set(second, first.length);
    return both;
  };
  const histograms = (a.histograms ?? b.histograms) && new HistogramColumn(a.values.length + b.values.length);
  histograms?.copy(0, a.histograms, 0, a.values.length);
  histograms?.copy(a.values.length, b.histograms, 0, b.values.length);
  return {
    labels: b.labels,
    timestamps: column(a.timestamps, b.timestamps),
    values: column(a.values, b.values),
    ...(histograms && { histograms }),
  };
}

/** Never a view, which would keep its whole buffer in the cache. */
function ownSlice(column: Float64Array, from: number, to: number): Float64Array {
  return (to - from) * column.BYTES_PER_ELEMENT === column.buffer.byteLength
    ? column
    : column.slice(from, to);
}
