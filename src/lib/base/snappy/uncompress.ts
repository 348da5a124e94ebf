/**
 * The snappy block format (google/snappy, format_description.txt). Reading is done here, strictly, because bodies come
 * from anyone: the size is checked before anything is allocated, every element must stay inside input and output, and
 * the output must come out exactly as long as announced.
 */
import { CodedError } from '../errors.ts';

/** The densest element is a 3-byte copy of 64 bytes; a body that announces more than this ratio lies. */
const expansionMax = 22;
const sizeVarintBytesMax = 5;
/** The tag of a 64-byte copy with a two-byte offset. */
const longestCopyTag = 0xfe;
/** From here on one call beats a loop. */
const longCopyBytes = 128;
/** A longer literal has its length after its tag. */
const shortLiteralBytesMax = 60;
/** The most that a short element reads or writes: its tag and 64 bytes. */
const marginBytes = 65;

export class SnappySizeError extends Error {}

/**
 * Into `scratch` when that is long enough: the result is then the beginning of it. Throws SnappySizeError
 * beyond `sizeMax` bytes, and CodedError `snappy_corrupt`.
 */
export function snappyUncompress(
  input: Uint8Array,
  sizeMax: number,
  scratch?: Uint8Array<ArrayBuffer>,
): Uint8Array<ArrayBuffer> {
  const { size, bytes } = readSize(input);
  if (size > sizeMax) throw new SnappySizeError(`uncompresses to ${size} bytes, the limit is ${sizeMax}`);
  if (size > input.length * expansionMax) {
    throw corrupt(`${input.length} bytes can't uncompress to the ${size} announced`);
  }
  const output =
    scratch !== undefined && scratch.length >= size ? scratch.subarray(0, size) : new Uint8Array(size);
  const outAt = readElements(input, bytes, output);
  if (outAt !== size) throw corrupt(`${outAt} bytes came out, ${size} were announced`);
  return output;
}

/** The size that a block announces, or 0 if it is certain to be corrupt. */
export function snappySize(input: Uint8Array): number {
  try {
    const { size } = readSize(input);
    return size > input.length * expansionMax ? 0 : size;
  } catch {
    return 0;
  }
}

/** Reads the elements from `from` on; returns how much came out. Makes no object per element: there are millions. */
function readElements(input: Uint8Array, from: number, output: Uint8Array): number {
  const size = output.length;
  const inputView = new DataView(input.buffer, input.byteOffset, input.byteLength);
  const outputView = new DataView(output.buffer, output.byteOffset, output.byteLength);
  let at = from;
  let outAt = 0;
  const inputEnd = input.length;
  while (at < inputEnd) {
    // Far from both ends, a short element needs no check of its length. All others, and all faults, are handled below.
    while (at + marginBytes <= inputEnd && outAt + marginBytes <= size) {
      const head = inputView.getInt32(at, true);
      const kind = head & 3;
      let length = ((head & 0xff) >> 2) + 1;
      if (kind === 0) {
        if (length > shortLiteralBytesMax) break;
        moveShort(inputView, at + 1, outputView, outAt, length);
        at += 1 + length;
      } else {
        let offset = (head >> 8) & 0xffff;
        if (kind === 1) {
          offset = ((head & 0xe0) << 3) | (offset & 0xff);
          length = ((head >> 2) & 7) + 4;
        }
        if (kind === 3 || offset < wordBytes || offset > outAt) break;
        moveShort(outputView, outAt - offset, outputView, outAt, length);
        at += 1 + kind;
      }
      outAt += length;
    }
    if (at === inputEnd) break;
    const tag = input[at] as number;
    const kind = tag & 3;
    if (kind === 0) {
      const short = tag >> 2;
      const extra = short < 60 ? 0 : short - 59;
      const length = extra === 0 ? short + 1 : readUint(input, at + 1, extra) + 1;
      const start = at + 1 + extra;
      if (start + length > input.length || outAt + length > size)
        throw corrupt('a literal runs over the end');
      moveLiteral(inputView, start, outputView, outAt, length, Math.min(input.length - start, size - outAt));
      at = start + length;
      outAt += length;
      continue;
    }
    const extra = kind === 3 ? 4 : kind;
    const high = kind === 1 ? (tag >> 5) << 8 : 0;
    const offset = high + (kind === 2 ? readTwo(input, at + 1) : readUint(input, at + 1, extra));
    let length = kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1;
    at += 1 + extra;
    // One element has 64 bytes at most: a longer copy comes as several, one behind the other.
    if (tag === longestCopyTag)
      for (
        ;
        at < input.length && ((input[at] as number) & 3) === 2 && readTwo(input, at + 1) === offset;
        at += 3
      )
        length += ((input[at] as number) >> 2) + 1;
    if (offset === 0 || offset > outAt) throw corrupt(`a copy reaches ${offset} bytes back at ${outAt}`);
    if (outAt + length > size) throw corrupt('a copy runs over the end');
    if (length > longCopyBytes && length <= offset)
      output.copyWithin(outAt, outAt - offset, outAt - offset + length);
    else moveCopy(outputView, outAt, offset, length, size - outAt);
    outAt += length;
  }
  return outAt;
}

function corrupt(reason: string): CodedError {
  return new CodedError('snappy_corrupt', `not a valid snappy block: ${reason}`);
}

function readSize(input: Uint8Array): { size: number; bytes: number } {
  let size = 0;
  for (let i = 0; i < sizeVarintBytesMax; i++) {
    const byte = input[i];
    if (byte === undefined) throw corrupt('it ends within its length');
    size += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) {
      if (size > 0xffff_ffff) break;
      return { size, bytes: i + 1 };
    }
  }
  throw corrupt('its length exceeds 32 bits');
}

/** Most copies have a two-byte offset. */
function readTwo(input: Uint8Array, at: number): number {
  if (at + 2 > input.length) throw corrupt('it ends within an element');
  return (input[at] as number) | ((input[at + 1] as number) << 8);
}

/** Little-endian, `count` bytes. */
function readUint(input: Uint8Array, at: number, count: number): number {
  if (at + count > input.length) throw corrupt('it ends within an element');
  let value = 0;
  for (let i = count - 1; i >= 0; i--) value = value * 256 + (input[at + i] as number);
  return value;
}

/** Below this length a loop beats a call. */
const loopBytesMax = 64;
/** Bytes moved at a time, as BigInts that are never allocated. Later output overwrites any excess of the last move. */
const wordBytes = 8;

/** Moves 16 or 64 bytes. The processor would mispredict the end of a loop, which costs more than the excess. */
function moveShort(input: DataView, from: number, output: DataView, to: number, length: number): void {
  output.setBigInt64(to, input.getBigInt64(from, true), true);
  output.setBigInt64(to + 8, input.getBigInt64(from + 8, true), true);
  if (length <= 16) return;
  output.setBigInt64(to + 16, input.getBigInt64(from + 16, true), true);
  output.setBigInt64(to + 24, input.getBigInt64(from + 24, true), true);
  output.setBigInt64(to + 32, input.getBigInt64(from + 32, true), true);
  output.setBigInt64(to + 40, input.getBigInt64(from + 40, true), true);
  output.setBigInt64(to + 48, input.getBigInt64(from + 48, true), true);
  output.setBigInt64(to + 56, input.getBigInt64(from + 56, true), true);
}

/** `room` is what both views have left. Their `byteLength` would be a call each time. */
function moveLiteral(
  input: DataView,
  from: number,
  output: DataView,
  to: number,
  length: number,
  room: number,
): void {
  if (length > loopBytesMax) {
    const bytes = new Uint8Array(input.buffer, input.byteOffset + from, length);
    new Uint8Array(output.buffer, output.byteOffset + to, length).set(bytes);
    return;
  }
  if (length + wordBytes > room) {
    for (let i = 0; i < length; i++) output.setUint8(to + i, input.getUint8(from + i));
    return;
  }
  for (let i = 0; i < length; i += wordBytes)
    output.setBigInt64(to + i, input.getBigInt64(from + i, true), true);
}

/** Source and target may overlap: then the bytes just written repeat. */
function moveCopy(output: DataView, to: number, offset: number, length: number, room: number): void {
  if (offset < wordBytes || length + wordBytes > room) {
    for (let i = 0; i < length; i++) output.setUint8(to + i, output.getUint8(to + i - offset));
    return;
  }
  for (let i = 0; i < length; i += wordBytes)
    output.setBigInt64(to + i, output.getBigInt64(to + i - offset, true), true);
}
