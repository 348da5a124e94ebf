/** Samples that wait to be sent, from one WAL record or one read of the shard. */
import type { BatchExemplar, HistogramColumn, PackedHistograms } from '../../lib/model/index.ts';
import type { Range } from './position.ts';
import type { SeriesTable } from './series_table.ts';

export type Exemplar = Omit<BatchExemplar, 'ref'>;

export interface Counts {
  samples: number;
  histograms: number;
  exemplars: number;
}

export const noCounts = (): Counts => ({ samples: 0, histograms: 0, exemplars: 0 });

/** Memory in units of one float sample. */
const chunkWeight = 24;
const histogramWeight = 20;
const exemplarWeight = 12;

export class Chunk {
  readonly table: SeriesTable;
  readonly series: Int32Array;
  readonly times: Float64Array;
  /** Low and high half of each value, so that staleness markers keep their bits. */
  readonly words: Int32Array;
  startTimes: Float64Array | undefined;
  histograms: PackedHistograms | HistogramColumn | undefined;
  exemplars: (Exemplar[] | undefined)[] | undefined;
  count = 0;
  /** Entries from this one on carry only exemplars. */
  sampleCount = 0;
  /** Entries before this one need no more sending. */
  cursor = 0;
  /** When the shard accepted the record. Undefined for samples read from the shard, which are sorted by time. */
  readonly arrivedMs: number | undefined;
  readonly range: Range;
  /** Another node sends the shard now. */
  isAbandoned = false;

  constructor(table: SeriesTable, capacity: number, range: Range, arrivedMs?: number) {
    const memory = new ArrayBuffer(capacity * 20);
    this.table = table;
    this.times = new Float64Array(memory, 0, capacity);
    this.words = new Int32Array(memory, capacity * 8, capacity * 2);
    this.series = new Int32Array(memory, capacity * 16, capacity);
    this.range = range;
    this.arrivedMs = arrivedMs;
  }

  get unsent(): Range {
    return this.arrivedMs === undefined ? [this.times[this.cursor] as number, this.range[1]] : this.range;
  }

  get weight(): number {
    const { histograms, exemplars } = this.tally(noCounts(), 0, this.count);
    return chunkWeight + this.series.length + histograms * histogramWeight + exemplars * exemplarWeight;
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

  addExemplar(at: number, exemplar: Exemplar): void {
    this.exemplars ??= new Array(this.series.length);
    const earlier = this.exemplars[at];
    if (earlier === undefined) this.exemplars[at] = [exemplar];
    else earlier.push(exemplar);
  }

  /** Adds the entries in `[from, to)` to `counts`. */
  tally(counts: Counts, from: number, to: number): Counts {
    const { histograms, exemplars } = this;
    if (histograms === undefined && exemplars === undefined) counts.samples += to - from;
    else
      for (let at = from; at < to; at++) {
        if (histograms?.has(at) === true) counts.histograms++;
        else if (at < this.sampleCount) counts.samples++;
        counts.exemplars += exemplars?.[at]?.length ?? 0;
      }
    return counts;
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
