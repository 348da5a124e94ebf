/**
 * Releases up to 0.5.0 store each native histogram whole. In write batches, WAL records and pages alike, that is their number, and
 * then for each the number of floats since the previous one, and the histogram as histogram/codec.ts encodes it.
 */
import { ByteFormatError, type ByteReader } from '../../base/index.ts';
import { readHistogram } from '../histogram/codec.ts';
import type { FloatHistogram } from '../histogram/float_histogram.ts';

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
