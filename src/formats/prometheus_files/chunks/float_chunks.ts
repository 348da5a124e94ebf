/** The XOR and XOR2 chunk encodings. */
import { staleNaNWords } from '../../../lib/model/index.ts';
import type { Samples } from '../samples.ts';
import type { BitReader } from './bit_reader.ts';
import { StartTimes } from './start_times.ts';
import { XorFloat } from './xor_float.ts';

const [staleLow, staleHigh] = staleNaNWords;
/** Widths of a timestamp's delta of deltas, by the number of leading one bits. */
const xorWidths = [0, 14, 17, 20, 64];
const xor2Widths = [0, 0, 13, 20, 64, 0];

export function readXorChunk(reader: BitReader, into: Samples): void {
  const count = reader.bits(16);
  into.reserve(count);
  const { timestamps, words, length: first } = into;
  const value = new XorFloat();
  let timeMs = 0;
  let deltaMs = 0;
  for (let i = 0; i < count; i++) {
    if (i === 0) {
      timeMs = reader.varint();
      value.readWhole(reader);
    } else {
      if (i === 1) deltaMs = reader.uvarint();
      else if (reader.bit() === 1) deltaMs += reader.skewed(xorWidths[1 + reader.ones(3)] as number);
      timeMs += deltaMs;
      value.readNext(reader);
    }
    timestamps[first + i] = timeMs;
    words[2 * (first + i)] = value.low;
    words[2 * (first + i) + 1] = value.high;
  }
  into.length = first + count;
}

export function readXor2Chunk(reader: BitReader, into: Samples): void {
  const count = reader.bits(16);
  const startTimes = new StartTimes(reader.bits(8));
  // Staleness markers have codes of their own and never become the value that the next one is compared with.
  let value = new XorFloat();
  let timeMs = 0;
  let deltaMs = 0;
  for (let i = 0; i < count; i++) {
    let isStale = false;
    if (i === 0) {
      timeMs = reader.varint();
      value.readWhole(reader);
      isStale = value.isStale;
      if (isStale) value = new XorFloat();
    } else if (i === 1) {
      deltaMs = reader.uvarint();
      isStale = readXor2Value(reader, value);
    } else {
      const control = reader.ones(5);
      const width = xor2Widths[control] as number;
      if (width > 0) {
        deltaMs += reader.signed(width);
        isStale = readXor2Value(reader, value);
      } else if (control === 1) value.readChange(reader, reader.bit() === 1);
      else isStale = control === 5;
    }
    timeMs += deltaMs;
    const startMs = startTimes.read(reader, i, timeMs);
    into.addFloat(timeMs, isStale ? staleHigh : value.high, isStale ? staleLow : value.low, startMs);
  }
}

/** Returns whether the sample is a staleness marker. */
function readXor2Value(reader: BitReader, value: XorFloat): boolean {
  const control = reader.ones(3);
  if (control === 1 || control === 2) value.readChange(reader, control === 2);
  return control === 3;
}
