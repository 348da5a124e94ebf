/** The native histograms of one series in a page: a chunk for every `chunkSamplesMax` samples, each after its length. */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import {
  HistogramColumn,
  HistogramFlag,
  PackedHistograms,
  readWholeHistograms,
} from '../../../lib/model/index.ts';
import {
  chunkSamplesMax,
  decodeHistogramChunk,
  encodeHistogramChunk,
  type HistogramRead,
} from '../codec/histogram_chunk.ts';
import { histogramsVersion } from './layout.ts';

/** Only the samples `[from, to)` are needed. The others may come as floats. */
export interface HistogramRange extends HistogramRead {
  readonly from: number;
  readonly to: number;
}

const chunk = new ByteWriter(4096);

export function encodeHistograms(given: HistogramColumn, out: ByteWriter): void {
  const histograms = hasExactLayouts(given)
    ? given
    : HistogramColumn.of(PackedHistograms.ofColumn(given).toArray());
  for (let from = 0; from < histograms.length; from += chunkSamplesMax) {
    chunk.reset();
    encodeHistogramChunk(histograms, from, Math.min(histograms.length, from + chunkSamplesMax), chunk);
    out.block(chunk.bytes.subarray(0, chunk.length));
  }
}

/** False for query results, which share wider layouts, and for imported histograms whose spans contradict their buckets. */
function hasExactLayouts({ matrices, flags }: HistogramColumn): boolean {
  return matrices.every(
    (matrix, i) =>
      matrix === null || (((flags[i] as number) & HistogramFlag.Compact) === 0 && matrix.layout.matchesSpans),
  );
}

/** Throws ByteFormatError. */
export function decodeHistograms(
  bytes: Uint8Array,
  version: number,
  samples: number,
  range: HistogramRange,
): HistogramColumn {
  const reader = new ByteReader(bytes);
  try {
    if (version < histogramsVersion) return HistogramColumn.of(readWholeHistograms(reader, samples));
    const column = new HistogramColumn(samples);
    for (let start = 0; start < range.to; start += chunkSamplesMax) {
      const encoded = reader.block();
      const from = Math.max(0, range.from - start);
      const to = Math.min(chunkSamplesMax, range.to - start);
      if (from < to) decodeHistogramChunk(encoded, { column, index: start + from, from, to }, range);
    }
    return column;
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw new ByteFormatError(`histograms: ${cause.message}`, { cause });
  }
}
