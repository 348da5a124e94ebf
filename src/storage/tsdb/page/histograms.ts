/**
 * The native histograms of one series in a page: their number, then for each how far its sample lies after that of
 * the one before, and the histogram as model writes it. Samples between are floats.
 */
import { ByteFormatError, ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import { HistogramColumn, readHistogram, writeHistogram } from '../../../lib/model/index.ts';
import { PageFormatError } from '../codec/page_format_error.ts';

/** Appends those of samples `[from, to)`. */
export function encodeHistograms(
  histograms: HistogramColumn,
  from: number,
  to: number,
  out: ByteWriter,
): void {
  let count = 0;
  for (let i = from; i < to; i++) if (histograms.has(i)) count++;
  out.varint(count);
  let previous = from - 1;
  for (let i = from; i < to; i++) {
    const histogram = histograms.at(i);
    if (histogram === null) continue;
    out.varint(i - previous - 1);
    writeHistogram(out, histogram);
    previous = i;
  }
}

/** Throws PageFormatError. */
export function decodeHistograms(bytes: Uint8Array, at: number, samples: number): HistogramColumn {
  const decoded = new HistogramColumn(samples);
  const reader = new ByteReader(bytes.subarray(at));
  try {
    let sample = -1;
    for (let left = reader.varint(); left > 0; left--) {
      sample += 1 + reader.varint();
      if (sample >= samples) throw new PageFormatError(`histogram at sample ${sample} of ${samples}`);
      decoded.set(sample, readHistogram(reader));
    }
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw new PageFormatError(`histograms: ${cause.message}`, { cause });
  }
  return decoded;
}
