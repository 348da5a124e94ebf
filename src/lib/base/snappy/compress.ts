/** Snappy block compression. It takes most of the time of sending samples, so the native library is used where it exists. */
import { createRequire } from 'node:module';
import { ByteWriter } from '../bytes.ts';

type Compress = (bytes: Uint8Array) => Uint8Array<ArrayBuffer>;

const hashBits = 14;
const matchBytesMin = 4;
const copyBytesMax = 64;
const offsetMax = 0xffff;
/** A longer literal has its length in a byte behind the tag. */
const shortLiteralBytesMax = 60;
const literalBytesMax = 256;

let chosen: Compress | undefined;

export function snappyCompress(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  chosen ??= loadNative() ?? compressPortably;
  return chosen(bytes);
}

function loadNative(): Compress | undefined {
  try {
    const compress: Compress = createRequire(import.meta.url)('snappy').compressSync;
    // The library's own buffers cannot be transferred to another thread.
    return (bytes) => new Uint8Array(compress(bytes));
  } catch {
    return undefined;
  }
}

/** Greedy: copies from the last position that began with the same four bytes. */
export function compressPortably(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const lastSeen = new Uint32Array(1 << hashBits);
  const writer = new ByteWriter();
  writer.varint(bytes.length);
  let literalFrom = 0;
  for (let at = 1; at + matchBytesMin <= bytes.length; at = Math.max(at + 1, literalFrom)) {
    const word = view.getInt32(at, true);
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - hashBits);
    const from = lastSeen[slot] as number;
    lastSeen[slot] = at;
    const offset = at - from;
    if (offset > offsetMax || view.getInt32(from, true) !== word) continue;
    let length = matchBytesMin;
    while (length < copyBytesMax && bytes[from + length] === bytes[at + length]) length++;
    writeLiterals(writer, bytes, literalFrom, at);
    writer.u8(((length - 1) << 2) | 2);
    writer.u8(offset & 0xff);
    writer.u8(offset >> 8);
    literalFrom = at + length;
  }
  writeLiterals(writer, bytes, literalFrom, bytes.length);
  return writer.finish();
}

function writeLiterals(writer: ByteWriter, bytes: Uint8Array, from: number, to: number): void {
  for (let at = from; at < to;) {
    const length = Math.min(to - at, literalBytesMax);
    writer.u8(Math.min(length - 1, shortLiteralBytesMax) << 2);
    if (length > shortLiteralBytesMax) writer.u8(length - 1);
    for (const end = at + length; at < end; at++) writer.u8(bytes[at] as number);
  }
}
