/** The compressed form of a series' out-of-order samples, in head snapshots and transfers. docs/formats/wal-frame.md has the layout. */
import { ByteFormatError, type ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import { HistogramColumn } from '../../../lib/model/index.ts';
import { chunkSamplesMax, decodeHistogramChunk, encodeHistogramChunk } from '../codec/histogram_chunk.ts';
import { decodeTimestamps, encodeTimestamps } from '../codec/timestamps.ts';
import { decodeValues, encodeValues } from '../codec/values.ts';
import type { SampleColumn } from './sample_column.ts';

const chunk = new ByteWriter();

export function writeColumn(
  { times, epochs, values, histograms, count }: SampleColumn,
  into: ByteWriter,
): void {
  into.varint(count);
  for (let from = 0; from < count; from += chunkSamplesMax) {
    const to = Math.min(count, from + chunkSamplesMax);
    chunk.reset();
    encodeTimestamps(times, from, to, chunk);
    encodeValues(epochs, from, to, chunk);
    encodeValues(values, from, to, chunk);
    if (histograms !== undefined) encodeHistogramChunk(histograms, from, to, chunk);
    into.block(chunk.bytes.subarray(0, chunk.length));
  }
}

/** Replaces what `into` holds. Throws ByteFormatError. */
export function readColumn(reader: ByteReader, into: SampleColumn): void {
  const count = reader.varint();
  if (count > reader.remaining * chunkSamplesMax)
    throw new ByteFormatError(`too few bytes for ${count} samples`);
  into.clear();
  into.reserve(count);
  for (let index = 0; index < count; index += chunkSamplesMax) {
    const length = Math.min(chunkSamplesMax, count - index);
    const bytes = reader.block();
    let at = decodeTimestamps(bytes, 0, length, into.times, index);
    at = decodeValues(bytes, at, length, into.epochs, index);
    at = decodeValues(bytes, at, length, into.values, index, into.words);
    if (at === bytes.length) continue;
    into.histograms ??= new HistogramColumn(count);
    decodeHistogramChunk(bytes.subarray(at), { column: into.histograms, index, from: 0, to: length });
  }
  into.count = count;
}
