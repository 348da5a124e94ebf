/**
 * Hashes of strings and label sets for the hash tables of one thread. The seed is random, so senders cannot choose labels that
 * collide. No result or order may depend on these hashes.
 */
import { systemRandom } from '../../base/index.ts';

const seed = systemRandom().below(2 ** 30) | 0;

/** The fingerprint of no labels, into which the hash of each name and value is mixed. */
export const emptyFingerprint: number = seed;

export function mixHash(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/** Mixes once more than the text has characters, so that an empty text does not cancel the seed. */
export function hashOfText(text: string): number {
  let hash = seed;
  for (let i = 0, { length } = text; i < length; i++) hash = mixHash(hash, text.charCodeAt(i));
  return mixHash(hash, 1);
}

/** Equals `hashOfText` for ASCII. */
export function hashOfBytes(bytes: Uint8Array, from: number, to: number): number {
  let hash = seed;
  for (let i = from; i < to; i++) hash = mixHash(hash, bytes[i] as number);
  return mixHash(hash, 1);
}

/** The last string at each position, and its hash. Consecutive label sets share most of their strings. */
const positions = 64;
const lastTexts = new Array<string>(positions).fill('');
const lastHashes = new Int32Array(positions).fill(hashOfText(''));

/** `hashOfText` for the string at this position of a label set. */
export function hashAt(position: number, text: string): number {
  const at = position % positions;
  if (lastTexts[at] !== text) {
    lastTexts[at] = text;
    lastHashes[at] = hashOfText(text);
  }
  return lastHashes[at] as number;
}

export function fingerprintOf(flat: readonly string[]): number {
  let hash = emptyFingerprint;
  for (let i = 0; i < flat.length; i++) hash = mixHash(hash, hashAt(i, flat[i] as string));
  return hash;
}
