/**
 * An exposition that says the same as the last one but for its values, as nearly all do. Of the last one is kept what each
 * line has that lines before it have not; so a line is compared mostly with its neighbours, in memory that was just read, and
 * nothing is noted for it but its value. Whatever differs, in whatever way, is left to the reader of the format.
 *
 * ```
 * marks, of 16 bits:
 * | 0xffff |                             the next line of metadata
 * | 0xfffe | line: 32 bits |             that line of metadata
 * | 0xfffd | length |                    another comment, which is kept as a whole
 * | 2 × begin + is dropped | middle | end | back |
 *         a sample: its series begins as that of the sample before and ends as that of the one so many samples back, which
 *         mostly has the same labels, for so many bytes; those between are kept
 * ```
 */
import { ByteWriter } from '../../../lib/base/index.ts';
import { setNormalNaN } from '../../../lib/model/index.ts';
import { braceOpen, hash, lineEnd, lineFeed, space, tab } from './ascii.ts';
import { parseFloatBytes } from './number.ts';

const nextLine = 0xffff;
const anyLine = 0xfffe;
const comment = 0xfffd;
const seriesBytesMax = 0x7ffd;
/** A series can refer to an earlier one with the same labels only if that is at most this many samples back. */
const backMax = 0xffff;
/** Beyond, reading would hold the thread, and what is kept would be large. */
export const templateBytesMax: number = 4 * 1024 * 1024;
/** Below this a number of ours is as exact as its digits, and so is its quotient by a power of ten up to the 22nd. */
const mantissaMax = 2 ** 53;
const decimalsMax = 22;
const zero = 0x30;
const nine = 0x39;
const dot = 0x2e;
const minus = 0x2d;
const powersOfTen = Float64Array.from({ length: decimalsMax + 1 }, (_, exponent) => Number(`1e${exponent}`));

/** Knows lines of metadata by number. */
export interface KnownLines {
  /** -1 when it is not known. */
  lineOf(body: Uint8Array, start: number, end: number): number;
  /** Where the line ends in the body if it stands at `at`, otherwise -1. */
  lineEndIn(line: number, body: DataView, at: number): number;
  /** Frees what `lineEndIn` does not need. */
  rest(): void;
}

/** Knows the series of the last exposition in their order. */
export interface KnownSeries {
  /** Where the next one ends in the body if it stands at `at`, otherwise -1. */
  pass(body: Uint8Array, at: number): number;
  /** Whether the one that was passed last is dropped by relabeling. */
  readonly isDropped: boolean;
  /** Frees memory that will not be needed for a long time. */
  rest(): void;
}

export class ExpositionTemplate {
  readonly #marks: Uint16Array;
  /** What is kept of the series, one behind the other. */
  readonly #middles: DataView;
  readonly #lines: KnownLines;
  /** Samples, and those of them that are kept. */
  readonly scraped: number;
  readonly kept: number;

  private constructor(
    marks: Uint16Array,
    middles: Uint8Array<ArrayBuffer>,
    lines: KnownLines,
    counts: { readonly scraped: number; readonly kept: number },
  ) {
    this.#marks = marks;
    this.#middles = new DataView(middles.buffer);
    this.#lines = lines;
    this.scraped = counts.scraped;
    this.kept = counts.kept;
  }

  /**
   * Builds the template of an exposition that parsed without errors. Returns undefined if it has anything but known
   * lines and samples without timestamps.
   */
  static of(body: Uint8Array, lines: KnownLines, series: KnownSeries): ExpositionTemplate | undefined {
    const marks: number[] = [];
    const middles = new ByteWriter(1024);
    const number = new Float64Array(1);
    const counts = { scraped: 0, kept: 0 };
    const neighbours = new Neighbours(body);
    let [nextKnown, lastAt, lastEnd] = [0, 0, 0];
    for (let at = 0; at < body.length;) {
      if (body[at] === hash) {
        const end = lineEnd(body, at);
        const line = lines.lineOf(body, at, end);
        if (line === nextKnown) marks.push(nextLine);
        else if (line >= 0) marks.push(anyLine, line & 0xffff, line >>> 16);
        else {
          if (end - at > seriesBytesMax) return undefined;
          marks.push(comment, end - at);
          middles.raw(body.subarray(at, end));
        }
        if (line >= 0) nextKnown = line + 1;
        at = end + 1;
        continue;
      }
      const end = series.pass(body, at);
      const to = end < 0 || body[end] !== space ? -1 : readValue(body, end + 1, number, 0);
      if (to < 0 || end - at > seriesBytesMax) return undefined;
      const { back, tail } = neighbours.add(at, end);
      const shorter = Math.min(end - at - tail, lastEnd - lastAt);
      let begin = 0;
      while (begin < shorter && body[at + begin] === body[lastAt + begin]) begin++;
      marks.push(begin * 2 + (series.isDropped ? 1 : 0), end - at - begin - tail, tail, back);
      middles.raw(body.subarray(at + begin, end - tail));
      counts.scraped++;
      if (!series.isDropped) counts.kept++;
      [lastAt, lastEnd, at] = [at, end, to + 1];
    }
    const kept = middles.bytes.slice(0, middles.length);
    return new ExpositionTemplate(Uint16Array.from(marks), kept, lines, counts);
  }

  /**
   * Writes the values that are kept to `values`, where there is room for one more. False when the body says anything else than
   * the one before did, or in another way.
   */
  read(body: Uint8Array, values: Float64Array): boolean {
    const marks = this.#marks;
    const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
    if (ends.length < this.scraped) ends = new Uint32Array(this.scraped * 2);
    let [at, lastAt, middleAt, sample, kept, line] = [0, 0, 0, 0, 0, 0];
    for (let i = 0; i < marks.length;) {
      const mark = marks[i++] as number;
      if (mark >= comment) {
        let end: number;
        if (mark === comment) {
          const length = marks[i++] as number;
          end = at + length;
          if (end > body.length || !isSame(view, at, this.#middles, middleAt, length)) return false;
          middleAt += length;
        } else {
          if (mark === anyLine) line = (marks[i++] as number) + (marks[i++] as number) * 0x10000;
          end = this.#lines.lineEndIn(line++, view, at);
        }
        if (end < 0 || (end < body.length && body[end] !== lineFeed)) return false;
        at = end + 1;
        continue;
      }
      const begin = mark >>> 1;
      const middle = marks[i++] as number;
      const tail = marks[i++] as number;
      const back = marks[i++] as number;
      const end = at + begin + middle + tail;
      if (end >= body.length || body[end] !== space) return false;
      if (!isSame(view, at, view, lastAt, begin)) return false;
      if (!isSame(view, at + begin, this.#middles, middleAt, middle)) return false;
      if (!isSame(view, end - tail, view, (ends[sample - back] as number) - tail, tail)) return false;
      middleAt += middle;
      lastAt = at;
      ends[sample++] = end;
      at = readValue(body, end + 1, values, kept) + 1;
      if (at === 0) return false;
      kept += (mark & 1) ^ 1;
    }
    return at >= body.length;
  }
}

/** Where the series of the exposition at hand end, by sample. */
let ends = new Uint32Array(1024);

/** Finds for each series one before it that ends alike: the last with the same labels, whatever its name, or its neighbour. */
class Neighbours {
  readonly #body: Buffer;
  /** By the labels: which sample had them last. */
  readonly #samples = new Map<string, number>();
  #count = 0;
  #last = '';

  constructor(body: Uint8Array) {
    this.#body = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  }

  /** How many samples back it is, and how many bytes both have at their ends. */
  add(start: number, end: number): { readonly back: number; readonly tail: number } {
    const series = this.#body.toString('latin1', start, end);
    const last = this.#last;
    const sample = this.#count++;
    this.#last = series;
    const brace = series.indexOf('{');
    if (brace >= 0) {
      const labels = series.slice(brace);
      const back = sample - (this.#samples.get(labels) ?? Number.NEGATIVE_INFINITY);
      this.#samples.set(labels, sample);
      if (back <= backMax) return { back, tail: labels.length };
    }
    let tail = 0;
    while (tail < series.length && series.at(-1 - tail) === last.at(-1 - tail)) tail++;
    return { back: Math.min(1, sample), tail };
  }
}

/** Whether so many bytes are the same. They mostly are, so all are looked at before anything is decided. */
function isSame(a: DataView, atA: number, b: DataView, atB: number, length: number): boolean {
  if (length < 8) {
    for (let i = 0; i < length; i++) if (a.getUint8(atA + i) !== b.getUint8(atB + i)) return false;
    return true;
  }
  // The last eight may overlap those before.
  const last = length - 8;
  let other = 0;
  for (let i = 0; i < last; i += 8) {
    other |= a.getInt32(atA + i, true) ^ b.getInt32(atB + i, true);
    other |= a.getInt32(atA + i + 4, true) ^ b.getInt32(atB + i + 4, true);
  }
  other |= a.getInt32(atA + last, true) ^ b.getInt32(atB + last, true);
  return (other | (a.getInt32(atA + last + 4, true) ^ b.getInt32(atB + last + 4, true))) === 0;
}

/** Reads a value behind which the line ends; returns where that is, or -1. */
function readValue(body: Uint8Array, start: number, values: Float64Array, index: number): number {
  const isNegative = body[start] === minus;
  let at = isNegative ? start + 1 : start;
  let mantissa = 0;
  let digits = 0;
  let decimals = 0;
  let byte = body[at];
  while (byte !== undefined && byte >= zero && byte <= nine) {
    mantissa = mantissa * 10 + (byte - zero);
    digits++;
    byte = body[++at];
  }
  if (byte === dot) {
    const from = at;
    byte = body[++at];
    while (byte !== undefined && byte >= zero && byte <= nine) {
      mantissa = mantissa * 10 + (byte - zero);
      byte = body[++at];
    }
    decimals = at - from - 1;
    digits += decimals;
  }
  if (byte !== lineFeed || digits === 0 || mantissa >= mantissaMax || decimals > decimalsMax)
    return readAnyValue(body, start, values, index);
  const magnitude = decimals === 0 ? mantissa : mantissa / (powersOfTen[decimals] as number);
  values[index] = isNegative ? -magnitude : magnitude;
  return at;
}

const work = new Float64Array(1);

function readAnyValue(body: Uint8Array, start: number, values: Float64Array, index: number): number {
  let end = start;
  for (let byte = body[end]; byte !== lineFeed; byte = body[++end])
    if (byte === undefined || byte === space || byte === tab || byte === braceOpen) return -1;
  if (!parseFloatBytes(body, start, end, work)) return -1;
  const value = work[0] as number;
  if (Number.isNaN(value)) setNormalNaN(values, index);
  else values[index] = value;
  return end;
}
