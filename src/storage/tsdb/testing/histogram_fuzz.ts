/** Feeds damaged bytes to each decoder of stored histograms. It may return anything, or throw an error that leads to a repair. */
import {
  ByteFormatError,
  ByteReader,
  ByteWriter,
  type Random,
  seededRandom,
} from '../../../lib/base/index.ts';
import { HistogramColumn, PackedHistograms } from '../../../lib/model/index.ts';
import { HistogramSamples } from '../memory/histogram_samples.ts';
import { decodeHistograms, encodeHistograms } from '../page/histograms.ts';
import { histogramsVersion } from '../page/layout.ts';
import { histogramSeries } from './histogram_series.ts';

const count = 40;
const times = Float64Array.from({ length: count }, (_, i) => i);

/** Returns how many inputs were refused, of three times `rounds`. */
export function fuzzHistograms(seed: number, rounds: number): number {
  const random = seededRandom(seed);
  const samples = histogramSeries(seed, count);
  const packed = PackedHistograms.of(samples);
  const [record, page, snapshot] = [new ByteWriter(), new ByteWriter(), new ByteWriter()];
  packed.write(record);
  encodeHistograms(HistogramColumn.of(samples), page);
  headOf(packed).write(snapshot);
  let refused = 0;
  const attempt = <T>(decode: () => T): T | undefined => {
    try {
      return decode();
    } catch (error) {
      if (!(error instanceof ByteFormatError)) throw error;
      refused++;
      return undefined;
    }
  };
  for (let round = 0; round < rounds; round++) {
    // The head must be able to store whatever a record has passed on.
    const read = attempt(() => PackedHistograms.read(new ByteReader(damaged(record, random)), count));
    if (read !== undefined) headOf(read).read(times, count);
    const range = { from: random.below(count), to: count, skipsBuckets: round % 4 === 0 };
    attempt(() => decodeHistograms(damaged(page, random), histogramsVersion, count, range).toArray());
    attempt(() => HistogramSamples.read(new ByteReader(damaged(snapshot, random)), 0).read(times, count));
  }
  return refused;
}

function headOf(packed: PackedHistograms): HistogramSamples {
  const head = new HistogramSamples(0);
  for (let i = 0; i < count; i++) if (packed.has(i)) head.append(i, packed, i);
  return head;
}

function damaged(written: ByteWriter, random: Random): Uint8Array {
  const bytes = written.finish();
  for (let left = 1 + random.below(3); left > 0; left--) {
    const at = random.below(bytes.length);
    if (random.below(2) === 0) bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
    else bytes.fill(random.below(2) === 0 ? 0xff : random.below(256), at, at + 1 + random.below(8));
  }
  return random.below(10) === 0 ? bytes.subarray(0, random.below(bytes.length)) : bytes;
}
