/** Encodes requests of remote write 1.0 and 2.0. A float sample allocates nothing. */

import { ProtoWriter, writeRemoteHistogram } from '../../formats/remote/index.ts';
import { snappyCompress } from '../../lib/base/index.ts';
import { type BatchMetadata, histogramAt, RowBuilder } from '../../lib/model/index.ts';
import { type Chunk, type Counts, type Exemplar, noCounts, type Segment } from './chunk.ts';
import { type SeriesTable, writeLabel } from './series_table.ts';

export type Protocol = 1 | 2;

/** Whether an entry belongs in the request. */
export type Keep = (chunk: Chunk, at: number) => boolean;

export type Describe = (metric: string) => BatchMetadata | undefined;

export interface EncodedRequest {
  readonly body: Uint8Array;
  readonly counts: Counts;
  readonly newestMs: number;
}

/** Both protocols number them alike. */
const metricTypes = [
  'unknown',
  'counter',
  'gauge',
  'histogram',
  'gaugehistogram',
  'summary',
  'info',
  'stateset',
];
const typeNumber = (type: string): number => Math.max(0, metricTypes.indexOf(type));

const tags = {
  1: { series: 0x0a, sample: 0x12, exemplar: 0x1a, histogram: 0x22, metadata: 0x1a },
  2: {
    symbol: 0x22,
    series: 0x2a,
    labels: 0x0a,
    sample: 0x12,
    histogram: 0x1a,
    exemplar: 0x22,
    metadata: 0x2a,
  },
} as const;
/** Prometheus 3.5 reads the start time from the series, and later versions from the sample or histogram. */
const startTags = { series: 0x30, sample: 0x18, histogram: 0x88 } as const;

/** The references of a table's pairs in the request at hand: a stamp, the name and the value for each. */
type PairSymbols = Uint32Array;

export class RequestEncoder {
  readonly #writer = new ProtoWriter();
  readonly #symbolWriter = new ProtoWriter();
  readonly #symbols = new Map<string, number>();
  readonly #pairSymbols = new WeakMap<SeriesTable, PairSymbols>();
  readonly #rowBuilder = new RowBuilder();
  #stamp = 0;
  /** The encoded timestamp field, which consecutive samples mostly share. */
  readonly #time = new ProtoWriter();
  #timeMs = Number.NaN;
  /** The encoded metadata field, which consecutive series of one metric share. */
  readonly #metadata = new ProtoWriter();
  #describedMetric: string | undefined;

  encode(protocol: Protocol, segments: readonly Segment[], keep?: Keep, describe?: Describe): EncodedRequest {
    this.#begin();
    const counts = noCounts();
    let newestMs = Number.NEGATIVE_INFINITY;
    for (const { chunk, from, to } of segments) {
      if (chunk.isAbandoned) continue;
      const pairs = protocol === 2 ? this.#pairsOf(chunk.table) : undefined;
      for (let at = from; at < to; at++) {
        if (keep !== undefined && !keep(chunk, at)) continue;
        chunk.tally(counts, at, at + 1);
        const timeMs = chunk.times[at] as number;
        if (timeMs !== this.#timeMs) this.#setTime(timeMs);
        if (timeMs > newestMs) newestMs = timeMs;
        if (pairs === undefined) this.#series1(chunk, at);
        else this.#series2(chunk, at, pairs, describe);
      }
    }
    if (protocol === 1) return { body: snappyCompress(this.#writer.written), counts, newestMs };
    this.#symbolWriter.raw(this.#writer.written);
    return { body: snappyCompress(this.#symbolWriter.written), counts, newestMs };
  }

  /** A 1.0 request with metadata alone. */
  encodeMetadata(entries: readonly BatchMetadata[]): Uint8Array {
    const writer = this.#writer;
    writer.reset();
    for (const { metric, type, help, unit } of entries) {
      const start = writer.open(tags[1].metadata);
      writer.varint(0x08);
      writer.varint(typeNumber(type));
      writer.text(0x12, metric);
      writer.text(0x22, help);
      writer.text(0x2a, unit);
      writer.close(start);
    }
    return snappyCompress(writer.written);
  }

  #begin(): void {
    this.#writer.reset();
    this.#symbolWriter.reset();
    this.#symbols.clear();
    this.#stamp++;
    this.#describedMetric = undefined;
    this.#symbol('');
  }

  #setTime(timeMs: number): void {
    this.#timeMs = timeMs;
    this.#time.reset();
    this.#time.varint(0x10);
    this.#time.int64(timeMs);
  }

  #series1(chunk: Chunk, at: number): void {
    const writer = this.#writer;
    const { series, pairStarts, encoded } = chunk.table;
    const first = (chunk.series[at] as number) + 2;
    const exemplars = chunk.exemplars?.[at];
    const isPlainFloat = exemplars === undefined && chunk.histograms?.has(at) !== true;
    let start = 0;
    if (isPlainFloat) {
      // The size is known, so nothing has to move when the message ends.
      writer.varint(tags[1].series);
      writer.varint((series[first - 2] as number) + 11 + this.#time.length);
    } else start = writer.open(tags[1].series);
    for (let i = first, end = first + (series[first - 1] as number); i < end; i++) {
      const pair = series[i] as number;
      writer.copy(encoded, pairStarts[pair] as number, pairStarts[pair + 1] as number);
    }
    this.#value(1, chunk, at, 0);
    if (isPlainFloat) return;
    for (const exemplar of exemplars ?? []) this.#exemplar(1, exemplar);
    writer.close(start);
  }

  #series2(chunk: Chunk, at: number, pairs: PairSymbols, describe?: Describe): void {
    const writer = this.#writer;
    const { table } = chunk;
    const first = (chunk.series[at] as number) + 2;
    const start = writer.open(tags[2].series);
    const labels = writer.open(tags[2].labels);
    for (let i = first, end = first + (table.series[first - 1] as number); i < end; i++) {
      const pair = table.series[i] as number;
      if (pairs[3 * pair] !== this.#stamp) {
        pairs[3 * pair] = this.#stamp;
        pairs[3 * pair + 1] = this.#symbol(table.names[pair] as string);
        pairs[3 * pair + 2] = this.#symbol(table.values[pair] as string);
      }
      writer.varint(pairs[3 * pair + 1] as number);
      writer.varint(pairs[3 * pair + 2] as number);
    }
    writer.close(labels);
    const startMs = chunk.startTimes?.[at] ?? 0;
    this.#value(2, chunk, at, startMs);
    const exemplars = chunk.exemplars?.[at];
    if (exemplars !== undefined) for (const exemplar of exemplars) this.#exemplar(2, exemplar);
    if (describe !== undefined) this.#describe2(table, first - 2, describe);
    this.#startTime(startTags.series, startMs);
    writer.close(start);
  }

  #value(protocol: Protocol, chunk: Chunk, at: number, startMs: number): void {
    if (at >= chunk.sampleCount) return;
    const writer = this.#writer;
    const histogram = histogramAt(chunk.histograms, at, this.#rowBuilder);
    if (histogram !== null) {
      const start = writer.open(tags[protocol].histogram);
      writeRemoteHistogram(writer, this.#timeMs, histogram);
      this.#startTime(startTags.histogram, startMs);
      writer.close(start);
      return;
    }
    const start = writer.open(tags[1].sample);
    writer.varint(0x09);
    writer.words(chunk.words[2 * at] as number, chunk.words[2 * at + 1] as number);
    writer.copy(this.#time, 0, this.#time.length);
    this.#startTime(startTags.sample, startMs);
    writer.close(start);
  }

  #startTime(tag: number, startMs: number): void {
    if (startMs === 0) return;
    this.#writer.varint(tag);
    this.#writer.int64(startMs);
  }

  #exemplar(protocol: Protocol, { labels, value, timestampMs }: Exemplar): void {
    const writer = this.#writer;
    const start = writer.open(tags[protocol].exemplar);
    if (protocol === 1) for (const [name, text] of labels) writeLabel(writer, name, text);
    else {
      const refs = writer.open(tags[2].labels);
      for (const text of labels.flat) writer.varint(this.#symbol(text));
      writer.close(refs);
    }
    writer.varint(0x11);
    writer.double(value);
    writer.varint(0x18);
    writer.int64(timestampMs);
    writer.close(start);
  }

  /** A receiver may replace `__type__` and `__unit__` by the metadata, which would merge series that differ only in them. */
  #describe2(table: SeriesTable, series: number, describe: Describe): void {
    const metric = table.label(series);
    const type = table.hasTypeLabels ? table.label(series, '__type__') : '';
    const unit = table.hasTypeLabels ? table.label(series, '__unit__') : '';
    const hasOwn = type !== '' || unit !== '';
    if (hasOwn || metric !== this.#describedMetric) {
      const family = describe(metric);
      this.#describedMetric = hasOwn ? undefined : metric;
      this.#metadata.reset();
      if (hasOwn) this.#metadata2(type, family?.help ?? '', unit);
      else if (family !== undefined) this.#metadata2(family.type, family.help, family.unit);
    }
    this.#writer.copy(this.#metadata, 0, this.#metadata.length);
  }

  #metadata2(type: string, help: string, unit: string): void {
    const writer = this.#metadata;
    const start = writer.open(tags[2].metadata);
    writer.varint(0x08);
    writer.varint(typeNumber(type));
    writer.varint(0x18);
    writer.varint(this.#symbol(help));
    writer.varint(0x20);
    writer.varint(unit === '' ? 0 : this.#symbol(unit));
    writer.close(start);
  }

  #symbol(text: string): number {
    const known = this.#symbols.get(text);
    if (known !== undefined) return known;
    this.#symbolWriter.text(tags[2].symbol, text);
    this.#symbols.set(text, this.#symbols.size);
    return this.#symbols.size - 1;
  }

  #pairsOf(table: SeriesTable): PairSymbols {
    const known = this.#pairSymbols.get(table);
    if (known !== undefined && known.length >= 3 * table.names.length) return known;
    const pairs = new Uint32Array(4 * table.names.length);
    this.#pairSymbols.set(table, pairs);
    return pairs;
  }
}
