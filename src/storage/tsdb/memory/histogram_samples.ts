/**
 * The native histograms of one series that came in order, in one buffer: compressed chunks, and then a tail of the newest
 * ones as their batches had them. Their samples stand among the series' others too, as zeros, so that order, floors and
 * epochs know no difference. Head snapshots hold these bytes; docs/formats/histograms.md draws them.
 */
import { ByteFormatError, ByteReader, ByteWriter, copyBytes } from '../../../lib/base/index.ts';
import {
  type BucketLayout,
  HistogramColumn,
  type HistogramMatrix,
  lowerBound,
  type PackedHistograms,
  readLayout,
  readRow,
  skipRow,
} from '../../../lib/model/index.ts';
import {
  type ChunkTarget,
  decodeHistogramChunk,
  encodeHistogramChunk,
  type HistogramRead,
  resetFlagOf,
} from '../codec/histogram_chunk.ts';
import { Scratch } from '../codec/scratch.ts';
import { decodeTimestamps, encodeTimestamps } from '../codec/timestamps.ts';

/** A longer tail takes more memory than the headers of the columns that it saves. */
const chunkSamples = 24;
const timeBytes = 8;

const writer = new ByteWriter(4096);
const chunkWriter = new ByteWriter(4096);
const cellScratch = new Scratch();
const scratchRead: HistogramRead = { arena: { take: (length) => cellScratch.bounded(length) } };
/** Scratch space for the timestamps of the chunk or tail that is being processed. */
const ownTimes = new Float64Array(chunkSamples + 1);
/** Scratch space for the layouts and row offsets of the tail that is being processed. */
const tailLayouts: BucketLayout[] = [];
const tailRowsAt = new Uint32Array(chunkSamples + 1);

export class HistogramSamples {
  #view = new DataView(new ArrayBuffer(0));
  #length = 0;
  #tailAt = 0;
  /** At least 1 after the first append. */
  #tailCount = 0;
  /** The offset of the tail's last layout. */
  #layoutAt = -1;
  /** The reset flag of the tail's first sample. */
  #firstReset = 0;
  /** The length of the next chunk. */
  #dueCount: number;

  /** The first chunk's length depends on `slot`, so that the series of a target are not all compressed in one append. */
  constructor(slot: number) {
    this.#dueCount = chunkSamples - (slot % (chunkSamples / 4));
  }

  /** Reads what `write` wrote. Throws ByteFormatError. */
  static read(source: ByteReader, slot: number): HistogramSamples {
    const samples = new HistogramSamples(slot);
    samples.#tailAt = source.varint();
    samples.#view = new DataView(source.block().slice().buffer);
    samples.#length = samples.#view.byteLength;
    const reader = new ByteReader(samples.#view);
    while (reader.offset < samples.#tailAt) {
      reader.f64();
      if (reader.u8() > chunkSamples) throw new ByteFormatError('a chunk has too many histograms');
      reader.skip(reader.varint());
    }
    if (reader.offset !== samples.#tailAt)
      throw new ByteFormatError('a chunk of histograms overlaps the tail');
    for (let width = 0; reader.remaining > 0 || width === 0;) {
      if (++samples.#tailCount > chunkSamples) throw new ByteFormatError('a tail has too many histograms');
      reader.f64();
      const at = reader.offset;
      const length = reader.varint();
      if (length > 0 || width === 0) {
        width = readLayout(reader, length).width;
        samples.#layoutAt = at;
      }
      skipRow(reader, width);
    }
    return samples;
  }

  write(out: ByteWriter): void {
    out.varint(this.#tailAt);
    out.block(new Uint8Array(this.#view.buffer, 0, this.#length));
  }

  get heldBytes(): number {
    return this.#view.byteLength;
  }

  /** Adds sample `index` of `histograms`, which is newer than all others. */
  append(timeMs: number, histograms: PackedHistograms, index: number): void {
    this.#appendToTail(timeMs, histograms, index);
    if (this.#tailCount <= this.#dueCount) return;
    this.#compressTail();
    this.#appendToTail(timeMs, histograms, index);
  }

  /** The histograms among `count` adjacent samples of the series. Undefined if there are none. */
  read(times: Float64Array, count: number, read: HistogramRead = {}): HistogramColumn | undefined {
    if (count === 0) return undefined;
    const column = new HistogramColumn(count);
    const reader = new ByteReader(this.#view);
    let endMs = Number.NEGATIVE_INFINITY;
    const isDone = (): boolean => endMs >= (times[count - 1] as number);
    while (reader.offset < this.#tailAt && !isDone()) {
      endMs = reader.f64();
      const rows = reader.u8();
      const at = reader.skip(reader.varint());
      if (endMs < (times[0] as number)) continue;
      const chunk = reader.bytes.subarray(
        decodeTimestamps(reader.bytes, at, rows, ownTimes, 0),
        reader.offset,
      );
      placeRows(rows, times, column, (target) => decodeHistogramChunk(chunk, target, read));
    }
    if (!isDone()) {
      this.#scanTail(reader);
      placeRows(this.#tailCount, times, column, (target) => this.#decodeTail(target, read));
    }
    return column.isEmpty ? undefined : column;
  }

  /** Frees the chunks that end before `floorMs`, and returns whether any sample from then on is left. */
  dropBefore(floorMs: number): boolean {
    const reader = new ByteReader(this.#view);
    this.#scanTail(reader);
    if ((ownTimes[this.#tailCount - 1] as number) < floorMs) return false;
    let dropped = 0;
    for (reader.seek(0); dropped < this.#tailAt && reader.f64() < floorMs; dropped = reader.offset) {
      reader.u8();
      reader.skip(reader.varint());
    }
    if (dropped === 0) return true;
    reader.bytes.copyWithin(0, dropped, this.#length);
    this.#length -= dropped;
    this.#tailAt -= dropped;
    this.#layoutAt -= dropped;
    this.#resize(this.#length);
    return true;
  }

  #appendToTail(timeMs: number, histograms: PackedHistograms, index: number): void {
    const start = this.#length + timeBytes;
    const fullEnd = start + histograms.sampleBytes(index);
    if (fullEnd > this.#view.byteLength) this.#grow(fullEnd);
    this.#view.setFloat64(this.#length, timeMs, true);
    this.#length = histograms.writeSample(index, this.#view, start, this.#layoutAt);
    if (this.#length === fullEnd) this.#layoutAt = start;
    this.#tailCount++;
  }

  /** Also makes room for the rest of the tail, but for at most three times what it has, since many series end early. */
  #grow(end: number): void {
    const share = Math.min(3, (this.#dueCount - this.#tailCount) / (this.#tailCount + 1));
    // The second term keeps the copying linear for a series with very many samples.
    this.#resize(end + Math.max(Math.ceil((end - this.#tailAt) * share), end >>> 5));
  }

  /** `transfer` frees the old buffer at once, which would otherwise wait for a full garbage collection. */
  #resize(length: number): void {
    this.#view = new DataView(this.#view.buffer.transfer(length));
  }

  /** Replaces the tail by a chunk of all its samples but the last, of which it keeps the reset flag. */
  #compressTail(): void {
    const rows = this.#tailCount - 1;
    const reader = new ByteReader(this.#view);
    const column = new HistogramColumn(rows + 1);
    this.#scanTail(reader);
    this.#decodeTail({ column, index: 0, from: 0, to: rows + 1 }, scratchRead);
    chunkWriter.reset();
    encodeTimestamps(ownTimes, 0, rows, chunkWriter);
    encodeHistogramChunk(column, 0, rows, chunkWriter, this.#firstReset);
    writer.reset();
    writer.f64(ownTimes[rows - 1] as number);
    writer.u8(rows);
    writer.block(chunkWriter.bytes.subarray(0, chunkWriter.length));
    this.#firstReset = resetFlagOf(column, rows);
    this.#length = this.#tailAt + writer.length;
    if (this.#length > this.#view.byteLength) this.#resize(this.#length);
    copyBytes(writer.view, 0, this.#view, this.#tailAt, writer.length);
    this.#tailAt = this.#length;
    this.#tailCount = 0;
    this.#layoutAt = -1;
    this.#dueCount = chunkSamples;
  }

  /** Fills `ownTimes`, `tailLayouts` and `tailRowsAt`. */
  #scanTail(reader: ByteReader): void {
    reader.seek(this.#tailAt);
    for (let row = 0; row < this.#tailCount; row++) {
      ownTimes[row] = reader.f64();
      const length = reader.varint();
      tailLayouts[row] = length > 0 ? readLayout(reader, length) : (tailLayouts[row - 1] as BucketLayout);
      tailRowsAt[row] = reader.skip(reader.varint());
    }
  }

  #decodeTail({ column, index, from, to }: ChunkTarget, { arena }: HistogramRead): void {
    let size = 0;
    for (let row = from; row < to; row++) size += (tailLayouts[row] as BucketLayout).width;
    const cells = arena?.take(size) ?? new Float64Array(size);
    const firstReset = index > 0 && column.has(index - 1) ? this.#firstReset : 0;
    let matrix: HistogramMatrix | undefined;
    for (let row = from, offset = 0; row < to; row++) {
      const layout = tailLayouts[row] as BucketLayout;
      if (matrix?.layout !== layout) matrix = { layout, cells };
      const flags = readRow(this.#view, tailRowsAt[row] as number, layout.width, cells, offset);
      column.setRow(index + row - from, matrix, offset, row === 0 ? flags | firstReset : flags);
      offset += layout.width;
    }
  }
}

/** Puts those of the `rows` samples at `ownTimes` into the column that lie within its `times`. */
function placeRows(
  rows: number,
  times: Float64Array,
  column: HistogramColumn,
  decode: (target: ChunkTarget) => void,
): void {
  const placeOf = (row: number): number => lowerBound(times, 0, column.length, ownTimes[row] as number);
  const from = lowerBound(ownTimes, 0, rows, times[0] as number);
  const to = lowerBound(ownTimes, from, rows, (times[column.length - 1] as number) + 1);
  if (from === to) return;
  const index = placeOf(from);
  const hasFloatsBetween = placeOf(to - 1) - index !== to - 1 - from;
  if (!hasFloatsBetween) {
    decode({ column, index, from, to });
    return;
  }
  const dense = new HistogramColumn(to - from);
  decode({ column: dense, index: 0, from, to });
  for (let row = from; row < to; row++) column.copy(placeOf(row), dense, row - from);
}
