/**
 * A thread's interned label sets, and the memoized results of functions of them. Rules and dashboards read nearly the same series
 * each time, so a series' group, join key and result labels are computed once and then looked up by its ID.
 *
 * Only pure functions of labels are kept, never which series exist or their samples, so nothing has to be invalidated. A full cache
 * admits nothing: with queries that repeat in a cycle, evicting the least recently used entry would make every lookup a miss.
 */
import { hashAt } from '../hashing/fingerprint.ts';
import { HashIndex } from '../hashing/hash_index.ts';
import { Labels } from './labels.ts';

export const labelCacheBytesDefault: number = 1 << 30;

/** Without the characters and the 8 bytes per reference to a string: object headers, and entries in the tables. */
const setBytes = 160;
const textBytes = 56;
const memoBytes = 400;
const pageBytes = 256;
/** A function sees few ranges of IDs, but a selection's slots are scattered over its store. */
const idPageBits = 7;
const slotPageBits = 12;

/** Maps an integer key, and a second integer that must match too, to an integer. */
class Memo {
  readonly #pageBits: number;
  readonly #pageMask: number;
  readonly #pages = new Map<number, Int32Array>();
  /** The series of one selection were interned together, so consecutive keys mostly share a page. */
  #pageNumber = -1;
  #page: Int32Array | undefined;

  constructor(pageBits: number) {
    this.#pageBits = pageBits;
    this.#pageMask = (1 << pageBits) - 1;
  }

  #pageOf(key: number): Int32Array | undefined {
    if (key >> this.#pageBits !== this.#pageNumber) {
      this.#pageNumber = key >> this.#pageBits;
      this.#page = this.#pages.get(this.#pageNumber);
    }
    return this.#page;
  }

  /** 0 if absent. */
  get(key: number, check: number): number {
    const page = this.#pageOf(key);
    const at = (key & this.#pageMask) * 2;
    return page !== undefined && page[at] === check ? (page[at + 1] as number) : 0;
  }

  /** Returns the bytes that it allocated. */
  set(key: number, check: number, value: number): number {
    const known = this.#pageOf(key);
    const page = known ?? new Int32Array(2 << this.#pageBits);
    page[(key & this.#pageMask) * 2] = check;
    page[(key & this.#pageMask) * 2 + 1] = value;
    if (known !== undefined) return 0;
    this.#page = page;
    this.#pages.set(this.#pageNumber, page);
    return pageBytes + page.byteLength;
  }

  clear(): void {
    this.#pages.clear();
    this.#page = undefined;
  }
}

/** In a memo of stored series: it was read once. Positive values are IDs plus one. */
const readOnce = -1;

export type LabelFunction = (labels: Labels) => Labels;

class LabelCache {
  bytesMax: number = labelCacheBytesDefault;
  #bytes = 0;
  #generation = {};
  #sources = 0;
  /** By ID. */
  #sets: Labels[] = [];
  #setIndex = new HashIndex();
  #texts: string[] = [];
  #textIndex = new HashIndex();
  readonly #memos = new Map<string, Memo>();

  /** An estimate. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Replaced by `clear`. A WeakMap with this key holds data for as long as the label sets are interned. */
  get generation(): object {
    return this.#generation;
  }

  /** Counts such data. A negative number releases it. */
  charge(bytes: number): void {
    this.#bytes += bytes;
  }

  get isFull(): boolean {
    return this.#bytes >= this.bytesMax;
  }

  /** Safe at any time, also while queries run: their label sets stay valid, and are no longer interned. */
  clear(): void {
    for (const memo of this.#memos.values()) memo.clear();
    this.#memos.clear();
    this.#generation = {};
    this.#bytes = 0;
    this.#sets = [];
    this.#setIndex = new HashIndex();
    this.#texts = [];
    this.#textIndex = new HashIndex();
  }

  has(labels: Labels): boolean {
    const id = labels.cacheId;
    return id >= 0 && id < this.#sets.length && this.#sets[id] === labels;
  }

  /** The interned label set that equals `labels`. Returns `labels` itself if there is none and the cache is full. */
  intern(labels: Labels): Labels {
    if (this.has(labels)) return labels;
    const { flat } = labels;
    const fingerprint = labels.fingerprint();
    const known = this.find(flat, flat.length, fingerprint);
    if (known !== undefined || this.isFull) return known ?? labels;
    const texts = flat.slice();
    for (let i = 0; i < texts.length; i++) texts[i] = this.#internText(i, texts[i] as string);
    const interned = Labels.withFingerprint(texts, fingerprint, this.#sets.length);
    this.#sets.push(interned);
    this.#setIndex.push(fingerprint);
    this.#bytes += setBytes + flat.length * 8;
    return interned;
  }

  /** The interned label set of the first `length` strings. */
  find(flat: readonly string[], length: number, fingerprint: number): Labels | undefined {
    const index = this.#setIndex;
    for (let id = index.first(fingerprint); id >= 0; id = index.next(fingerprint)) {
      const labels = this.#sets[id] as Labels;
      if (labels.flat.length !== length) continue;
      let same = 0;
      while (same < length && labels.flat[same] === flat[same]) same++;
      if (same === length) return labels;
    }
    return undefined;
  }

  /** The interned name or value with these bytes, if it is ASCII. */
  findText(bytes: Uint8Array, from: number, to: number, hash: number): string | undefined {
    const index = this.#textIndex;
    for (let at = index.first(hash); at >= 0; at = index.next(hash))
      if (isAsciiOf(bytes, from, to, this.#texts[at] as string)) return this.#texts[at];
    return undefined;
  }

  #internText(position: number, text: string): string {
    const index = this.#textIndex;
    const hash = hashAt(position, text);
    for (let at = index.first(hash); at >= 0; at = index.next(hash))
      if (this.#texts[at] === text) return this.#texts[at] as string;
    index.push(hash);
    this.#texts.push(text);
    this.#bytes += textBytes + text.length;
    return text;
  }

  /** Memoizes a pure function for interned arguments. Functions with the same `name` share results, so it must determine them. */
  memoize(name: string, compute: LabelFunction): LabelFunction {
    const memoOf = this.#memoNamed(name);
    return (labels) => {
      const memo = this.has(labels) ? memoOf() : undefined;
      if (memo === undefined) return compute(labels);
      const known = memo.get(labels.cacheId, 0);
      return known > 0
        ? (this.#sets[known - 1] as Labels)
        : this.#keep(memo, labels.cacheId, 0, compute(labels));
    };
  }

  /** The same for two arguments. It keeps one result for each first argument. */
  memoizePair(name: string, compute: (a: Labels, b: Labels) => Labels): (a: Labels, b: Labels) => Labels {
    const memoOf = this.#memoNamed(name);
    return (a, b) => {
      const memo = this.has(a) && this.has(b) ? memoOf() : undefined;
      if (memo === undefined) return compute(a, b);
      const known = memo.get(a.cacheId, b.cacheId);
      return known > 0
        ? (this.#sets[known - 1] as Labels)
        : this.#keep(memo, a.cacheId, b.cacheId, compute(a, b));
    };
  }

  /**
   * Memoizes the labels of a store's series. `ref` must change when another series takes the slot. A series is interned at its
   * second read, so that a one-off query does not fill the cache.
   */
  memoizeSeries(read: (slot: number) => Labels): (slot: number, ref: number) => Labels {
    const memoOf = this.#memoNamed(`series ${this.#sources++}`, slotPageBits);
    return (slot, ref) => {
      const memo = memoOf();
      if (memo === undefined) return read(slot);
      const known = memo.get(slot, ref);
      if (known > 0) return this.#sets[known - 1] as Labels;
      if (known === readOnce) return this.#keep(memo, slot, ref, read(slot));
      if (!this.isFull) this.#bytes += memo.set(slot, ref, readOnce);
      return read(slot);
    };
  }

  #keep(memo: Memo, key: number, check: number, result: Labels): Labels {
    if (this.isFull) return result;
    const interned = this.intern(result);
    this.#bytes += memo.set(key, check, interned.cacheId + 1);
    return interned;
  }

  /** A memoized function may outlive a `clear`, so it finds its memo through this. */
  #memoNamed(name: string, pageBits = idPageBits): () => Memo | undefined {
    let generation: object | undefined;
    let memo: Memo | undefined;
    return () => {
      if (generation === this.#generation) return memo;
      generation = this.#generation;
      memo = this.#memos.get(name);
      if (memo !== undefined || this.isFull) return memo;
      memo = new Memo(pageBits);
      this.#memos.set(name, memo);
      this.#bytes += memoBytes + name.length;
      return memo;
    };
  }
}

function isAsciiOf(bytes: Uint8Array, from: number, to: number, text: string): boolean {
  const { length } = text;
  if (to - from !== length) return false;
  for (let i = 0; i < length; i++) {
    const byte = bytes[from + i] as number;
    if (byte >= 0x80 || byte !== text.charCodeAt(i)) return false;
  }
  return true;
}

export const labelCache: LabelCache = new LabelCache();

/** A memoized `Labels.keeping`. */
export function keepingLabels(names: Iterable<string>): LabelFunction {
  const set = new Set(names);
  return labelCache.memoize(`keeping ${JSON.stringify([...set].sort())}`, (labels) => labels.keeping(set));
}

/** A memoized `Labels.without`. */
export function withoutLabels(names: Iterable<string>): LabelFunction {
  const set = new Set(names);
  return labelCache.memoize(`without ${JSON.stringify([...set].sort())}`, (labels) => labels.without(set));
}
