/**
 * A digest of a shard's samples in a time range. It is independent of their arrival order and their layout in memory
 * and on disk.
 */
import { ByteReader, ByteWriter, CodedError, type Pace } from '../base/index.ts';
import type { SeriesColumns } from '../model/index.ts';

export interface Digest {
  readonly samples: number;
  /** Sums of two hashes of each sample. */
  readonly low: number;
  readonly high: number;
}

/** A question to another replica. */
export interface DigestRequest {
  readonly shard: number;
  /** The ownership epoch in the requester's table. */
  readonly epoch: number;
  /** Both included. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Of an execution that asks for a digest. */
export const compareKind = 'compare';

const formatVersion = 1;
const samplesBetweenLooks = 10_000;

/** Of native histograms only the times count. */
export async function digestOf(series: readonly SeriesColumns[], pace: Pace): Promise<Digest> {
  let samples = 0;
  const sums = new Uint32Array(2);
  let untilLook = samplesBetweenLooks;
  for (const columns of series) {
    addHashes(columns, sums);
    const { length } = columns.timestamps;
    samples += length;
    untilLook -= length + 1;
    if (untilLook > 0) continue;
    untilLook = samplesBetweenLooks;
    if (pace.due) await pace.pause();
  }
  const [low = 0, high = 0] = sums;
  return { samples, low, high };
}

/** A separate loop over signed words: in the asynchronous loop, or with unsigned words, V8 would box each number. */
function addHashes({ labels, timestamps, values }: SeriesColumns, sums: Uint32Array): void {
  const { low: labelsLow, high: labelsHigh } = labels.hashWords();
  const words = new Int32Array(values.buffer, values.byteOffset, values.length * 2);
  let [low, high] = [0, 0];
  for (let i = 0; i < timestamps.length; i++) {
    const timeMs = timestamps[i] as number;
    const time = (timeMs | 0) ^ Math.floor(timeMs / 2 ** 32);
    const [first, second] = [words[i * 2] as number, words[i * 2 + 1] as number];
    low = (low + mixed(labelsLow, time, first, second)) | 0;
    high = (high + mixed(labelsHigh, second, time, first)) | 0;
  }
  sums[0] = (sums[0] as number) + low;
  sums[1] = (sums[1] as number) + high;
}

/** MurmurHash3's mixing and finalization. */
function mixed(seed: number, a: number, b: number, c: number): number {
  let hash = takenIn(takenIn(takenIn(seed, a), b), c);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

function takenIn(hash: number, word: number): number {
  let k = Math.imul(word, 0xcc9e2d51);
  k = Math.imul((k << 15) | (k >>> 17), 0x1b873593);
  const next = hash ^ k;
  return (Math.imul((next << 13) | (next >>> 19), 5) + 0xe6546b64) | 0;
}

/** The digest of two disjoint sets of samples. */
export function addDigests(a: Digest, b: Digest): Digest {
  return { samples: a.samples + b.samples, low: (a.low + b.low) >>> 0, high: (a.high + b.high) >>> 0 };
}

/** In place of a digest: the replica has expired part of the range. Release 0.1.0 reads it as "no copy to compare". */
export function encodeExpiry(expiredBeforeMs: number): Uint8Array<ArrayBuffer> {
  return encoded([2, Math.ceil(expiredBeforeMs), 0, 0]);
}

/** Undefined for a response that encodeExpiry did not write. */
export function decodeExpiry(bytes: Uint8Array): number | undefined {
  const [kind, expiredBeforeMs] = decoded(bytes, 2);
  return kind === 2 ? expiredBeforeMs : undefined;
}

export function isSameDigest(a: Digest, b: Digest): boolean {
  return a.samples === b.samples && a.low === b.low && a.high === b.high;
}

export function encodeDigestRequest({ shard, epoch, fromMs, toMs }: DigestRequest): Uint8Array<ArrayBuffer> {
  return encoded([shard, epoch, fromMs, toMs]);
}

/** Throws CodedError `bad_batch` for what encodeDigestRequest did not write. */
export function decodeDigestRequest(bytes: Uint8Array): DigestRequest {
  const [shard = 0, epoch = 0, fromMs = 0, toMs = 0] = decoded(bytes, 4);
  return { shard, epoch, fromMs, toMs };
}

/** Undefined: the node has no replica to compare. */
export function encodeDigest(digest: Digest | undefined): Uint8Array<ArrayBuffer> {
  return encoded(digest === undefined ? [0, 0, 0, 0] : [1, digest.samples, digest.low, digest.high]);
}

/** Throws CodedError `bad_batch` for what encodeDigest did not write. */
export function decodeDigest(bytes: Uint8Array): Digest | undefined {
  const [isThere, samples = 0, low = 0, high = 0] = decoded(bytes, 4);
  return isThere === 1 ? { samples, low, high } : undefined;
}

function encoded(numbers: readonly number[]): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(formatVersion);
  for (const number of numbers) writer.varint(number);
  return writer.finish();
}

function decoded(bytes: Uint8Array, count: number): number[] {
  try {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version !== formatVersion) throw new Error(`version ${version} is not known`);
    return Array.from({ length: count }, () => reader.varint());
  } catch (cause) {
    throw new CodedError('bad_batch', 'a message between replicas can not be read', { cause });
  }
}
