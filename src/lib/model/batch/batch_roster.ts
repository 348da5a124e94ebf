/**
 * The series of a batch, their order, and their references in the store. The next scrape or request usually has the
 * same series in the same order. Its batch then has the same arrays, so that downstream caches keyed by them stay
 * valid. Another order or set creates new arrays.
 */
import { assert } from '../../base/index.ts';
import type { LabelSets } from '../labels/label_sets.ts';

export interface BatchRoster {
  readonly series: LabelSets;
  /** The owner's number of each series. */
  readonly ids: Int32Array;
  /** See WriteBatch.storeRefs. */
  readonly storeRefs: Int32Array;
}

/** Assigns the series IDs. */
export interface RosterOwner {
  /** The store's reference of a series as far as it is known beyond one roster, otherwise -1. */
  storeRef(id: number): number;
  setStoreRef(id: number, storeRef: number): void;
  /** The labels of some series. They stay right when the owner numbers its series anew. */
  labelSets(ids: Int32Array): LabelSets;
}

const idCountMin = 64;
const noIds = new Int32Array(0);

export class RosterBuilder {
  readonly #owner: RosterOwner;
  #expected: BatchRoster | undefined;
  #count = 0;
  /** Up to here the series are those of the expected roster. */
  #isAsExpected = false;
  #ids: Int32Array = noIds;

  constructor(owner: RosterOwner) {
    this.#owner = owner;
  }

  /** How many series there are so far: the place of the next one. */
  get count(): number {
    return this.#count;
  }

  /** Starts anew. `likelyCount` saves growing a roster that is not expected. */
  begin(expected: BatchRoster | undefined, likelyCount = 0): void {
    this.#expected = expected;
    this.#count = 0;
    this.#isAsExpected = expected !== undefined;
    if (expected === undefined) this.#ids = new Int32Array(Math.max(idCountMin, likelyCount));
  }

  /** Adds the first series of the expected roster. Nothing may be there yet. */
  repeat(count: number): void {
    assert(this.#count === 0 && count <= (this.#expected?.ids.length ?? 0), 'what is repeated is expected');
    this.#count = count;
  }

  /** Adds a series that is not there yet; returns its place. */
  add(id: number): number {
    const place = this.#count++;
    if (this.#isAsExpected) {
      const { ids } = this.#expected as BatchRoster;
      if (place < ids.length && ids[place] === id) return place;
      this.#part(ids, place);
    }
    if (place === this.#ids.length) this.#ids = longer(this.#ids, place, place * 2);
    this.#ids[place] = id;
    return place;
  }

  /** The expected roster itself when the same series came in the same order. */
  finish(): BatchRoster {
    const expected = this.#expected;
    if (this.#isAsExpected && expected !== undefined) {
      if (this.#count === expected.ids.length) return expected;
      this.#part(expected.ids, this.#count);
    }
    const owner = this.#owner;
    if (expected !== undefined) noteStoreRefs(expected, owner);
    const ids = this.#ids.slice(0, this.#count);
    this.#ids = noIds;
    const storeRefs = new Int32Array(ids.length);
    for (let i = 0; i < ids.length; i++) storeRefs[i] = owner.storeRef(ids[i] as number);
    return { series: owner.labelSets(ids), ids, storeRefs };
  }

  /** From `place` on the series are others than expected. */
  #part(expectedIds: Int32Array, place: number): void {
    this.#isAsExpected = false;
    this.#ids = longer(expectedIds, place, Math.max(idCountMin, place * 2));
  }
}

/** Passes the references that the store has written into a roster to its owner. */
export function noteStoreRefs({ ids, storeRefs }: BatchRoster, owner: RosterOwner): void {
  for (let i = 0; i < ids.length; i++) {
    const storeRef = storeRefs[i] as number;
    if (storeRef !== -1) owner.setStoreRef(ids[i] as number, storeRef);
  }
}

function longer(column: Int32Array, count: number, capacity: number): Int32Array {
  const copy = new Int32Array(capacity);
  copy.set(column.subarray(0, count));
  return copy;
}
