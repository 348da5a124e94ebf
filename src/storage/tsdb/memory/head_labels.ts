/**
 * Label names and values in the head. Without matchers they come from the table of pairs, which all shards of the store
 * share: a pair counts as soon as one of its series does, so the cost follows the values and not the series.
 */
import type { FoundLabels, LabelQuery } from '../label_query.ts';
import type { HeadIndex } from './head_index.ts';
import type { HeadSamples } from './head_samples.ts';
import { pageMask } from './series_page.ts';
import { Cell } from './shard_table.ts';

/** Series looked at between two pauses. */
const seriesPerStep = 4096;

export function* headLabels(
  index: HeadIndex,
  samples: HeadSamples,
  shards: readonly number[],
  query: LabelQuery,
  found: FoundLabels,
): Generator<void> {
  if (query.fromMs > query.toMs) return;
  const inRange = shards.filter((shard) => mayHaveSamples(index, shard, query));
  if (query.matchers.length === 0) {
    if (inRange.length > 0) yield* fromPairs(index, samples, inRange, query, found);
    return;
  }
  for (const shard of inRange) {
    for (const slots of index.matchInSteps(shard, query.matchers).steps) {
      fromSeries(index, samples, slots, query, found);
      yield;
    }
    yield;
  }
}

function mayHaveSamples({ table }: HeadIndex, shard: number, { toMs }: LabelQuery): boolean {
  const state = table.find(shard);
  if (state === undefined) return false;
  return (
    toMs >= table.get(shard, Cell.floorMs) || state.cut !== undefined || table.get(shard, Cell.outOfOrder) > 0
  );
}

function* fromPairs(
  { pairs, postings, series }: HeadIndex,
  samples: HeadSamples,
  shards: readonly number[],
  { name, fromMs, toMs }: LabelQuery,
  found: FoundLabels,
): Generator<void> {
  const wanted = new Set(shards);
  let looks = 0;
  const counts = (slot: number): boolean => {
    looks++;
    const page = series.page(slot);
    const i = slot & pageMask;
    return (
      page.ref[i] !== -1 && wanted.has(page.shard[i] as number) && samples.hasSampleIn(slot, fromMs, toMs)
    );
  };
  for (const label of name === undefined ? pairs.names() : [name]) {
    if (name === undefined && found.has(label)) continue;
    for (const pair of pairs.ofName(label)) {
      if (looks >= seriesPerStep) {
        looks = 0;
        yield;
      }
      // During a pause the pair may have gone, or its number may have been reused.
      if (pairs.uses(pair) === 0 || pairs.name(pair) !== label) continue;
      looks++;
      if ((name !== undefined && found.has(pairs.value(pair))) || !postings.some(pair, wanted, counts))
        continue;
      found.add(name === undefined ? label : pairs.value(pair));
      if (name === undefined) break;
    }
  }
}

function fromSeries(
  index: HeadIndex,
  samples: HeadSamples,
  slots: readonly number[],
  { name, fromMs, toMs }: LabelQuery,
  found: FoundLabels,
): void {
  const { pairs } = index;
  const wantedSymbol = name === undefined ? undefined : pairs.symbols.find(name);
  if (name !== undefined && wantedSymbol === undefined) return;
  /** The symbols of names, or the pairs of values. */
  const seen = new Set<number>();
  // Neighbours mostly come from one target, and have the same value at the same place.
  let [lastPair, lastPlace] = [-1, 0];
  for (const slot of slots) {
    const { run, at, count } = index.labelRun(slot);
    if (lastPlace < count && run[at + lastPlace] === lastPair) continue;
    for (let k = at; k < at + count; k++) {
      const pair = run[k] as number;
      const symbol = pairs.nameSymbol(pair);
      if (name !== undefined && symbol !== wantedSymbol) continue;
      const id = name === undefined ? symbol : pair;
      if (!seen.has(id)) {
        if (!samples.hasSampleIn(slot, fromMs, toMs)) break;
        seen.add(id);
        found.add(name === undefined ? pairs.name(pair) : pairs.value(pair));
      }
      if (name !== undefined) [lastPair, lastPlace] = [pair, k - at];
    }
  }
}
