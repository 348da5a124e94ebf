/**
 * Releases up to 0.5.0 store each native histogram whole. In write batches, WAL records and pages alike, that is their number, and
 * then for each the number of floats since the previous one, and the histogram as histogram/codec.ts encodes it.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../base/index.ts';
import { readHistogram, writeHistogram } from '../histogram/codec.ts';
import type { FloatHistogram } from '../histogram/float_histogram.ts';

/** Of a portable block. The bulk commands of 0.5.0 and earlier read only '0.5'. */
export type DataFormat = '0.5' | '0.6';

export function writeWholeHistograms(
  writer: ByteWriter,
  histograms: readonly (FloatHistogram | null)[],
): void {
  writer.varint(histograms.reduce((count, histogram) => (histogram === null ? count : count + 1), 0));
  let next = 0;
  for (const [i, histogram] of histograms.entries()) {
    if (histogram === null) continue;
    writer.varint(i - next);
    writeHistogram(writer, histogram);
    next = i + 1;
  }
}

/** `count` elements, which must be bounded by what was read before. Throws ByteFormatError. */
export function readWholeHistograms(reader: ByteReader, count: number): (FloatHistogram | null)[] {
  const histograms = new Array<FloatHistogram | null>(count).fill(null);
  let next = 0;
  for (let left = reader.varint(); left > 0; left--) {
    const at = next + reader.varint();
    if (at >= count) throw new ByteFormatError(`a histogram at sample ${at} of ${count}`);
    histograms[at] = readHistogram(reader);
    next = at + 1;
  }
  return histograms;
}
