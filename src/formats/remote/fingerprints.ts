/**
 * A fingerprint stands for the label fields of a remote write 1.0 series on their way to the worker that has them cached. It is
 * their SipHash-1-3 of 128 bits (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012) under a key of that
 * worker, so no sender can make two series collide.
 */
import { ProtoReader } from './proto_reader.ts';
import { ProtoWriter } from './proto_writer.ts';

export const fingerprintBytes = 16;
/** The tag of a field that only Torchring's parts have: a fingerprint, then the other fields of the series. */
export const fingerprintedSeries = 0x7a;

const requestSeries = 0x0a;
const seriesLabel = 0x0a;
const wordBytes = 8;
const finalRounds = 3;

/**
 * SipHash's four words. V8 compiles BigInt arithmetic to machine words only while no BigInt is passed to a function or carried
 * to a loop's next turn. Otherwise it allocates each, which takes eight times as long.
 */
const state = new DataView(new ArrayBuffer(4 * wordBytes));
/** The input's last word, then zeros: a final round is the same as absorbing a zero. */
const ending = new DataView(new ArrayBuffer((1 + finalRounds) * wordBytes));

/** One round for each word. */
function absorb(input: DataView, start: number, end: number): void {
  for (let at = start; at < end; at += wordBytes) {
    const word = input.getBigUint64(at, true);
    let b = state.getBigUint64(8, true);
    let d = BigInt.asUintN(64, state.getBigUint64(24, true) ^ word);
    let a = BigInt.asUintN(64, state.getBigUint64(0, true) + b);
    let c = BigInt.asUintN(64, state.getBigUint64(16, true) + d);
    b = BigInt.asUintN(64, ((b << 13n) | (b >> 51n)) ^ a);
    d = BigInt.asUintN(64, ((d << 16n) | (d >> 48n)) ^ c);
    a = BigInt.asUintN(64, ((a << 32n) | (a >> 32n)) + d);
    c = BigInt.asUintN(64, c + b);
    state.setBigUint64(0, BigInt.asUintN(64, a ^ word), true);
    state.setBigUint64(8, BigInt.asUintN(64, ((b << 17n) | (b >> 47n)) ^ c), true);
    state.setBigUint64(16, BigInt.asUintN(64, (c << 32n) | (c >> 32n)), true);
    state.setBigUint64(24, BigInt.asUintN(64, ((d << 21n) | (d >> 43n)) ^ a), true);
  }
}

/** Computes one half of the result. `mark` is added to the state's word at `markAt` first. */
function squeeze(markAt: number, mark: number, result: DataView, at: number): void {
  state.setInt32(markAt, state.getInt32(markAt, true) ^ mark, true);
  absorb(ending, wordBytes, (1 + finalRounds) * wordBytes);
  const first = state.getBigUint64(0, true) ^ state.getBigUint64(8, true);
  const second = state.getBigUint64(16, true) ^ state.getBigUint64(24, true);
  result.setBigUint64(at, BigInt.asUintN(64, first ^ second), true);
}

/** The specification's constants, with the mark of a 128-bit result. */
const initialWords = [
  0x736f6d6570736575n,
  0x646f72616e646f6dn ^ 0xeen,
  0x6c7967656e657261n,
  0x7465646279746573n,
];

export class Fingerprinter {
  /** The last fingerprint. */
  readonly result: DataView = new DataView(new ArrayBuffer(fingerprintBytes));
  readonly #initial = new DataView(new ArrayBuffer(state.byteLength));

  /** `key` has 16 bytes. */
  constructor(key: Uint8Array) {
    const view = new DataView(key.buffer, key.byteOffset, key.length);
    for (const [i, word] of initialWords.entries())
      this.#initial.setBigUint64(i * wordBytes, word ^ view.getBigUint64((i % 2) * wordBytes, true), true);
  }

  take(input: DataView, start: number, end: number): void {
    for (let at = 0; at < 4 * wordBytes; at += wordBytes)
      state.setBigUint64(at, this.#initial.getBigUint64(at, true), true);
    const restAt = end - ((end - start) % wordBytes);
    absorb(input, start, restAt);
    ending.setFloat64(0, 0);
    for (let at = restAt; at < end; at++) ending.setUint8(at - restAt, input.getUint8(at));
    ending.setUint8(wordBytes - 1, end - start);
    absorb(ending, 0, wordBytes);
    squeeze(2 * wordBytes, 0xee, this.result, 0);
    squeeze(wordBytes, 0xdd, this.result, wordBytes);
  }
}

/** Moves the cursor past the label fields at the start of a series. */
export function skipLabels(reader: ProtoReader, end: number): void {
  const { bytes } = reader;
  while (reader.at < end && bytes[reader.at] === seriesLabel) {
    reader.at++;
    reader.seek(reader.window(end));
  }
}

const keptBytesMax = 4 << 20;
/** Writing is synchronous, so all parts of a thread share it. */
let writer = new ProtoWriter();

/**
 * The part with fingerprints in place of labels, valid until the next call. The fields at the ascending positions `unchanged`
 * keep their labels. Throws RemoteRequestError: `message_malformed`.
 */
export function withFingerprints(
  part: Uint8Array,
  fingerprinter: Fingerprinter,
  unchanged: readonly number[] = [],
): Uint8Array {
  const reader = new ProtoReader(part);
  if (writer.length > keptBytesMax) writer = new ProtoWriter();
  writer.reset();
  for (let position = 0, next = 0, end = part.length; reader.at < end; position++) {
    const start = reader.at;
    const isUnchanged = next < unchanged.length && unchanged[next] === position;
    if (isUnchanged) next++;
    const tag = reader.tag(end);
    if (tag !== requestSeries || isUnchanged) reader.skip(tag, end);
    else if (writeSeries(reader, reader.window(end), fingerprinter)) continue;
    writer.copyFrom(reader.view, start, reader.at);
  }
  return writer.written;
}

/** Reads the series at the cursor. Writes nothing and returns false if a label follows another field. */
function writeSeries(reader: ProtoReader, end: number, fingerprinter: Fingerprinter): boolean {
  const start = reader.at;
  let labelsEnd = usualSamplesStart(reader.view, start, end);
  if (labelsEnd === end) labelsEnd = readLabelsEnd(reader, end);
  reader.seek(end);
  if (labelsEnd < 0) return false;
  fingerprinter.take(reader.view, start, labelsEnd);
  writer.varint(fingerprintedSeries);
  writer.varint(fingerprintBytes + end - labelsEnd);
  writer.copyFrom(fingerprinter.result, 0, fingerprintBytes);
  writer.copyFrom(reader.view, labelsEnd, end);
  return true;
}

/**
 * Looks for samples from the end, which saves reading the labels. A wrong guess only costs a miss: the owner knows no fingerprint
 * but those of whole label sets.
 */
function usualSamplesStart(view: DataView, start: number, end: number): number {
  let at = end;
  // A sample ends with the tag of its timestamp and six bytes. Before them it has a value, unless that is 0.
  while (at - 18 > start && (view.getInt32(at - 7, true) & 0x808080ff) === (0x80808010 | 0)) {
    if ((view.getInt32(at - 18, true) & 0xffffff) === 0x091012) at -= 18;
    else if (view.getUint16(at - 9, true) === 0x0712) at -= 9;
    else return end;
  }
  return at;
}

/** -1 if a label follows another field. */
function readLabelsEnd(reader: ProtoReader, end: number): number {
  skipLabels(reader, end);
  const labelsEnd = reader.at;
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === seriesLabel) return -1;
    reader.skip(tag, end);
  }
  return labelsEnd;
}

const wordsPerFingerprint = fingerprintBytes / 4;

/** Finds the spellings of a series cache by their fingerprints. */
export class FingerprintTable {
  /** By spelling. All zero where it has none. */
  #words = new Int32Array(0);
  /** Open addressing: a spelling plus one, or 0. */
  #slots = new Int32Array(1);
  #size = 0;

  get heldBytes(): number {
    return this.#words.byteLength + this.#slots.byteLength;
  }

  has(spelling: number): boolean {
    const words = this.#words;
    const at = spelling * wordsPerFingerprint;
    return at < words.length && (words[at] !== 0 || words[at + 1] !== 0 || words[at + 2] !== 0);
  }

  /** The spelling with the fingerprint at `at`, or -1. Trying `guess` first saves two cache misses. */
  find(input: DataView, at: number, guess: number): number {
    if (guess * wordsPerFingerprint < this.#words.length && this.#matches(guess, input, at)) return guess;
    const slots = this.#slots;
    for (let slot = input.getInt32(at, true); ; slot++) {
      const spelling = (slots[slot & (slots.length - 1)] as number) - 1;
      if (spelling < 0 || this.#matches(spelling, input, at)) return spelling;
    }
  }

  /** The spelling must have none yet. */
  add(spelling: number, fingerprint: DataView): void {
    const at = spelling * wordsPerFingerprint;
    if (at >= this.#words.length) {
      const words = new Int32Array(Math.ceil(1.25 * spelling + 16) * wordsPerFingerprint);
      words.set(this.#words);
      this.#words = words;
    }
    for (let i = 0; i < wordsPerFingerprint; i++) this.#words[at + i] = fingerprint.getInt32(4 * i, true);
    if (2 * ++this.#size > this.#slots.length) {
      const former = this.#slots;
      this.#slots = new Int32Array(2 * former.length);
      for (const entry of former) if (entry > 0) this.#insert(entry - 1);
    }
    this.#insert(spelling);
  }

  #insert(spelling: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = (this.#words[spelling * wordsPerFingerprint] as number) & mask;
    while (slots[slot] !== 0) slot = (slot + 1) & mask;
    slots[slot] = spelling + 1;
  }

  #matches(spelling: number, input: DataView, at: number): boolean {
    const words = this.#words;
    const from = spelling * wordsPerFingerprint;
    return (
      words[from] === input.getInt32(at, true) &&
      words[from + 1] === input.getInt32(at + 4, true) &&
      words[from + 2] === input.getInt32(at + 8, true) &&
      words[from + 3] === input.getInt32(at + 12, true)
    );
  }
}
