/**
 * Which series there are: slots in pages, and a hash table from (shard, label pairs) to slot by open addressing.
 * When a series leaves, a later one reuses its slot. Callers therefore hold references, which are numbered by a counter,
 * so that the reference of a series that is gone finds nothing instead of its successor. A reference fits in 31 bits
 * (a small integer to V8), and recurs only after at least 2^28 series have been created.
 */
import { LabelRuns } from './label_runs.ts';
import { slotsMax } from './postings.ts';
import { pageBits, pageMask, pageSeries, SeriesPage } from './series_page.ts';

const refMask = 0x7fffffff;
const refCountMin = 1024;
/** The hash table has 64 parts that grow one at a time. Rehashing three million series at once holds the worker for 200 ms. */
const partBits = 6;
const partLengthMin = 16;

/** The hash is mixed again, because its low bits are the place in the part and its high bits are kept in the entry. */
const partOf = (hash: number): number => Math.imul(hash, 0x9e3779b1) >>> (32 - partBits);

export class SeriesTable {
  readonly labelRuns: LabelRuns = new LabelRuns();
  readonly pages: SeriesPage[] = [];
  readonly #seed: number;
  /** Slot + 1 below the upper bits of the hash, which spare most probes a cache miss in another series' page; 0 is free. */
  readonly #parts = Array.from({ length: 1 << partBits }, () => new Int32Array(partLengthMin));
  readonly #partSizes = new Int32Array(1 << partBits);
  #partsBytes = (4 * partLengthMin) << partBits;
  /** Slot + 1 at the place that the low bits of a reference name; 0 is free. At most seven eighths are in use. */
  #byRef = new Int32Array(refCountMin);
  /** The length of `#byRef` less one, which also covers every slot + 1. */
  #lowMask = refCountMin - 1;
  #nextRef = 0;
  #size = 0;
  #end = 0;
  #vacated = 0;
  /** A queue of slots + 1 through `labelsAt`, 0 when empty. */
  #firstFree = 0;
  #lastFree = 0;

  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  get size(): number {
    return this.#size;
  }

  get heldBytes(): number {
    const tables = this.#partsBytes + this.#byRef.byteLength;
    return tables + this.labelRuns.heldBytes + this.pages.length * pageSeries * pageSeriesBytes;
  }

  /** The slots that the series of dropped shards have left, less those that new series have taken since. */
  get vacatedSlots(): number {
    this.#vacated = Math.min(this.#vacated, this.#end - this.#size);
    return this.#vacated;
  }

  noteVacated(series: number): void {
    this.#vacated += series;
  }

  /** The page of a slot; the series is at place `slot & pageMask` in it. */
  page(slot: number): SeriesPage {
    return this.pages[slot >>> pageBits] as SeriesPage;
  }

  refOf(slot: number): number {
    return this.page(slot).ref[slot & pageMask] as number;
  }

  /** The slot, or -1 when the series is gone or the reference was never given out. */
  slotOf(ref: number): number {
    const slot = (this.#byRef[ref & this.#lowMask] as number) - 1;
    return slot >= 0 && this.refOf(slot) === ref ? slot : -1;
  }

  /** Whether a series has the slot. */
  isLive(slot: number): boolean {
    return this.refOf(slot) >= 0;
  }

  /** Orders slots by shard; see postings.ts. */
  readonly keyOf: (slot: number) => number = (slot) =>
    (this.page(slot).shard[slot & pageMask] as number) * slotsMax + slot;

  /** The series' slot, or -1. */
  find(shard: number, pairs: Uint32Array, count: number): number {
    const hash = this.#hash(shard, pairs, count);
    const entries = this.#parts[partOf(hash)] as Int32Array;
    const mask = entries.length - 1;
    for (let at = hash & mask; ; at = (at + 1) & mask) {
      const entry = entries[at] as number;
      if (entry === 0) return -1;
      if (((entry ^ hash) & ~this.#lowMask) !== 0) continue;
      const slot = this.#slotIn(entry);
      const page = this.page(slot);
      const i = slot & pageMask;
      if (page.hash[i] !== hash || page.shard[i] !== shard || page.labelCount[i] !== count) continue;
      if (page.ref[i] === -1) continue;
      if (count === 0 || this.labelRuns.equals(page.labelsAt[i] as number, pairs, count)) return slot;
    }
  }

  /** Adds a series that is not there; -1 when there are no slots left. */
  add(shard: number, pairs: Uint32Array, count: number): number {
    const slot = this.#takeSlot();
    if (slot < 0) return -1;
    const page = this.page(slot);
    const i = slot & pageMask;
    page.ref[i] = this.#takeRef(slot);
    page.shard[i] = shard;
    page.hash[i] = this.#hash(shard, pairs, count);
    page.labelsAt[i] = this.labelRuns.add(pairs, count);
    page.labelCount[i] = count;
    this.#size++;
    this.#place(slot);
    return slot;
  }

  /** Gives a series to another shard. Its reference stays valid. */
  move(slot: number, shard: number, pairs: Uint32Array): void {
    const page = this.page(slot);
    this.#unplace(slot);
    page.shard[slot & pageMask] = shard;
    page.hash[slot & pageMask] = this.#hash(shard, pairs, pairs.length);
    this.#place(slot);
  }

  /** Takes a series out: nobody finds it, and its references are void. Its slot, labels and hash entry stay until `free`. */
  remove(slot: number): void {
    const page = this.page(slot);
    const i = slot & pageMask;
    this.#byRef[this.refOf(slot) & this.#lowMask] = 0;
    page.ref[i] = -1;
    page.id[i] = 0;
    this.#size--;
  }

  /** Gives the slot of a series that was taken out to the next one. */
  free(slot: number): void {
    const page = this.page(slot);
    const i = slot & pageMask;
    this.#unplace(slot);
    this.labelRuns.remove(page.labelsAt[i] as number, page.labelCount[i] as number);
    page.labelsAt[i] = 0;
    if (this.#lastFree === 0) this.#firstFree = slot + 1;
    else this.page(this.#lastFree - 1).labelsAt[(this.#lastFree - 1) & pageMask] = slot + 1;
    this.#lastFree = slot + 1;
  }

  #takeSlot(): number {
    if (this.#firstFree !== 0) {
      const slot = this.#firstFree - 1;
      this.#firstFree = this.page(slot).labelsAt[slot & pageMask] as number;
      if (this.#firstFree === 0) this.#lastFree = 0;
      return slot;
    }
    if (this.#end === slotsMax) return -1;
    if (this.#end * 8 >= this.#byRef.length * 7) this.#growRefs();
    if (this.#end >>> pageBits === this.pages.length) this.pages.push(new SeriesPage());
    return this.#end++;
  }

  /** The next reference whose place is free. */
  #takeRef(slot: number): number {
    let ref = this.#nextRef;
    while (this.#byRef[ref & this.#lowMask] !== 0) ref = (ref + 1) & refMask;
    this.#byRef[ref & this.#lowMask] = slot + 1;
    this.#nextRef = (ref + 1) & refMask;
    return ref;
  }

  /** References that differ in their low bits also differ with one more bit, so none collide. */
  #growRefs(): void {
    const addedBit = this.#byRef.length;
    this.#byRef = new Int32Array(addedBit * 2);
    this.#lowMask |= addedBit;
    for (let slot = 0; slot < this.#end; slot++)
      if (this.isLive(slot)) this.#byRef[this.refOf(slot) & this.#lowMask] = slot + 1;
    for (const entries of this.#parts)
      for (let at = 0; at < entries.length; at++) entries[at] = (entries[at] as number) & ~addedBit;
  }

  #slotIn(entry: number): number {
    return (entry & this.#lowMask) - 1;
  }

  #hash(shard: number, pairs: Uint32Array, count: number): number {
    let hash = Math.imul(this.#seed ^ shard, 0x9e3779b1);
    for (let k = 0; k < count; k++) {
      hash = Math.imul(hash ^ (pairs[k] as number), 0x85ebca6b);
      hash ^= hash >>> 13;
    }
    return hash;
  }

  #hashOf(slot: number): number {
    return this.page(slot).hash[slot & pageMask] as number;
  }

  #place(slot: number): void {
    const part = partOf(this.#hashOf(slot));
    const { length } = this.#parts[part] as Int32Array;
    const size = (this.#partSizes[part] as number) + 1;
    this.#partSizes[part] = size;
    if (size * 3 > length * 2) this.#rehash(part, length * 2);
    this.#put(this.#parts[part] as Int32Array, slot);
  }

  #put(entries: Int32Array, slot: number): void {
    const hash = this.#hashOf(slot);
    const mask = entries.length - 1;
    let at = hash & mask;
    while (entries[at] !== 0) at = (at + 1) & mask;
    entries[at] = (slot + 1) | (hash & ~this.#lowMask);
  }

  /** Takes the slot out and moves later ones of its cluster up, so that no probe meets a gap (Knuth 6.4, R). */
  #unplace(slot: number): void {
    const part = partOf(this.#hashOf(slot));
    const entries = this.#parts[part] as Int32Array;
    const mask = entries.length - 1;
    let gap = this.#hashOf(slot) & mask;
    while (this.#slotIn(entries[gap] as number) !== slot) gap = (gap + 1) & mask;
    for (let at = (gap + 1) & mask; entries[at] !== 0; at = (at + 1) & mask) {
      const other = entries[at] as number;
      if (((at - this.#hashOf(this.#slotIn(other))) & mask) < ((at - gap) & mask)) continue;
      entries[gap] = other;
      gap = at;
    }
    entries[gap] = 0;
    const size = (this.#partSizes[part] as number) - 1;
    this.#partSizes[part] = size;
    if (entries.length >= 4 * partLengthMin && size * 8 < entries.length)
      this.#rehash(part, entries.length / 4);
  }

  #rehash(part: number, length: number): void {
    const former = this.#parts[part] as Int32Array;
    const entries = new Int32Array(length);
    for (let at = 0; at < former.length; at++)
      if (former[at] !== 0) this.#put(entries, this.#slotIn(former[at] as number));
    this.#parts[part] = entries;
    this.#partsBytes += entries.byteLength - former.byteLength;
  }
}

/** The columns of a page, per series. */
export const pageSeriesBytes: number = 4 + 4 + 8 + 8 + 4 + 4 + 1 + 1 + 4 + 2 + 4 + 4 + 2 + 4 + 4 + 1 + 4;
