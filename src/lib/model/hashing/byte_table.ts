/**
 * A hash table from byte strings to dense ids: open addressing with linear probing, keys copied into one
 * arena. It lets a scrape or a remote write request recognise what was sent before without decoding it. Keys come
 * from outside, so the hash has a seed that nobody there knows: nobody can prepare keys that all collide.
 */
import { freeBuffer, u32At } from '../../base/index.ts';

const slotCountMin = 64;
/** Up to this length, copying in a loop is faster than creating a view. */
const loopBytesMax = 48;
/** A table outgrows four times its final size in arenas. Left to the collector, they become holes that the allocator keeps resident. */
const freedBytesMin = 16 * 1024;

/**
 * After FNV-1a from a seed, but in words of four bytes: the chain of multiplications is what a lookup waits for.
 * High bits are folded down for probing.
 */
function hashBytes(body: Uint8Array, start: number, end: number, seed: number): number {
  let hash = seed ^ (end - start);
  let i = start;
  for (; i + 4 <= end; i += 4) {
    hash = Math.imul(hash ^ u32At(body, i), 0x9e3779b1);
    // Without this the high bytes of a word would reach only high bits.
    hash ^= hash >>> 15;
  }
  for (; i < end; i++) hash = Math.imul(hash ^ (body[i] as number), 0x01000193);
  return hash ^ (hash >>> 15);
}

const tagOf = (hash: number, mask: number): number => hash & ~mask & 0x7fffffff;

const noSlots = new Int32Array(0);

export class ByteTable {
  readonly #seed: number;
  #arena = new Uint8Array(1024);
  #arenaView = new DataView(this.#arena.buffer);
  #arenaUsed = 0;
  /** Key i is `arena[offsets[i], offsets[i + 1])`. */
  #offsets = new Uint32Array(slotCountMin + 1);
  #hashes = new Int32Array(slotCountMin);
  /** An id in the bits that index this array, and its hash in the others but the sign; -1 is free. */
  #slots = new Int32Array(slotCountMin).fill(-1);
  #size = 0;

  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  get size(): number {
    return this.#size;
  }

  /** The total size of all keys. */
  get keyBytes(): number {
    return this.#arenaUsed;
  }

  /** An estimate, with the average spare capacity. */
  get heldBytes(): number {
    return this.#arena.length + this.#size * 22;
  }

  /** Frees the memory that only lookups and additions need; they rebuild it on demand. Keys can still be compared. */
  rest(): void {
    if (this.#slots === noSlots) return;
    this.#slots = noSlots;
    this.#hashes = noSlots;
    this.#resizeArena(this.#arenaUsed);
  }

  #wake(): void {
    const ids = this.#offsets.length - 1;
    const hashes = new Int32Array(ids);
    for (let id = 0; id < this.#size; id++) {
      const [start, end] = [this.#offsets[id] as number, this.#offsets[id + 1] as number];
      hashes[id] = hashBytes(this.#arena, start, end, this.#seed);
    }
    this.#hashes = hashes;
    this.#rehash(Math.max(slotCountMin, 2 ** Math.ceil(Math.log2(this.#size * 2))));
  }

  /** The id of the key `body[start, end)`, or -1. */
  find(body: Uint8Array, start: number, end: number): number {
    if (this.#slots === noSlots) this.#wake();
    const hash = hashBytes(body, start, end, this.#seed);
    const mask = this.#slots.length - 1;
    const tag = tagOf(hash, mask);
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = this.#slots[slot] as number;
      if (entry < 0) return -1;
      const id = entry ^ tag;
      if (id <= mask && this.matchEnd(id, body, start) === end) return id;
    }
  }

  /** Where key `id` ends in `body` if it stands at `at`, otherwise -1. */
  matchEnd(id: number, body: Uint8Array, at: number): number {
    const arena = this.#arena;
    const from = this.#offsets[id] as number;
    const length = (this.#offsets[id + 1] as number) - from;
    if (at + length > body.length) return -1;
    for (let i = 0; i < length; i++) if (arena[from + i] !== body[at + i]) return -1;
    return at + length;
  }

  /**
   * Like `matchEnd` on a DataView, eight bytes at a time, which pays for long keys. Reading a view's length is a
   * call, so callers that compare many short keys pass it in.
   */
  matchEndIn(id: number, body: DataView, at: number, bodyLength: number = body.byteLength): number {
    const from = this.#offsets[id] as number;
    const length = (this.#offsets[id + 1] as number) - from;
    if (at + length > bodyLength) return -1;
    const arena = this.#arenaView;
    if (length < 8) {
      for (let i = 0; i < length; i++) if (arena.getUint8(from + i) !== body.getUint8(at + i)) return -1;
      return at + length;
    }
    // The last eight may overlap those before.
    const last = length - 8;
    for (let i = 0; ; i = Math.min(i + 8, last)) {
      // Compares eight bytes at a time as floats. The bits decide where floats mislead: 0 equals -0, and NaN does not
      // equal itself.
      const float = arena.getFloat64(from + i, true);
      if (float !== body.getFloat64(at + i, true) || float === 0) {
        if (arena.getInt32(from + i, true) !== body.getInt32(at + i, true)) return -1;
        if (arena.getInt32(from + i + 4, true) !== body.getInt32(at + i + 4, true)) return -1;
      }
      if (i === last) return at + length;
    }
  }

  /** Where key `id` begins in `bytes`; it ends where the next one begins. */
  startOf(id: number): number {
    return this.#offsets[id] as number;
  }

  /** The bytes of all keys, one behind the other; valid until the next `add` or `rest`. */
  get bytes(): Uint8Array {
    return this.#arena;
  }

  /** Adds a key that is not there; its id is the former size. */
  add(body: Uint8Array, start: number, end: number): number {
    return this.#add(body, start, end, hashBytes(body, start, end, this.#seed));
  }

  #add(body: Uint8Array, start: number, end: number, hash: number): number {
    if (this.#slots === noSlots) this.#wake();
    const id = this.#size++;
    if (id === this.#hashes.length) this.#growIds();
    if (this.#arenaUsed + end - start > this.#arena.length) this.#growArena(end - start);
    const arena = this.#arena;
    if (end - start > loopBytesMax) arena.set(body.subarray(start, end), this.#arenaUsed);
    else for (let from = start, to = this.#arenaUsed; from < end;) arena[to++] = body[from++] as number;
    this.#arenaUsed += end - start;
    this.#offsets[id + 1] = this.#arenaUsed;
    this.#hashes[id] = hash;
    if (this.#size * 2 > this.#slots.length) this.#rehash(this.#slots.length * 2);
    else this.#place(id);
    return id;
  }

  /** The bytes of a key: a view, valid until the next `add` or `rest`. */
  key(id: number): Uint8Array {
    return this.#arena.subarray(this.#offsets[id], this.#offsets[id + 1]);
  }

  /** A table of those keys for which `keep` holds, in the same order, with new dense ids. */
  retain(keep: (id: number) => boolean): ByteTable {
    if (this.#slots === noSlots) this.#wake();
    const kept = new ByteTable(this.#seed);
    for (let id = 0; id < this.#size; id++) {
      if (!keep(id)) continue;
      const start = this.#offsets[id] as number;
      kept.#add(this.#arena, start, this.#offsets[id + 1] as number, this.#hashes[id] as number);
    }
    return kept;
  }

  #place(id: number): void {
    const mask = this.#slots.length - 1;
    let slot = (this.#hashes[id] as number) & mask;
    while ((this.#slots[slot] as number) >= 0) slot = (slot + 1) & mask;
    this.#slots[slot] = id | tagOf(this.#hashes[id] as number, mask);
  }

  #rehash(slotCount: number): void {
    this.#slots = new Int32Array(slotCount).fill(-1);
    for (let id = 0; id < this.#size; id++) this.#place(id);
  }

  #growIds(): void {
    const count = this.#hashes.length * 2;
    const hashes = new Int32Array(count);
    hashes.set(this.#hashes);
    this.#hashes = hashes;
    const offsets = new Uint32Array(count + 1);
    offsets.set(this.#offsets);
    this.#offsets = offsets;
  }

  #growArena(needed: number): void {
    // By a quarter only: most tables reach their size soon, and then keep it.
    this.#resizeArena(Math.max(this.#arena.length * 1.25, this.#arenaUsed + needed));
  }

  #resizeArena(bytes: number): void {
    const arena = new Uint8Array(Math.ceil(bytes / 8) * 8);
    arena.set(this.#arena.subarray(0, this.#arenaUsed));
    if (this.#arena.length >= freedBytesMin) freeBuffer(this.#arena);
    this.#arena = arena;
    this.#arenaView = new DataView(arena.buffer);
  }
}
