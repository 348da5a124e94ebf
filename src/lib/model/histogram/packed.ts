/**
 * The native histograms among the samples of a write. Each is encoded once, by its decoder, and then moves as bytes through
 * batches, WAL records and replicas into the head. docs/formats/histograms.md draws the bytes.
 */
import { ByteFormatError, ByteReader, ByteWriter, copyBytes, sameBytes } from '../../base/index.ts';
import type { HistogramColumn } from './column.ts';
import type { HistogramFields, Span } from './fields.ts';
import { FloatHistogram } from './float_histogram.ts';
import { fillCells, HistogramCell, type LayoutFields } from './layout.ts';
import { readLayout, writeLayout } from './layout_codec.ts';
import { flagsOf, HistogramFlag, HistogramRow, RowBuilder } from './row.ts';
import { readRow, skipRow, writeRow } from './row_codec.ts';
import { sideOf, spanned } from './spans.ts';

/** Where the layout and the row of a sample are, each with its length in front. All are 0 for a float. */
const Place = { LayoutAt: 0, LayoutBytes: 1, RowAt: 2, RowBytes: 3 } as const;
const placeFields = 4;

const decoded = new RowBuilder();
const viewed = new HistogramRow();
let fieldCells = new Float64Array(64);

/** A copy of the sample in `builder`, by default in a new one. Null for a float. */
export function histogramAt(
  histograms: PackedHistograms | HistogramColumn | undefined,
  i: number,
  builder?: RowBuilder,
): HistogramRow | null {
  if (histograms === undefined || !histograms.has(i)) return null;
  const into = builder ?? new RowBuilder();
  return histograms instanceof PackedHistograms
    ? histograms.decode(i, into)
    : into.copy(histograms.row(i, viewed));
}

/** Immutable. Slices and picks share the bytes. */
export class PackedHistograms {
  readonly #view: DataView;
  readonly #places: readonly number[];
  #reader: ByteReader | undefined;

  constructor(view: DataView, places: readonly number[]) {
    this.#view = view;
    this.#places = places;
  }

  /** Null stands for a float. */
  static of(histograms: readonly (HistogramFields | HistogramRow | null)[]): PackedHistograms {
    const packer = new HistogramPacker();
    for (const [i, histogram] of histograms.entries()) if (histogram !== null) packer.add(i, histogram);
    return packer.finish(histograms.length);
  }

  static ofColumn(column: HistogramColumn): PackedHistograms {
    const packer = new HistogramPacker();
    for (let i = 0; i < column.length; i++) if (column.has(i)) packer.add(i, column.row(i, viewed));
    return packer.finish(column.length);
  }

  /** The samples of all parts, one after another. A number stands for that many floats. Undefined if there are only numbers. */
  static concat(parts: readonly (PackedHistograms | number)[]): PackedHistograms | undefined {
    const first = parts.find((part) => typeof part !== 'number');
    if (first === undefined || parts.length === 1) return first;
    const out = new ByteWriter();
    const places: number[] = [];
    let count = 0;
    for (const part of parts) {
      if (typeof part === 'number') count += part;
      else
        for (let i = 0; i < part.length; i++, count++) {
          if (!part.has(i)) continue;
          const start = out.reserve(part.sampleBytes(i));
          const layoutBytes = part.#place(i, Place.LayoutBytes);
          part.writeSample(i, out.view, start, -1);
          padded(places, count).push(start, layoutBytes, start + layoutBytes, part.#place(i, Place.RowBytes));
        }
    }
    return new PackedHistograms(out.view, padded(places, count));
  }

  /** Reads a copy of what `write` wrote for `count` samples. Throws ByteFormatError. */
  static read(source: ByteReader, count: number): PackedHistograms {
    const reader = new ByteReader(source.raw(source.u32()).slice());
    const places: number[] = [];
    let [layoutAt, layoutBytes, width] = [0, 0, 0];
    while (reader.remaining > 0) {
      const index = places.length / placeFields + reader.varint();
      if (index >= count) throw new ByteFormatError(`a histogram at sample ${index} of ${count}`);
      const at = reader.offset;
      const length = reader.varint();
      if (length > 0 || width === 0) {
        width = readLayout(reader, length).width;
        layoutAt = at;
        layoutBytes = reader.offset - at;
      }
      const rowAt = reader.offset;
      skipRow(reader, width);
      padded(places, index).push(layoutAt, layoutBytes, rowAt, reader.offset - rowAt);
    }
    return new PackedHistograms(reader.view, padded(places, count));
  }

  write(out: ByteWriter): void {
    const lengthAt = out.reserve(4);
    for (let i = 0, next = 0, layoutAt = -1; i < this.length; i++) {
      if (!this.has(i)) continue;
      out.varint(i - next);
      const start = out.reserve(this.sampleBytes(i));
      const end = this.writeSample(i, out.view, start, layoutAt);
      if (end === out.length) layoutAt = start;
      else out.truncate(end);
      next = i + 1;
    }
    out.view.setUint32(lengthAt, out.length - lengthAt - 4, true);
  }

  /** The size of a sample with its layout. */
  sampleBytes(i: number): number {
    return this.#place(i, Place.LayoutBytes) + this.#place(i, Place.RowBytes);
  }

  /**
   * Writes a sample at `start`, where there must be room for `sampleBytes`, and returns its end. It is shorter if it repeats
   * the layout at `earlierAt`, which is -1 for none.
   */
  writeSample(i: number, to: DataView, start: number, earlierAt: number): number {
    const layoutAt = this.#place(i, Place.LayoutAt);
    const layoutBytes = this.#place(i, Place.LayoutBytes);
    const rowBytes = this.#place(i, Place.RowBytes);
    const isRepeated = earlierAt >= 0 && sameBytes(this.#view, layoutAt, to, earlierAt, layoutBytes);
    if (isRepeated) to.setUint8(start, 0);
    else copyBytes(this.#view, layoutAt, to, start, layoutBytes);
    const at = start + (isRepeated ? 1 : layoutBytes);
    copyBytes(this.#view, this.#place(i, Place.RowAt), to, at, rowBytes);
    return at + rowBytes;
  }

  /** The number of samples, including floats. */
  get length(): number {
    return this.#places.length / placeFields;
  }

  get histogramCount(): number {
    let count = 0;
    for (let i = 0; i < this.length; i++) if (this.has(i)) count++;
    return count;
  }

  has(i: number): boolean {
    return this.#place(i, Place.RowBytes) > 0;
  }

  isStale(i: number): boolean {
    return this.has(i) && (this.#view.getUint8(this.#rowStart(i)) & HistogramFlag.Stale) !== 0;
  }

  /** A new object, or null for a float. */
  at(i: number): FloatHistogram | null {
    return this.has(i) ? this.decode(i, decoded).toHistogram() : null;
  }

  /** Starts `builder` with the sample, which must be a histogram. */
  decode(i: number, builder: RowBuilder): HistogramRow {
    this.#reader ??= new ByteReader(this.#view);
    const reader = this.#reader;
    reader.seek(this.#place(i, Place.LayoutAt));
    const row = builder.begin(readLayout(reader, reader.varint()), 0);
    row.flags = readRow(this.#view, this.#rowStart(i), row.layout.width, row.cells, 0);
    return row;
  }

  toArray(): (FloatHistogram | null)[] {
    return Array.from({ length: this.length }, (_, i) => this.at(i));
  }

  slice(from: number, to: number): PackedHistograms {
    return new PackedHistograms(this.#view, this.#places.slice(from * placeFields, to * placeFields));
  }

  /** The samples at these positions. Undefined if all of them are floats. */
  pick(indexes: ArrayLike<number>): PackedHistograms | undefined {
    const places = new Array<number>(indexes.length * placeFields);
    for (let k = 0; k < indexes.length; k++) {
      for (let field = 0; field < placeFields; field++)
        places[k * placeFields + field] = this.#place(indexes[k] as number, field);
    }
    const picked = new PackedHistograms(this.#view, places);
    return picked.histogramCount === 0 ? undefined : picked;
  }

  #place(i: number, field: number): number {
    return this.#places[i * placeFields + field] as number;
  }

  /** After the row's length. */
  #rowStart(i: number): number {
    let at = this.#place(i, Place.RowAt);
    while (this.#view.getUint8(at) >= 0x80) at++;
    return at + 1;
  }
}

export class HistogramPacker {
  readonly #out: ByteWriter;
  readonly #places: number[] = [];

  constructor(expectedBytes = 1024) {
    this.#out = new ByteWriter(expectedBytes);
  }

  get byteLength(): number {
    return this.#out.length;
  }

  /** Copies the histogram of the sample at `index`, which follows those added before. */
  add(index: number, given: HistogramFields | HistogramRow): void {
    if (given instanceof HistogramRow) {
      const { layout, flags, cells, offset } = given.exact();
      if (layout.matchesSpans) this.#add(index, layout, flags, cells, offset, layout.width);
      else this.add(index, given.view());
      return;
    }
    const histogram = withMatchingSpans(given);
    const width = HistogramCell.Buckets + histogram.positiveBuckets.length + histogram.negativeBuckets.length;
    if (fieldCells.length < width) fieldCells = new Float64Array(width);
    this.#add(index, histogram, flagsOf(histogram), fillCells(fieldCells, histogram), 0, width);
  }

  #add(
    index: number,
    layout: LayoutFields,
    flags: number,
    cells: Float64Array,
    offset: number,
    width: number,
  ): void {
    const out = this.#out;
    const layoutAt = out.length;
    writeLayout(out, layout);
    const rowAt = out.length;
    writeRow(out, flags, cells, offset, width);
    padded(this.#places, index).push(layoutAt, rowAt - layoutAt, rowAt, out.length - rowAt);
  }

  /** Forgets the samples from `index` on. */
  truncate(index: number): void {
    this.#places.length = Math.min(this.#places.length, index * placeFields);
  }

  finish(count: number): PackedHistograms {
    return new PackedHistograms(this.#out.view, padded(this.#places.slice(), count));
  }
}

/** Adds floats up to `count` samples. */
function padded(places: number[], count: number): number[] {
  while (places.length < count * placeFields) places.push(0);
  return places;
}

/** A row that contradicts its layout would make its WAL record unreadable, so only the buckets that both have are kept. */
function withMatchingSpans(histogram: HistogramFields): HistogramFields {
  const { positiveSpans, positiveBuckets, negativeSpans, negativeBuckets } = histogram;
  if (covers(positiveSpans, positiveBuckets) && covers(negativeSpans, negativeBuckets)) return histogram;
  const positive = spanned(sideOf(positiveSpans, positiveBuckets));
  const negative = spanned(sideOf(negativeSpans, negativeBuckets));
  return new FloatHistogram({
    ...histogram,
    positiveSpans: positive.spans,
    positiveBuckets: positive.buckets,
    negativeSpans: negative.spans,
    negativeBuckets: negative.buckets,
  });
}

function covers(spans: readonly Span[], buckets: Float64Array): boolean {
  let count = 0;
  for (const { length } of spans) count += length;
  return count === buckets.length;
}
