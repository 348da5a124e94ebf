/**
 * The series of each shard that match a selector, in label order. Rules and dashboards repeat their selectors, so an entry is
 * updated by the series that came and went. The least recently used selector is evicted first.
 */
import { labelCache, type Matcher, MatchType, metricNameLabel } from '../../../lib/model/index.ts';
import type { HeadIndex } from './head_index.ts';
import { sortByLabels } from './label_sort.ts';
import { matchAmong } from './series_match.ts';
import { compareLabels } from './series_order.ts';
import type { ShardState } from './shard_table.ts';

/** All entries together: 16 MB. */
const slotsMax = 1 << 22;
/** The overhead of an entry, in slots. */
const entrySlots = 64;
const sortedForCountMax = 1 << 15;
/** With the results of its operations, a series takes about 1 KiB of the label cache. A selection may take a quarter of a large one. */
const internedSlotsMax = (): number => Math.max(1 << 16, labelCache.bytesMax / 4 / 1024);

const noSlots = new Uint32Array(0);

interface Entry {
  readonly state: ShardState;
  /** The state's count of changes when `slots` was current. */
  changes: number;
  slots: Uint32Array;
}

interface Selection {
  readonly byShard: Map<number, Entry>;
  /** In slots, with the overhead. */
  size: number;
}

export class MatchCache {
  readonly #index: HeadIndex;
  /** By the matchers' text, the most recently used last. */
  readonly #selections = new Map<string, Selection>();
  #held = 0;
  /** A query reads all shards with the same matchers. */
  #matchers: readonly Matcher[] | undefined;
  #selection: Selection = { byShard: new Map(), size: 0 };

  constructor(index: HeadIndex) {
    this.#index = index;
  }

  /** The slots of the matching series. Read-only. */
  find(shard: number, matchers: readonly Matcher[]): Uint32Array {
    const state = this.#index.table.find(shard);
    if (state === undefined) return noSlots;
    const known = this.#known(shard, state, matchers);
    if (known !== undefined) return known;
    const slots = this.#sorted(this.#index.match(shard, matchers));
    const former = this.#selection.byShard.get(shard);
    this.#selection.byShard.set(shard, { state, changes: state.changes, slots });
    this.#grow(slots.length - (former?.slots.length ?? -entrySlots));
    return slots;
  }

  /** Does not sort the series of a large shard. */
  count(shard: number, matchers: readonly Matcher[]): number {
    if (this.#index.seriesCount(shard) <= sortedForCountMax) return this.find(shard, matchers).length;
    return this.knownCount(shard, matchers) ?? this.#index.match(shard, matchers).length;
  }

  /** Undefined if the shard's series would have to be matched anew. */
  knownCount(shard: number, matchers: readonly Matcher[]): number | undefined {
    const state = this.#index.table.find(shard);
    return state === undefined ? 0 : this.#known(shard, state, matchers)?.length;
  }

  /** Whether the selection of the last `find` is small enough for the label cache. */
  get mayIntern(): boolean {
    return this.#selection.size <= internedSlotsMax();
  }

  #known(shard: number, state: ShardState, matchers: readonly Matcher[]): Uint32Array | undefined {
    if (matchers !== this.#matchers) {
      // Rules about metrics that no target exposes would otherwise fill the cache with empty entries.
      if (this.#namesUnknownMetric(matchers)) return noSlots;
      this.#select(matchers);
    }
    const entry = this.#selection.byShard.get(shard);
    if (entry?.state !== state) return undefined;
    if (entry.changes === state.changes) return entry.slots;
    const changes = state.changesSince(entry.changes);
    if (changes === undefined) return undefined;
    const { length } = entry.slots;
    entry.slots = this.#updated(entry.slots, changes, matchers);
    entry.changes = state.changes;
    if (entry.slots.length !== length) this.#grow(entry.slots.length - length);
    return entry.slots;
  }

  #updated(slots: Uint32Array, changes: readonly number[], matchers: readonly Matcher[]): Uint32Array {
    const removed = new Set<number>();
    const created: number[] = [];
    // Newest first, because a slot may have been used by several series, and may now belong to another shard.
    for (let i = changes.length - 1; i >= 0; i--) {
      const change = changes[i] as number;
      if (change < 0) removed.add(~change);
      else if (removed.size === 0 || !removed.has(change)) created.push(change);
    }
    const kept = removed.size === 0 ? slots : slots.filter((slot) => !removed.has(slot));
    const added = this.#sorted(matchAmong(this.#index, created, matchers));
    return added.length === 0 ? kept : this.#merged(kept, added);
  }

  #merged(many: Uint32Array, few: Uint32Array): Uint32Array {
    const merged = new Uint32Array(many.length + few.length);
    let from = 0;
    for (const [i, slot] of few.entries()) {
      let low = from;
      for (let high = many.length; low < high;) {
        const middle = (low + high) >>> 1;
        if (compareLabels(this.#index, many[middle] as number, slot) < 0) low = middle + 1;
        else high = middle;
      }
      merged.set(many.subarray(from, low), from + i);
      merged[low + i] = slot;
      from = low;
    }
    merged.set(many.subarray(from), from + few.length);
    return merged;
  }

  #sorted(slots: number[]): Uint32Array {
    return slots.length === 0 ? noSlots : sortByLabels(this.#index, slots);
  }

  #namesUnknownMetric(matchers: readonly Matcher[]): boolean {
    for (const { type, name, value } of matchers)
      if (name === metricNameLabel && type === MatchType.Equal)
        return value !== '' && this.#index.pairs.find(name, value) < 0;
    return false;
  }

  #select(matchers: readonly Matcher[]): void {
    const text = textOf(matchers);
    const known = this.#selections.get(text);
    this.#matchers = matchers;
    this.#selection = known ?? { byShard: new Map(), size: 0 };
    this.#selections.delete(text);
    this.#selections.set(text, this.#selection);
    if (known === undefined) this.#grow(entrySlots);
  }

  /** Counts a change in the size of the current selection. */
  #grow(slots: number): void {
    this.#selection.size += slots;
    this.#held += slots;
    for (const [text, oldest] of this.#selections) {
      if (this.#held <= slotsMax) return;
      this.#selections.delete(text);
      this.#held -= oldest.size;
      if (oldest === this.#selection) this.#matchers = undefined;
    }
  }
}

/** The selectors of a query take turns in each batch of series. */
const texts = new WeakMap<readonly Matcher[], string>();

function textOf(matchers: readonly Matcher[]): string {
  let text = texts.get(matchers);
  if (text === undefined) {
    text = matchers.join();
    texts.set(matchers, text);
  }
  return text;
}
