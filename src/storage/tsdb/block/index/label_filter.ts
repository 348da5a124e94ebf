/**
 * A Bloom filter of a block's label pairs, which stays in memory so that a lookup skips the blocks that cannot match. The
 * names with the most values are left out to bound its size. Such a name is entered with the empty value instead.
 */
import { crc32 } from 'node:zlib';
import type { Matcher } from '../../../../lib/model/index.ts';
import { Section } from './chunk_frame.ts';
import { type NameEntry, parseNames, parsePairs } from './index_chunks.ts';

const filterBytesMax = 2048;
/** With seven probes, about one in a hundred absent pairs passes. */
const bitsPerPair = 10;
const probes = 7;
const pairsMax = Math.floor((filterBytesMax * 8) / bitsPerPair);

const hashOf = (name: string, value: string): number => crc32(`${name}\0${value}`);

/** MurmurHash3's finalizer makes the probes independent, which those of a plain CRC are not. */
function bitOf(hash: number, probe: number, filter: Uint8Array): number {
  let mixed = (hash + Math.imul(probe, 0x9e3779b9)) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return ((mixed ^ (mixed >>> 16)) >>> 0) % (filter.length * 8);
}

function has(filter: Uint8Array, hash: number): boolean {
  for (let probe = 0; probe < probes; probe++) {
    const bit = bitOf(hash, probe, filter);
    if (((filter[bit >> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

/** A query asks every block with the same matchers. */
const hashesOfMatchers = new WeakMap<Matcher, readonly number[]>();

/** False only if no series of the block passes all matchers. */
export function passesFilter(filter: Uint8Array, matchers: readonly Matcher[]): boolean {
  return matchers.every((matcher) => {
    const { name, setMatches } = matcher;
    if (setMatches === undefined || matcher.matches('')) return true;
    const hashes = hashesOfMatchers.get(matcher) ?? [...setMatches, ''].map((value) => hashOf(name, value));
    hashesOfMatchers.set(matcher, hashes);
    return hashes.some((hash) => has(filter, hash));
  });
}

/** Works on index chunks, so that a copied block gets its filter without being decoded. */
export class LabelFilterBuilder {
  readonly #names: (NameEntry & { readonly hashes: number[] })[] = [];
  #name = 0;
  #pair = 0;

  /** In the order of the index. Throws ByteFormatError. */
  addChunk(section: Section, payload: Uint8Array): void {
    if (section === Section.Names)
      for (const entry of parseNames(payload).value) this.#names.push({ ...entry, hashes: [] });
    if (section !== Section.Pairs) return;
    for (const value of parsePairs(payload).value) {
      while (this.#pair >= (this.#names[this.#name + 1]?.firstPair ?? Number.POSITIVE_INFINITY)) this.#name++;
      const entry = this.#names[this.#name];
      if (entry !== undefined && entry.hashes.length <= pairsMax)
        entry.hashes.push(hashOf(entry.name, value));
      this.#pair++;
    }
  }

  finish(): Uint8Array {
    const entered: number[] = [];
    for (const { name, hashes } of this.#names.toSorted((a, b) => a.hashes.length - b.hashes.length))
      entered.push(...(entered.length + hashes.length <= pairsMax ? hashes : [hashOf(name, '')]));
    const filter = new Uint8Array(
      Math.min(filterBytesMax, 8 + Math.ceil((entered.length * bitsPerPair) / 8)),
    );
    for (const hash of entered) {
      for (let probe = 0; probe < probes; probe++) {
        const bit = bitOf(hash, probe, filter);
        filter[bit >> 3] = (filter[bit >> 3] as number) | (1 << (bit & 7));
      }
    }
    return filter;
  }
}
