/**
 * JSON written straight as bytes: of an answer with many series or samples most of the time would go into short strings that
 * are put together, then turned into bytes. Numbers and times look as the HTTP API shows them; what repeats is copied.
 */
import { formatFloatJson, formatTimestamp } from '../../lib/model/index.ts';
import { writeDecimal } from './decimal_bytes.ts';

const quote = 0x22;
const backslash = 0x5c;
const firstPrintable = 0x20;
const firstBeyondAscii = 0x7f;
const closingBracket = 0x5d;
const comma = 0x2c;
/** Longer than any number or time. */
const numberBytesMax = 40;
export const wordSlack = 3;

/** The beginning `[time,` of each point of a series. `wordSlack` bytes follow the last. */
export interface PointTexts {
  readonly bytes: Uint8Array;
  readonly ends: Int32Array;
}

const encoder = new TextEncoder();

export class JsonBytes {
  #bytes: Uint8Array<ArrayBuffer>;
  #length = 0;

  constructor(initialBytes: number) {
    this.#bytes = new Uint8Array(initialBytes);
  }

  get length(): number {
    return this.#length;
  }

  /** What was written since the last time, for the caller to keep. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = this.#bytes.slice(0, this.#length);
    this.#length = 0;
    return taken;
  }

  #room(bytes: number): Uint8Array<ArrayBuffer> {
    const needed = this.#length + bytes;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    return this.#bytes;
  }

  /** ASCII, as it is. */
  raw(text: string): void {
    const bytes = this.#room(text.length);
    let at = this.#length;
    for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i);
    this.#length = at;
  }

  copy(from: Uint8Array, start: number, end: number): void {
    const bytes = this.#room(end - start);
    let at = this.#length;
    for (let i = start; i < end; i++) bytes[at++] = from[i] as number;
    this.#length = at;
  }

  /** Repeats the bytes at `[start, end)` since the last `take`. */
  again(start: number, end: number): void {
    const bytes = this.#room(end - start);
    bytes.copyWithin(this.#length, start, end);
    this.#length += end - start;
  }

  /** Puts ASCII in the place of the last byte. */
  replaceLast(text: string): void {
    this.#length--;
    this.raw(text);
  }

  /** Any text as a JSON string. */
  string(text: string): void {
    const bytes = this.#room(text.length + 2);
    let at = this.#length;
    bytes[at++] = quote;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code < firstPrintable || code >= firstBeyondAscii || code === quote || code === backslash) {
        this.#escaped(text);
        return;
      }
      bytes[at++] = code;
    }
    bytes[at++] = quote;
    this.#length = at;
  }

  #escaped(text: string): void {
    const encoded = encoder.encode(JSON.stringify(text));
    this.copy(encoded, 0, encoded.length);
  }

  /** A sample's value in quotes. */
  value(value: number): void {
    const bytes = this.#room(numberBytesMax + 2);
    bytes[this.#length] = quote;
    this.#length = writeValue(value, bytes, this.#length + 1);
    bytes[this.#length++] = quote;
  }

  /** The points `[time,"value"]` of a series with commas between them. There is one at least. */
  points(values: Float64Array, { bytes: times, ends }: PointTexts): void {
    const count = ends.length;
    const bytes = this.#room(times.length + count * (numberBytesMax + 4));
    const source = new DataView(times.buffer, times.byteOffset);
    const target = new DataView(bytes.buffer);
    let at = this.#length;
    let timeAt = 0;
    let textAt = 0;
    let textLength = 0;
    for (let i = 0; i < count; i++) {
      const timeEnd = ends[i] as number;
      copyWords(source, timeAt, timeEnd, target, at);
      at += timeEnd - timeAt;
      timeAt = timeEnd;
      bytes[at++] = quote;
      const value = values[i] as number;
      // Zeros of two signs are equal too.
      if (i > 0 && value === values[i - 1] && value !== 0)
        copyWords(target, textAt, textAt + textLength, target, at);
      else {
        textAt = at;
        textLength = writeValue(value, bytes, at) - at;
      }
      at += textLength;
      bytes[at++] = quote;
      bytes[at++] = closingBracket;
      bytes[at++] = comma;
    }
    this.#length = at - 1;
  }

  /** A sample's time. */
  time(timestampMs: number): void {
    this.raw(formatTimestamp(timestampMs));
  }
}

function writeValue(value: number, bytes: Uint8Array, from: number): number {
  const end = writeDecimal(value, bytes, from);
  if (end >= 0) return end;
  const text = formatFloatJson(value);
  for (let i = 0; i < text.length; i++) bytes[from + i] = text.charCodeAt(i);
  return from + text.length;
}

/** Reads and writes up to `wordSlack` bytes more. */
function copyWords(source: DataView, from: number, to: number, target: DataView, at: number): void {
  for (let i = from; i < to; i += 4) target.setInt32(at + i - from, source.getInt32(i, true), true);
}
