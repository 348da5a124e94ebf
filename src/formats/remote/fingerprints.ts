/**
 * A fingerprint stands for the label fields of a remote write 1.0 series on their way to the worker that has them cached. It is
 * their Chaskey tag (Mouha et al., "Chaskey: An Efficient MAC Algorithm for 32-bit Microcontrollers", 2014) under a key of that
 * worker, so no sender can make two series collide.
 */
import { ProtoReader } from './proto_reader.ts';
import { ProtoWriter } from './proto_writer.ts';

export const fingerprintBytes = 16;
/** The tag of a field that only Torchring's parts have: a fingerprint, then the other fields of the series. */
export const fingerprintedSeries = 0x7a;

const requestSeries = 0x0a;
const seriesLabel = 0x0a;
const blockBytes = 16;
const rounds = 8;

export class Fingerprinter {
  /** The last fingerprint. */
  readonly result: DataView = new DataView(new ArrayBuffer(fingerprintBytes));
  /** The key, then its subkeys for a whole last block and for a padded one. */
  readonly #keys = new Int32Array(12);

  /** `key` has 16 bytes. */
  constructor(key: Uint8Array) {
    const keys = this.#keys;
    const view = new DataView(key.buffer, key.byteOffset, key.length);
    for (let i = 0; i < 4; i++) keys[i] = view.getInt32(4 * i, true);
    // Each subkey is twice the key before it, in GF(2^128).
    for (let i = 4; i < 12; i++) {
      const carry = i % 4 === 0 ? ((keys[i - 1] as number) >> 31) & 0x87 : (keys[i - 5] as number) >>> 31;
      keys[i] = ((keys[i - 4] as number) << 1) ^ carry;
    }
  }

  take(input: DataView, start: number, end: number): void {
    const keys = this.#keys;
    const { result } = this;
    const lastAt = end === start ? start : start + ((end - start - 1) & -blockBytes);
    const subkey = end - lastAt === blockBytes ? 4 : 8;
    this.#prepareLastBlock(input, lastAt, end, subkey);
    let a = keys[0] as number;
    let b = keys[1] as number;
    let c = keys[2] as number;
    let d = keys[3] as number;
    for (let at = start; at <= lastAt; at += blockBytes) {
      if (at < lastAt) {
        a ^= input.getInt32(at, true);
        b ^= input.getInt32(at + 4, true);
        c ^= input.getInt32(at + 8, true);
        d ^= input.getInt32(at + 12, true);
      } else {
        a ^= result.getInt32(0, true);
        b ^= result.getInt32(4, true);
        c ^= result.getInt32(8, true);
        d ^= result.getInt32(12, true);
      }
      for (let round = 0; round < rounds; round++) {
        a = (a + b) | 0;
        b = ((b << 5) | (b >>> 27)) ^ a;
        c = (c + d) | 0;
        d = ((d << 8) | (d >>> 24)) ^ c;
        a = (((a << 16) | (a >>> 16)) + d) | 0;
        d = ((d << 13) | (d >>> 19)) ^ a;
        c = (c + b) | 0;
        b = ((b << 7) | (b >>> 25)) ^ c;
        c = (c << 16) | (c >>> 16);
      }
    }
    result.setInt32(0, a ^ (keys[subkey] as number), true);
    result.setInt32(4, b ^ (keys[subkey + 1] as number), true);
    result.setInt32(8, c ^ (keys[subkey + 2] as number), true);
    result.setInt32(12, d ^ (keys[subkey + 3] as number), true);
  }

  /** Puts it into `result`, padded and masked with its subkey. */
  #prepareLastBlock(input: DataView, start: number, end: number, subkey: number): void {
    for (let word = 0, at = start; word < 4; word++, at += 4) {
      let bits = 0;
      if (at + 4 <= end) bits = input.getInt32(at, true);
      else if (at <= end) {
        bits = 1;
        for (let byte = end - 1; byte >= at; byte--) bits = (bits << 8) | input.getUint8(byte);
      }
      this.result.setInt32(4 * word, bits ^ (this.#keys[subkey + word] as number), true);
    }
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
