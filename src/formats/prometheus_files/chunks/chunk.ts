/** Decodes a chunk of any encoding. */
import { DamageError } from '../errors.ts';
import type { Samples } from '../samples.ts';
import { BitReader } from './bit_reader.ts';
import { readXor2Chunk, readXorChunk } from './float_chunks.ts';
import { readHistogramChunk } from './histogram_chunks.ts';

/** By the number of the encoding. */
const decoders: readonly (((reader: BitReader, into: Samples) => void) | undefined)[] = [
  undefined,
  readXorChunk,
  (reader, into) => readHistogramChunk(reader, into, true, false),
  (reader, into) => readHistogramChunk(reader, into, false, false),
  readXor2Chunk,
  (reader, into) => readHistogramChunk(reader, into, true, true),
  (reader, into) => readHistogramChunk(reader, into, false, true),
];

/** Appends the samples of `bytes[start, end)`, or throws DamageError and appends nothing. */
export function readChunk(
  encoding: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  into: Samples,
): void {
  const decode = decoders[encoding];
  if (decode === undefined) throw new DamageError(`unsupported chunk encoding ${encoding}`);
  const { length } = into;
  const reader = new BitReader(bytes, start, end);
  try {
    decode(reader, into);
    reader.checkEnd();
  } catch (error) {
    into.truncate(length);
    throw error;
  }
}
