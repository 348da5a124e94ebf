/**
 * Which series of a shard passed some matchers, in the order of their labels: what dashboards and rules ask again and again
 * is matched and put in order once, until series come to the shard or leave it. Bounded by the series it names; what was
 * asked for longest ago goes first.
 */
import { type Steps, sortInSteps } from '../../../lib/base/index.ts';
import { type Labels, type Matcher, MatchType, metricNameLabel } from '../../../lib/model/index.ts';
import type { HeadIndex } from './head_index.ts';
import { compareLabels } from './series_order.ts';
import type { ShardState } from './shard_table.ts';

/** All entries together: 16 MB. */
const slotsMax = 1 << 22;
/** More series than this take too long to sort without a pause. */
const sortedAtOnceMax = 1 << 15;
/** What an entry without slots counts as. */
const entrySlots = 64;

/** Label sets that are held beside their slots, unless one shard has more: 10 MB. */
const labelsMax = 1 << 15;
/** A larger selection would push its own label sets out of every cache, after the collector has moved them twice. */
const labelledSlotsMax = 2 * labelsMax;

/** Series that passed, in label order. */
export interface Matched {
  /** Not to be changed. */
  readonly slots: Uint32Array;
  /** Label sets by index, cached by the first reader that builds one. Empty if the selection is too large. */
  labels: (Labels | undefined)[];
}

const noneMatched: Matched = { slots: new Uint32Array(0), labels: [] };

interface Entry extends Matched {
  readonly state: ShardState;
  /** The state's version at the time of matching. */
  readonly changes: number;
}

/** What was found with the same matchers. */
interface Selection {
  readonly byShard: Map<number, Entry>;
  /** Slots of all entries, with what each counts as by itself. */
  size: number;
}

export class MatchCache {
  readonly #index: HeadIndex;
  /** By the matchers' text, those asked for last at the end. */
  readonly #selections = new Map<string, Selection>();
  #held = 0;
  #heldLabels = 0;
  /** One query asks all shards with the same matchers. */
  #matchers: readonly Matcher[] | undefined;
  #selection: Selection = { byShard: new Map(), size: 0 };

  constructor(index: HeadIndex) {
    this.#index = index;
  }

  /** The series that pass all matchers. */
  find(shard: number, matchers: readonly Matcher[]): Matched {
    const state = this.#index.table.find(shard);
    if (state === undefined) return noneMatched;
    if (matchers !== this.#matchers) {
      // Rules about metrics that nobody exposes would otherwise fill the cache with empty entries.
      if (this.#namesUnknownMetric(matchers)) return noneMatched;
      this.#select(matchers);
    }
    const known = this.#selection.byShard.get(shard);
    if (known?.state === state && known.changes === state.changes) {
      if (known.labels.length < known.slots.length) this.#holdLabels(known, 0);
      return known;
    }
    if (known !== undefined) this.#remove(shard, known);
    const matched = inFormerOrder(this.#index.match(shard, matchers), known?.slots);
    const slots = Uint32Array.from(matched.sort((a, b) => compareLabels(this.#index, a, b)));
    const entry: Entry = { state, changes: state.changes, slots, labels: [] };
    this.#holdLabels(entry, slots.length);
    this.#add(shard, entry);
    return entry;
  }

  /** Undefined unless the cache has the shard's current matches. */
  knownCount(shard: number, matchers: readonly Matcher[]): number | undefined {
    return this.#entry(shard, matchers)?.slots.length;
  }

  /** Does not sort the series of a large shard. */
  count(shard: number, matchers: readonly Matcher[]): number {
    const known = this.isLarge(shard) ? this.#entry(shard, matchers) : this.find(shard, matchers);
    return known?.slots.length ?? this.#index.match(shard, matchers).length;
  }

  /** Whether `sort` may have something to do. */
  isLarge(shard: number): boolean {
    return this.#index.seriesCount(shard) > sortedAtOnceMax;
  }

  /** Puts a large selection in order, so that `find` takes linear time even if some series come or go first. */
  *sort(shard: number, matchers: readonly Matcher[]): Steps<void> {
    const state = this.#index.table.find(shard);
    if (state === undefined || this.#entry(shard, matchers) !== undefined) return;
    const { changes, generation } = state;
    const matched = this.#index.match(shard, matchers);
    const former = this.#former(shard, matchers)?.slots;
    if (matched.length - (former?.length ?? 0) <= sortedAtOnceMax) return;
    const steps = sortInSteps(matched, (a, b) => compareLabels(this.#index, a, b));
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      yield;
      // A slot that was given back has no labels.
      if (this.#index.table.find(shard) !== state || state.generation !== generation) return;
    }
    this.#select(matchers);
    const known = this.#selection.byShard.get(shard);
    if (known !== undefined) this.#remove(shard, known);
    this.#add(shard, { state, changes, slots: Uint32Array.from(step.value), labels: [] });
  }

  #former(shard: number, matchers: readonly Matcher[]): Entry | undefined {
    const selection = matchers === this.#matchers ? this.#selection : this.#selections.get(textOf(matchers));
    return selection?.byShard.get(shard);
  }

  /** The shard's entry, if it is up to date. */
  #entry(shard: number, matchers: readonly Matcher[]): Entry | undefined {
    const [known, state] = [this.#former(shard, matchers), this.#index.table.find(shard)];
    return known?.state === state && known?.changes === state?.changes ? known : undefined;
  }

  #namesUnknownMetric(matchers: readonly Matcher[]): boolean {
    for (const { type, name, value } of matchers)
      if (name === metricNameLabel && type === MatchType.Equal)
        return value !== '' && this.#index.pairs.find(name, value) < 0;
    return false;
  }

  /** Room for the labels of an entry; when there are too many, those of all others go. */
  #holdLabels(entry: Entry, newSlots: number): void {
    if (this.#selection.size + newSlots > labelledSlotsMax) return;
    this.#heldLabels += entry.slots.length;
    if (this.#heldLabels > labelsMax) {
      for (const { byShard } of this.#selections.values())
        for (const other of byShard.values()) other.labels = [];
      this.#heldLabels = entry.slots.length;
    }
    entry.labels = new Array<Labels | undefined>(entry.slots.length).fill(undefined);
  }

  #select(matchers: readonly Matcher[]): void {
    const text = textOf(matchers);
    const selection = this.#selections.get(text) ?? { byShard: new Map(), size: 0 };
    this.#selections.delete(text);
    this.#selections.set(text, selection);
    this.#matchers = matchers;
    this.#selection = selection;
  }

  #add(shard: number, entry: Entry): void {
    const size = sizeOf(entry);
    if (size > slotsMax / 2) {
      this.#heldLabels -= entry.labels.length;
      return;
    }
    this.#selection.byShard.set(shard, entry);
    this.#selection.size += size;
    this.#held += size;
    for (const [text, oldest] of this.#selections) {
      if (this.#held <= slotsMax) return;
      this.#selections.delete(text);
      this.#held -= oldest.size;
      for (const { labels } of oldest.byShard.values()) this.#heldLabels -= labels.length;
      if (oldest === this.#selection) this.#matchers = undefined;
    }
  }

  #remove(shard: number, entry: Entry): void {
    this.#selection.byShard.delete(shard);
    this.#selection.size -= sizeOf(entry);
    this.#held -= sizeOf(entry);
    this.#heldLabels -= entry.labels.length;
  }
}

const textOf = (matchers: readonly Matcher[]): string => matchers.join();
const sizeOf = ({ slots }: Entry): number => slots.length + entrySlots;

/** Many slots in the order that they had, followed by the new ones. Sorting that takes about one comparison for each. */
function inFormerOrder(matched: number[], former: Uint32Array | undefined): number[] {
  if (former === undefined || matched.length <= sortedAtOnceMax) return matched;
  const isLeft = new Uint8Array(matched.reduce((a, b) => Math.max(a, b)) + 1);
  for (const slot of matched) isLeft[slot] = 1;
  const ordered: number[] = [];
  for (const slots of [former, matched]) {
    for (const slot of slots) {
      if (isLeft[slot] === 1) ordered.push(slot);
      isLeft[slot] = 0;
    }
  }
  return ordered;
}
