/**
 * Matchers against the index: the candidates come from the matcher with the fewest series, the other matchers look at
 * the pair numbers of each candidate. A value is tested once per call, not once per series, and no text is made.
 */
import type { Matcher } from '../../../lib/model/index.ts';
import { MatchType } from '../../../lib/model/index.ts';
import { offsetOf } from './label_runs.ts';
import type { PairTable } from './pair_table.ts';
import type { Postings, SlotRange } from './postings.ts';
import { pageMask } from './series_page.ts';
import type { SeriesTable } from './series_table.ts';

export interface SeriesIndex {
  readonly series: SeriesTable;
  readonly pairs: PairTable;
  readonly postings: Postings;
}

/** A test of a label run. */
type Check = (page: Uint32Array, at: number, count: number) => boolean;

interface Candidates {
  /** Valid until series come or go. */
  readonly ranges: readonly SlotRange[];
  readonly count: number;
  /** The matchers that they have yet to pass. */
  readonly unchecked: readonly Matcher[];
}

/** Label values or series that are tested without a pause. */
const testsPerStep = 4096;
/** Sorting postings cannot pause. A matcher with more new series passes a quarter of its store, so testing all costs little more. */
const sortedAtOnceMax = 1 << 21;

/** The series of the most selective matcher that is cheap to look up. `all`: the shard's series. */
export function candidateSeries(
  index: SeriesIndex,
  shard: number,
  all: SlotRange,
  matchers: readonly Matcher[],
): Candidates {
  let candidates: SlotRange[] = [all];
  let source: Matcher | undefined;
  let fewest = all.to - all.from;
  const lookupsOf = (matcher: Matcher): number =>
    matcher.setMatches?.length ?? index.pairs.countOfName(matcher.name);
  const needing = matchers.filter((matcher) => !matcher.matches(''));
  for (const matcher of needing.sort((a, b) => lookupsOf(a) - lookupsOf(b))) {
    // The values are those of all shards: testing the candidates may be less work than looking up each value.
    if (lookupsOf(matcher) > fewest) break;
    if (matcher.setMatches === undefined && lookupsOf(matcher) > testsPerStep) continue;
    const ranges = rangesOf(index, shard, matcher);
    if (ranges === undefined) continue;
    let count = 0;
    for (const { from, to } of ranges) count += to - from;
    if (count === 0) return { ranges: [], count, unchecked: [] };
    if (count > fewest) continue;
    candidates = ranges;
    source = matcher;
    fewest = count;
  }
  return { ranges: candidates, count: fewest, unchecked: matchers.filter((matcher) => matcher !== source) };
}

export interface Matching {
  /** The references of the candidates, which were taken at once. */
  readonly refs: Uint32Array;
  /** The slots of those that pass, in the same order. They are valid until the caller pauses. */
  readonly steps: Generator<number[], void>;
}

export function matchInSteps(index: SeriesIndex, { ranges, count, unchecked }: Candidates): Matching {
  const refs = new Uint32Array(count);
  let at = 0;
  for (const { slots, from, to } of ranges)
    for (let k = from; k < to; k++) refs[at++] = index.series.refOf(slots[k] as number);
  return { refs, steps: passingSlots(index, refs, unchecked) };
}

function* passingSlots(
  index: SeriesIndex,
  refs: Uint32Array,
  matchers: readonly Matcher[],
): Generator<number[], void> {
  for (let from = 0; from < refs.length; from += testsPerStep) {
    // Checks remember pair numbers, which may be reused during a pause.
    const checks = matchers.map((matcher) => checkOf(index, matcher));
    const matched: number[] = [];
    for (const ref of refs.subarray(from, from + testsPerStep)) {
      const slot = index.series.slotOf(ref);
      if (slot >= 0 && passes(index, slot, checks)) matched.push(slot);
    }
    yield matched;
  }
}

/** The slots of a shard's series that pass all matchers, in no order. `all`: the shard's series. */
export function matchSeries(
  index: SeriesIndex,
  shard: number,
  all: SlotRange,
  matchers: readonly Matcher[],
): number[] {
  const { ranges, unchecked } = candidateSeries(index, shard, all, matchers);
  const checks = unchecked.map((matcher) => checkOf(index, matcher));
  const matched: number[] = [];
  for (const { slots, from, to } of ranges) {
    for (let k = from; k < to; k++) {
      const slot = slots[k] as number;
      if (passes(index, slot, checks)) matched.push(slot);
    }
  }
  return matched;
}

function passes(index: SeriesIndex, slot: number, checks: readonly Check[]): boolean {
  const page = index.series.page(slot);
  const i = slot & pageMask;
  // A series that was taken out may stand in lists for a while.
  if (page.ref[i] === -1) return false;
  if (checks.length === 0) return true;
  const count = page.labelCount[i] as number;
  if (count === 0) return checks.every((check) => check(noPairs, 0, 0));
  const address = page.labelsAt[i] as number;
  const run = index.series.labelRuns.page(address);
  const at = offsetOf(address);
  for (const check of checks) if (!check(run, at, count)) return false;
  return true;
}

const noPairs = new Uint32Array(0);

/** The series of every pair that a matcher accepts; pairs of one name share no series. Undefined above `sortedAtOnceMax`. */
function rangesOf(index: SeriesIndex, shard: number, matcher: Matcher): SlotRange[] | undefined {
  const { pairs, postings } = index;
  const accepted: number[] = [];
  let unsorted = 0;
  const take = (pair: number): void => {
    if (pair < 0) return;
    accepted.push(pair);
    unsorted += postings.unsortedCount(pair);
  };
  if (matcher.setMatches !== undefined) {
    for (const value of new Set(matcher.setMatches)) take(pairs.find(matcher.name, value));
  } else {
    for (const pair of pairs.ofName(matcher.name)) if (matcher.matches(pairs.value(pair))) take(pair);
  }
  if (unsorted > sortedAtOnceMax) return undefined;
  return accepted.map((pair) => postings.range(pair, shard)).filter(({ from, to }) => to > from);
}

function checkOf(index: SeriesIndex, matcher: Matcher): Check {
  const { pairs } = index;
  if (matcher.type === MatchType.Equal && matcher.value !== '') {
    const wanted = pairs.find(matcher.name, matcher.value);
    return (page, at, count) => {
      for (let k = at; k < at + count; k++) if (page[k] === wanted) return true;
      return false;
    };
  }
  const symbol = pairs.symbols.find(matcher.name);
  const whenAbsent = matcher.matches('');
  const verdicts = new Map<number, boolean>();
  return (page, at, count) => {
    for (let k = at; k < at + count; k++) {
      const pair = page[k] as number;
      if (pairs.nameSymbol(pair) !== symbol) continue;
      let verdict = verdicts.get(pair);
      if (verdict === undefined) {
        verdict = matcher.matches(pairs.value(pair));
        verdicts.set(pair, verdict);
      }
      return verdict;
    }
    return whenAbsent;
  };
}

/** Those of the slots whose series pass all matchers. */
export function matchAmong(
  index: SeriesIndex,
  slots: readonly number[],
  matchers: readonly Matcher[],
): number[] {
  // Equality is the cheapest test, and rejects the most.
  const byCost = matchers.toSorted(
    (a, b) => Number(b.type === MatchType.Equal) - Number(a.type === MatchType.Equal),
  );
  const checks = byCost.map((matcher) => checkOf(index, matcher));
  return slots.filter((slot) => passes(index, slot, checks));
}
