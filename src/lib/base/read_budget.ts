/** The limits under which a read runs, and collections that grow within them. */
import type { Pace } from './pace.ts';
import { endsStep, type Steps, sortInSteps } from './steps.ts';

/** One for each request in each worker, however many selectors and shards it reads. */
export interface ReadBudget {
  readonly signal: AbortSignal;
  /** Its pauses reject once `signal` has fired. */
  readonly pace: Pace;
  /** Counts bytes that the read holds; a negative number releases them. Throws above a limit. */
  readonly charge: (bytes: number) => void;
}

/** Pieces of a response, counted as they are added. */
export class ChargedBytes {
  readonly #charge: ReadBudget['charge'];
  readonly #pieces: Uint8Array[] = [];
  length = 0;

  constructor(charge: ReadBudget['charge']) {
    this.#charge = charge;
  }

  add(piece: Uint8Array): void {
    this.#charge(piece.length);
    this.#pieces.push(piece);
    this.length += piece.length;
  }

  /** Moves the pieces of `other`, which has the same budget, to the end. */
  append(other: ChargedBytes): void {
    for (const piece of other.#pieces.splice(0)) this.#pieces.push(piece);
    this.length += other.length;
    other.length = 0;
  }

  *join(): Steps<Uint8Array<ArrayBuffer>> {
    this.#charge(this.length);
    const joined = new Uint8Array(this.length);
    let at = 0;
    for (const piece of this.#pieces) {
      joined.set(piece, at);
      at += piece.length;
      yield;
    }
    return joined;
  }
}

export interface PageOptions<T> {
  /** Keeps only the first so many. Absent or 0: all. */
  readonly limit?: number | undefined;
  /** Keeps only items that sort after this one. */
  readonly after?: T | undefined;
  readonly charge?: ReadBudget['charge'] | undefined;
}

const unsortedMin = 1024;

/** The first distinct items in some order, of any number that are added. Holds about twice as many as it returns. */
export class SortedPage<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #bytesOf: (item: T) => number;
  readonly #options: PageOptions<T>;
  #sorted: T[] = [];
  #unsorted: T[] = [];
  /** Set once the page is full. */
  #last: T | undefined;

  constructor(compare: (a: T, b: T) => number, bytesOf: (item: T) => number, options: PageOptions<T>) {
    this.#compare = compare;
    this.#bytesOf = bytesOf;
    this.#options = options;
  }

  /** Whether `add` could keep the item that `key` stands for. This lets a source skip items without building them. */
  admits<K>(key: K, compare: (key: K, item: T) => number): boolean {
    const { after } = this.#options;
    if (this.isPast(key, compare)) return false;
    return after === undefined || compare(key, after) > 0;
  }

  /** Whether the page admits neither that item nor any later one. */
  isPast<K>(key: K, compare: (key: K, item: T) => number): boolean {
    return this.#last !== undefined && compare(key, this.#last) >= 0;
  }

  /** Whether the page is full, and has no room for this item or any later one. */
  endsBefore(item: T): boolean {
    return this.#last !== undefined && this.#compare(item, this.#last) > 0;
  }

  /** Calls must not overlap. */
  *add(items: readonly T[]): Steps<void> {
    const { charge, limit } = this.#options;
    // A small page fills early, and then lets its sources skip most items.
    const unsortedMax = Math.min(unsortedMin, limit || unsortedMin);
    for (let i = 0; i < items.length; i++) {
      if (endsStep(i)) yield;
      const item = items[i] as T;
      if (!this.admits(item, this.#compare)) continue;
      charge?.(this.#bytesOf(item));
      if (this.#unsorted.push(item) > Math.max(unsortedMax, this.#sorted.length)) yield* this.sorted();
    }
    yield;
  }

  *sorted(): Steps<T[]> {
    const { limit, charge } = this.#options;
    const [known, added] = [this.#sorted, yield* sortInSteps(this.#unsorted, this.#compare)];
    const kept: T[] = [];
    const keptMax = limit || Number.POSITIVE_INFINITY;
    for (let i = 0, j = 0; i < known.length || j < added.length;) {
      if (endsStep(i + j)) yield;
      const isKnown =
        j === added.length || (i < known.length && this.#compare(known[i] as T, added[j] as T) <= 0);
      const item = (isKnown ? known[i++] : added[j++]) as T;
      const isNew = isKnown || kept.length === 0 || this.#compare(kept.at(-1) as T, item) !== 0;
      if (isNew && kept.length < keptMax) kept.push(item);
      else charge?.(-this.#bytesOf(item));
    }
    [this.#sorted, this.#unsorted] = [kept, []];
    if (kept.length === keptMax) this.#last = kept.at(-1);
    return kept;
  }
}
