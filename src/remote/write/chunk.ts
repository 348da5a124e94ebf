/** Samples that wait to be sent, from one WAL record or one read of the shard. */
import type { BatchExemplar, FloatHistogram } from '../../lib/model/index.ts';
import type { Range } from './position.ts';
import type { SeriesTable } from './series_table.ts';

export type Exemplar = Omit<BatchExemplar, 'ref'>;

/** Rarely used fields of an entry. */
export interface Extras {
  histogram?: FloatHistogram;
  exemplars?: Exemplar[];
  /** The entry only carries exemplars. */
  hasNoSample?: true;
}

export interface Counts {
  samples: number;
  histograms: number;
  exemplars: number;
}

export const noCounts = (): Counts => ({ samples: 0, histograms: 0, exemplars: 0 });

export function countEntry(counts: Counts, extras: Extras | undefined): void {
  if (extras?.histogram !== undefined) counts.histograms++;
  else if (extras?.hasNoSample !== true) counts.samples++;
  counts.exemplars += extras?.exemplars?.length ?? 0;
}

/** Memory in units of one float sample. */
const chunkWeight = 24;
const extrasWeight = 20;

export class Chunk {
  readonly table: SeriesTable;
  readonly series: Int32Array;
  readonly times: Float64Array;
  /** Low and high half of each value, so that staleness markers keep their bits. */
  readonly words: Int32Array;
  startTimes: Float64Array | undefined;
  extras: Map<number, Extras> | undefined;
  count = 0;
  /** Entries before this one need no more sending. */
  cursor = 0;
  /** When the shard accepted the record. Undefined for samples read from the shard, which are sorted by time. */
  readonly arrivedMs: number | undefined;
  readonly #range: Range;
  /** Another node sends the shard now. */
  isAbandoned = false;

  constructor(table: SeriesTable, capacity: number, range: Range, arrivedMs?: number) {
    const memory = new ArrayBuffer(capacity * 20);
    this.table = table;
    this.times = new Float64Array(memory, 0, capacity);
    this.words = new Int32Array(memory, capacity * 8, capacity * 2);
    this.series = new Int32Array(memory, capacity * 16, capacity);
    this.#range = range;
    this.arrivedMs = arrivedMs;
  }

  get unsent(): Range {
    return this.arrivedMs === undefined ? [this.times[this.cursor] as number, this.#range[1]] : this.#range;
  }

  get weight(): number {
    return chunkWeight + this.series.length + (this.extras?.size ?? 0) * extrasWeight;
  }

  /** Sets entry `at` to the sample `from` of a column of value halves. */
  put(at: number, series: number, timeMs: number, words: Int32Array, from: number): void {
    this.series[at] = series;
    this.times[at] = timeMs;
    this.words[2 * at] = words[2 * from] as number;
    this.words[2 * at + 1] = words[2 * from + 1] as number;
  }

  setStartTime(at: number, startMs: number): void {
    if (startMs === 0) return;
    this.startTimes ??= new Float64Array(this.series.length);
    this.startTimes[at] = startMs;
  }

  extrasOf(at: number): Extras {
    this.extras ??= new Map();
    const extras = this.extras.get(at) ?? {};
    this.extras.set(at, extras);
    return extras;
  }

  addExemplar(at: number, exemplar: Exemplar): void {
    const extras = this.extrasOf(at);
    extras.exemplars ??= [];
    extras.exemplars.push(exemplar);
  }

  /** Adds the entries in `[from, to)` to `counts`. */
  tally(counts: Counts, from: number, to: number): void {
    if (this.extras === undefined) counts.samples += to - from;
    else for (let at = from; at < to; at++) countEntry(counts, this.extras.get(at));
  }
}

/** Entries `[from, to)` of a chunk. */
export interface Segment {
  readonly chunk: Chunk;
  readonly from: number;
  readonly to: number;
}

export const wordsOf = (values: Float64Array): Int32Array =>
  new Int32Array(values.buffer, values.byteOffset, values.length * 2);
