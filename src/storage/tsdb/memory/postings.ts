/**
 * Which series carry a label pair: a list of series slots per pair for all shards of the worker together, ordered by
 * (shard, slot), so that one shard's series are a range of it and 128 shards don't cost 128 lists. New series go to the
 * end and are merged into order when somebody reads. A list of one series, as identifiers of processes and pods
 * have, takes no array.
 */
import { assert } from '../../../lib/base/index.ts';
import { grownUints } from './grown.ts';

/** Orders slots: shard × `slotsMax` + slot. */
export type SlotKey = (slot: number) => number;

/** The places `[from, to)` of `slots`. */
export interface SlotRange {
  readonly slots: Uint32Array;
  readonly from: number;
  readonly to: number;
}

const emptyRange: SlotRange = { slots: new Uint32Array(0), from: 0, to: 0 };

/** From this many unsorted slots on, a list keeps their number for each shard, so that counting need not read them. */
const talliedMin = 1024;

const shardOfKey = (key: number): number => Math.floor(key / slotsMax);

/** Slots in key order, the last few in order of arrival. */
export class SlotList {
  #slots = new Uint32Array(4);
  #count = 0;
  #sorted = 0;
  /** The number of unsorted slots by shard. See `talliedMin`. */
  #tally: Uint32Array | undefined;

  get count(): number {
    return this.#count;
  }

  get unsortedCount(): number {
    return this.#count - this.#sorted;
  }

  get heldBytes(): number {
    return this.#slots.byteLength + (this.#tally?.byteLength ?? 0);
  }

  add(slot: number, keyOf: SlotKey): void {
    if (this.#count === this.#slots.length) this.#slots = grownUints(this.#slots);
    // Slots are given out in ascending order at first, so that the lists of one shard need no sorting.
    const isNext =
      this.#sorted === this.#count &&
      (this.#count === 0 || keyOf(this.#slots[this.#count - 1] as number) < keyOf(slot));
    this.#slots[this.#count++] = slot;
    if (isNext) this.#sorted++;
    else if (this.#tally !== undefined) this.#tally = tallied(this.#tally, keyOf(slot));
    else if (this.unsortedCount === talliedMin) {
      this.#tally = new Uint32Array(32);
      for (const one of this.#slots.subarray(this.#sorted, this.#count))
        this.#tally = tallied(this.#tally, keyOf(one));
    }
  }

  /** How many slots are in these shards. It sorts nothing. */
  countIn(shards: ReadonlySet<number>, keyOf: SlotKey): number {
    const slots = this.#slots;
    const end = this.#sorted;
    let count = 0;
    // From shard to shard of those in the list: for most pairs that is a single one.
    for (let from = 0; from < end;) {
      const shard = shardOfKey(keyOf(slots[from] as number));
      const isLast = shardOfKey(keyOf(slots[end - 1] as number)) === shard;
      const to = isLast ? end : this.#firstAtOrAfter((shard + 1) * slotsMax, keyOf, from, end);
      if (shards.has(shard)) count += to - from;
      from = to;
    }
    if (this.#tally !== undefined) for (const shard of shards) count += this.#tally[shard] ?? 0;
    else
      for (let i = end; i < this.#count; i++) if (shards.has(shardOfKey(keyOf(slots[i] as number)))) count++;
    return count;
  }

  /** The keys of some slots have changed. */
  forgetOrder(): void {
    this.#sorted = 0;
    this.#tally = undefined;
  }

  /** All slots, in no order. */
  copy(): Uint32Array {
    return this.#slots.slice(0, this.#count);
  }

  /** Tries the last slot first: those of new series are most likely to have recent samples. */
  some(shards: ReadonlySet<number>, keyOf: SlotKey, accepts: (slot: number) => boolean): boolean {
    const last = this.#count - 1;
    if (last < 0) return false;
    // A target's own pairs, such as its `pod`, are in one shard, which may not be among these.
    if (this.#sorted === this.#count) {
      const shard = shardOfKey(keyOf(this.#slots[last] as number));
      if (!shards.has(shard) && shardOfKey(keyOf(this.#slots[0] as number)) === shard) return false;
    }
    for (let i = last; i >= 0; i--) if (accepts(this.#slots[i] as number)) return true;
    return false;
  }

  /** The slots with `fromKey <= key < toKey`: a view, valid until the list changes. */
  range(fromKey: number, toKey: number, keyOf: SlotKey): SlotRange {
    if (this.#sorted < this.#count) this.#merge(keyOf);
    const from = this.#firstAtOrAfter(fromKey, keyOf);
    return { slots: this.#slots, from, to: this.#firstAtOrAfter(toKey, keyOf) };
  }

  /** Takes out those slots of a range for which `isGone` holds; returns how many it looked at, for order's sake too. */
  remove(fromKey: number, toKey: number, keyOf: SlotKey, isGone: (slot: number) => boolean): number {
    const ordered = this.#sorted < this.#count ? this.#count : 0;
    const { from, to } = this.range(fromKey, toKey, keyOf);
    let kept = from;
    for (let i = from; i < to; i++) {
      const slot = this.#slots[i] as number;
      if (!isGone(slot)) this.#slots[kept++] = slot;
    }
    if (kept === to) return ordered + to - from;
    this.#slots.copyWithin(kept, to, this.#count);
    this.#count -= to - kept;
    this.#sorted = this.#count;
    if (this.#count * 4 <= this.#slots.length && this.#slots.length > 4) this.#shrink();
    return ordered + to - from;
  }

  #shrink(): void {
    let length = 4;
    while (length < this.#count * 2) length *= 2;
    const slots = new Uint32Array(length);
    slots.set(this.#slots.subarray(0, this.#count));
    this.#slots = slots;
  }

  /** Sorts what arrived since the last time and merges it in from the back. */
  #merge(keyOf: SlotKey): void {
    const slots = this.#slots;
    const outOfOrder = sortedKeys(slots.subarray(this.#sorted, this.#count), keyOf, this.#tally);
    let end = this.#sorted;
    for (let i = outOfOrder.length - 1; i >= 0; i--) {
      const key = outOfOrder[i] as number;
      // A galloping search, because a label of all series has millions of slots and gains a few at a time.
      let back = 1;
      while (back <= end && keyOf(slots[end - back] as number) >= key) back *= 2;
      const at = this.#firstAtOrAfter(key, keyOf, Math.max(0, end - back + 1), end - (back >> 1));
      if (at < end) slots.copyWithin(at + i + 1, at, end);
      slots[at + i] = key % slotsMax;
      end = at;
    }
    this.#sorted = this.#count;
    this.#tally = undefined;
  }

  #firstAtOrAfter(key: number, keyOf: SlotKey, from = 0, to = this.#count): number {
    let low = from;
    let high = to;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (keyOf(this.#slots[middle] as number) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** With the slots' number by shard, they are dealt to their shards. Slots that were never reused are then in order already. */
function sortedKeys(slots: Uint32Array, keyOf: SlotKey, tally: Uint32Array | undefined): Float64Array {
  const keys = new Float64Array(slots.length);
  if (tally === undefined) {
    for (let i = 0; i < keys.length; i++) keys[i] = keyOf(slots[i] as number);
    return keys.sort();
  }
  const next = new Uint32Array(tally.length);
  for (let shard = 1; shard < next.length; shard++)
    next[shard] = (next[shard - 1] as number) + (tally[shard - 1] as number);
  for (let i = 0; i < keys.length; i++) {
    const key = keyOf(slots[i] as number);
    const at = next[shardOfKey(key)] as number;
    keys[at] = key;
    next[shardOfKey(key)] = at + 1;
  }
  for (let i = 1; i < keys.length; i++) if ((keys[i] as number) < (keys[i - 1] as number)) return keys.sort();
  return keys;
}

/** Counts the key's shard. Returns `tally`, or a larger copy of it. */
function tallied(tally: Uint32Array, key: number): Uint32Array {
  const shard = shardOfKey(key);
  let counts = tally;
  while (shard >= counts.length) counts = grownUints(counts);
  counts[shard] = (counts[shard] as number) + 1;
  return counts;
}

/**
 * Slots are smaller than this, so that shard and slot make one exact key. That many series take about 40 GB, and scraping
 * them once a minute takes two cores, so a worker runs out of memory or CPU first.
 */
export const slotsMax: number = 2 ** 26;

export class Postings {
  readonly #keyOf: SlotKey;
  readonly #isLive: (slot: number) => boolean;
  /** By pair: the slot of the only series, where there is no list. */
  #only = new Uint32Array(1024);
  readonly #lists: (SlotList | undefined)[] = [];

  constructor(keyOf: SlotKey, isLive: (slot: number) => boolean) {
    this.#keyOf = keyOf;
    this.#isLive = isLive;
  }

  get heldBytes(): number {
    let bytes = this.#only.byteLength + this.#lists.length * 8;
    for (const list of this.#lists) if (list !== undefined) bytes += list.heldBytes + listOverheadBytes;
    return bytes;
  }

  /** `uses`: the number of series that carry the pair, this one and those taken out but not released counted. */
  add(pair: number, slot: number, uses: number): void {
    while (pair >= this.#only.length) this.#only = grownUints(this.#only);
    while (pair >= this.#lists.length) this.#lists.push(undefined);
    let list = this.#lists[pair];
    if (list === undefined && uses === 1) {
      this.#only[pair] = slot;
      return;
    }
    if (list === undefined) {
      assert(uses === 2, `a pair of ${uses} series has a list`);
      list = new SlotList();
      // One that was taken out may be on its last way through the lists, and must not come back to this one.
      const only = this.#only[pair] as number;
      if (this.#isLive(only)) list.add(only, this.#keyOf);
      this.#lists[pair] = list;
    }
    list.add(slot, this.#keyOf);
  }

  /** The series of one shard that carry the pair; a view, valid until series come or go. */
  range(pair: number, shard: number): SlotRange {
    const list = this.#lists[pair];
    const fromKey = shard * slotsMax;
    const toKey = fromKey + slotsMax;
    if (list !== undefined) return list.range(fromKey, toKey, this.#keyOf);
    const only = this.#only[pair] as number;
    const key = this.#keyOf(only);
    return key >= fromKey && key < toKey ? { slots: Uint32Array.of(only), from: 0, to: 1 } : emptyRange;
  }

  /** How many series, of all shards, the next `range` of the pair has to sort. */
  unsortedCount(pair: number): number {
    return this.#lists[pair]?.unsortedCount ?? 0;
  }

  /** Whether any series with the pair is accepted; it may be one that was taken out. `accepts` must refuse those of other shards. */
  some(pair: number, shards: ReadonlySet<number>, accepts: (slot: number) => boolean): boolean {
    return this.#lists[pair]?.some(shards, this.#keyOf, accepts) ?? accepts(this.#only[pair] as number);
  }

  /** How many series of these shards carry the pair. */
  count(pair: number, shards: ReadonlySet<number>): number {
    const list = this.#lists[pair];
    if (list !== undefined) return list.countIn(shards, this.#keyOf);
    return shards.has(shardOfKey(this.#keyOf(this.#only[pair] as number))) ? 1 : 0;
  }

  /** Takes series of one shard out of a pair's list, if it has one; returns how many entries it looked at. */
  remove(pair: number, shard: number, isGone: (slot: number) => boolean): number {
    const fromKey = shard * slotsMax;
    return this.#lists[pair]?.remove(fromKey, fromKey + slotsMax, this.#keyOf, isGone) ?? 0;
  }

  /** Series have changed their shard. Each list is sorted again at its next read. */
  forgetOrder(): void {
    for (const list of this.#lists) list?.forgetOrder();
  }

  /** Forgets a pair that no series carries any more. */
  drop(pair: number): void {
    this.#lists[pair] = undefined;
  }
}

/** V8's overhead for the list object and the header of its array. */
const listOverheadBytes = 200;
