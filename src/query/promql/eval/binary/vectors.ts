/**
 * Arithmetic and comparison between two vectors: one-to-one, or many-to-one with group_left and group_right.
 * Pairs of series are found first, by match group, then each pair is computed over all steps at once.
 */

import { byteColumn } from '../../../../formats/series/index.ts';
import type { Steps } from '../../../../lib/base/index.ts';
import {
  compareBytes,
  HistogramColumn,
  keepingLabels,
  Labels,
  LabelsMap,
  labelCache,
  metadataLabels,
  withoutLabels,
} from '../../../../lib/model/index.ts';
import { type BinaryExpr, ExecutionError, type VectorMatching } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import type { QueryContext } from '../context.ts';
import { StepNotes } from '../pair_notes.ts';
import type { LabelJoin } from '../passing.ts';
import { type StepCells, StepColumns } from '../step_columns.ts';
import {
  anyPresent,
  endsSeriesStep,
  hasSameMetadata,
  isEmptyColumn,
  mergeSameLabels,
  type VectorValue,
} from '../values.ts';
import { type ColumnOperation, combineColumns, combineInPlace } from './columns.ts';
import { defaultMatching, groupByMatch, matchLabels } from './matching.ts';
import { combineMixed, type Element, elementAt, type Outcome } from './mixed_operators.ts';
import { type ElementOperator, elementOperator } from './operators.ts';

const manyMatches =
  'multiple matches for labels: many-to-one matching must be explicit (group_left/group_right)';
const ambiguousGroup = 'multiple matches for labels: grouping labels must ensure unique matches';

/**
 * Both sides are on one grid, and the columns of the "many" side may be overwritten. Throws ExecutionError when a match group has several
 * series where the cardinality allows one, at a step at which both sides have values.
 */
export function* evaluateVectors(
  expr: BinaryExpr,
  lhs: readonly StepSeries[],
  rhs: readonly StepSeries[],
  context: QueryContext,
): Steps<VectorValue> {
  const matching = expr.matching ?? defaultMatching;
  const fills = matching.fillLeft !== undefined || matching.fillRight !== undefined;
  const isAlwaysChecked = fills || isPartOfJoin(expr, context);
  if (!isAlwaysChecked && (lhs.length === 0 || rhs.length === 0)) return { type: 'vector', series: [] };
  const swapped = matching.cardinality === 'one-to-many';
  const many = swapped ? rhs : lhs;
  const one = swapped ? lhs : rhs;
  const reduce = matchLabels(matching);
  const { charge } = context.columnMemory;
  const ones = yield* groupByMatch(one, reduce, charge);
  const failure = new MatchFailure();
  if (ones.size < one.length)
    yield* checkUnique(ones, lhs, rhs, reduce, swapped ? 'left' : 'right', isAlwaysChecked, failure);
  // No other error can precede it, and failing now avoids computing every pair of a mistaken join.
  if (failure.isAtFirstStep) yield* failure.throwUnlessLater([]);
  const notes = new StepNotes();
  const steps = (many[0] ?? one[0])?.present.length ?? 0;
  let places: Map<StepSeries, number> | undefined;
  const placeOf = (series: StepSeries): number | undefined => {
    places ??= new Map([...many, ...one].map((each, index) => [each, index]));
    return places.get(series);
  };
  const pairer = new Pairer(expr, matching, swapped, context, { notes, placeOf, steps }, failure);
  const manys = yield* groupByMatch(many, reduce, charge);
  if (fills) for (const match of ones.keys()) if (manys.get(match) === undefined) manys.set(match, []);
  for (let i = 0; i < manys.size; i++) {
    const members = manys.values()[i] as StepSeries[];
    const partners = ones.get(manys.keys()[i] as Labels) ?? [];
    if (!fills && pairer.isPlain(members, partners)) {
      for (let k = 0; k < members.length; k++) {
        pairer.pairInPlace(members[k] as StepSeries, partners[0] as StepSeries);
        if (endsSeriesStep(k, steps)) yield;
      }
    } else {
      const matched = yield* pairer.group(members, partners);
      if (fills) yield* pairer.fill(members, partners, reduce, matched);
    }
    if (endsSeriesStep(i, 1)) yield;
  }
  context.annotations.ofPairs(notes.finish(expr.span));
  return { type: 'vector', series: yield* failure.throwUnlessLater(pairer.results) };
}

/**
 * Whether other shards have more series of both sides. A duplicate is then an error even if the other side is empty here, and the
 * coordinator repeats the join to find out whether it counts.
 */
export function isPartOfJoin({ lhs, rhs }: BinaryExpr, { options }: QueryContext): boolean {
  return options.fragment !== undefined && lhs.kind !== 'remote' && rhs.kind !== 'remote';
}

/** Records a failure if two series of the "one" side share a match group at a step where both sides have values. */
function* checkUnique(
  groups: LabelsMap<StepSeries[]>,
  lhs: readonly StepSeries[],
  rhs: readonly StepSeries[],
  reduce: (labels: Labels) => Labels,
  side: 'left' | 'right',
  isAlwaysChecked: boolean,
  failure: MatchFailure,
): Steps<void> {
  let evaluated: Uint8Array | undefined;
  for (const group of groups.values()) {
    if (group.length < 2) continue;
    const steps = group[0]?.present.length ?? 0;
    if (evaluated === undefined) {
      evaluated = anyPresent(lhs, steps);
      const right = anyPresent(rhs, steps);
      for (let i = 0; i < steps; i++) {
        const left = evaluated[i] as number;
        // A step is skipped if one side has no values, unless that side is filled or may have some elsewhere.
        evaluated[i] = isAlwaysChecked ? left | (right[i] as number) : left & (right[i] as number);
      }
    }
    const owner = new Int32Array(steps).fill(-1);
    for (const [index, { present, labels }] of group.entries()) {
      for (let i = 0; i < steps; i++) {
        if (present[i] !== 1 || evaluated[i] !== 1) continue;
        const first = group[owner[i] as number];
        if (first !== undefined) {
          failure.at(i, () => duplicateError(first.labels, labels, reduce(labels), side));
          break;
        }
        owner[i] = index;
      }
      yield;
    }
  }
}

function duplicateError(a: Labels, b: Labels, match: Labels, side: string): ExecutionError {
  const [first, second] = [braced(a), braced(b)].sort();
  return new ExecutionError(
    `found duplicate series for the match group ${braced(match)} on the ${side} hand-side of the operation: ` +
      `[${first}, ${second}];many-to-many matching not allowed: matching labels must be unique on one side`,
  );
}

/** All labels inside braces, as Prometheus' labels.Labels prints itself. */
function braced(labels: Labels): string {
  const parts: string[] = [];
  for (const [name, value] of labels) parts.push(`${name}=${JSON.stringify(value)}`);
  return `{${parts.join(', ')}}`;
}

/** The matching error of the earliest step; within a step, the one that Prometheus reports first. */
class MatchFailure {
  #step = Number.POSITIVE_INFINITY;
  #error: (() => ExecutionError) | undefined;

  at(step: number, error: () => ExecutionError): void {
    if (step >= this.#step) return;
    this.#step = step;
    this.#error = error;
  }

  get isAtFirstStep(): boolean {
    return this.#step === 0;
  }

  /** Merges results with equal labels. Throws ExecutionError for the earlier of a match failure and a collision. */
  *throwUnlessLater(results: StepSeries[]): Steps<StepSeries[]> {
    const error = this.#error?.();
    if (error === undefined) return yield* mergeSameLabels(results);
    for (const { present } of results) present.fill(0, this.#step);
    yield* mergeSameLabels(results);
    throw error;
  }
}

/** Histogram annotations, each series' order within a step, and the number of steps. */
interface PairNotes {
  readonly notes: StepNotes;
  readonly placeOf: (series: StepSeries) => number | undefined;
  readonly steps: number;
}

/** Computes the pairs of match groups. */
class Pairer {
  readonly results: StepSeries[] = [];
  readonly #expr: BinaryExpr;
  readonly #matching: VectorMatching;
  readonly #operator: ElementOperator;
  readonly #operation: ColumnOperation;
  readonly #swapped: boolean;
  readonly #join: LabelJoin;
  readonly #cells: StepColumns;
  readonly #pairNotes: PairNotes;
  readonly #failure: MatchFailure;

  constructor(
    expr: BinaryExpr,
    matching: VectorMatching,
    swapped: boolean,
    context: QueryContext,
    pairNotes: PairNotes,
    failure: MatchFailure,
  ) {
    this.#expr = expr;
    this.#failure = failure;
    this.#pairNotes = pairNotes;
    const { steps } = pairNotes;
    this.#matching = matching;
    this.#operator = elementOperator(expr.op);
    this.#operation = { op: expr.op, operator: this.#operator, returnBool: expr.returnBool };
    this.#swapped = swapped;
    const dropsMetadata =
      this.#operator.kind === 'arithmetic' || (expr.returnBool && !context.options.delayedNameRemoval);
    this.#join = resultJoin(matching, dropsMetadata);
    this.#cells = new StepColumns({ context, grid: { startMs: 0, stepMs: 1, steps } });
  }

  /** Whether the group has only floats, one partner, and results that cannot have equal labels. */
  isPlain(many: readonly StepSeries[], ones: readonly StepSeries[]): boolean {
    if (ones.length !== 1 || this.#isMixed(many, ones)) return false;
    if (many.length === 1) return true;
    const { cardinality, include } = this.#matching;
    if (cardinality === 'one-to-one') return false;
    const first = (many[0] as StepSeries).labels;
    for (let i = 1; i < many.length; i++) {
      const { labels } = many[i] as StepSeries;
      if (!hasSameMetadata(labels, first)) return false;
      for (const name of include) if (labels.get(name) !== first.get(name)) return false;
    }
    return true;
  }

  /** For the series of a plain group. */
  pairInPlace(many: StepSeries, one: StepSeries): void {
    const result = this.#swapped
      ? combineInPlace(this.#operation, one, many, many)
      : combineInPlace(this.#operation, many, one, many);
    if (result !== undefined) this.#add(this.#join.labelsOf(many.labels, one.labels), result);
  }

  #add(labels: Labels, { values, present }: StepCells): void {
    this.results.push(
      this.#expr.returnBool ? { labels, values, present, dropName: true } : { labels, values, present },
    );
  }

  /** Pairs one match group. With histograms, where a pair may be incompatible, returns the steps that matched. */
  *group(many: readonly StepSeries[], ones: readonly StepSeries[]): Steps<Uint8Array | undefined> {
    const pairs = many.length * ones.length;
    if (pairs === 0) return undefined;
    const matched = this.#isMixed(many, ones) ? new Uint8Array(many[0]?.present.length ?? 0) : undefined;
    const oneToOne = this.#matching.cardinality === 'one-to-one';
    // Steps that already have a result: per group if one-to-one, otherwise per result label set.
    const taken = new LabelsMap<Uint8Array>();
    for (const left of many) {
      for (const right of ones) {
        const labels = this.#join.labelsOf(left.labels, right.labels);
        let used: Uint8Array | undefined;
        if (pairs > 1) {
          const key = oneToOne ? Labels.empty : labels;
          used = taken.get(key) ?? byteColumn(left.present.length);
          taken.set(key, used);
        }
        if (matched === undefined) this.#pair(left, right, labels, used);
        else this.#mixedPair(left, right, labels, used, matched);
        yield;
      }
    }
    return matched;
  }

  #isMixed(many: readonly StepSeries[], ones: readonly StepSeries[]): boolean {
    const hasHistograms = ({ histograms }: StepSeries): boolean => histograms !== undefined;
    return this.#operator.kind === 'trim' || many.some(hasHistograms) || ones.some(hasHistograms);
  }

  /**
   * Pairs series with the fill value at the steps at which the other side of their group has none; `matched` is what
   * `group` gave for the two.
   */
  *fill(
    many: readonly StepSeries[],
    ones: readonly StepSeries[],
    reduce: (labels: Labels) => Labels,
    matched: Uint8Array | undefined,
  ): Steps<void> {
    const { fillLeft, fillRight } = this.#matching;
    const [fillMany, fillOne] = this.#swapped ? [fillRight, fillLeft] : [fillLeft, fillRight];
    const [firstMany] = many;
    const [firstOne] = ones;
    if (fillOne !== undefined && firstMany !== undefined) {
      const taken = anyPresent(ones, firstMany.present.length);
      yield* this.group(many, [filler(firstMany, taken, fillOne, reduce)]);
    }
    if (fillMany !== undefined && firstOne !== undefined) {
      const taken = matched ?? anyPresent(many, firstOne.present.length);
      yield* this.group([filler(firstOne, taken, fillMany, reduce)], ones);
    }
  }

  #pair(many: StepSeries, one: StepSeries, labels: Labels, used: Uint8Array | undefined): void {
    const [left, right] = this.#swapped ? [one, many] : [many, one];
    if (used !== undefined) {
      for (let i = 0; i < used.length; i++) {
        if (left.present[i] === 1 && right.present[i] === 1) this.#take(used, i);
      }
    }
    const result = combineColumns(this.#operation, left, right, left.values, this.#cells);
    if (result !== undefined) this.#add(labels, result);
  }

  /** A pair with histograms on either side. Incompatible values count as unmatched. */
  #mixedPair(
    many: StepSeries,
    one: StepSeries,
    labels: Labels,
    used: Uint8Array | undefined,
    matched: Uint8Array,
  ): void {
    const steps = many.present.length;
    const values = new Float64Array(steps);
    const present = new Uint8Array(steps);
    const histograms = new HistogramColumn(steps);
    const [left, right] = this.#swapped ? [one, many] : [many, one];
    const { notes, placeOf } = this.#pairNotes;
    for (let i = 0; i < steps; i++) {
      if (left.present[i] !== 1 || right.present[i] !== 1) continue;
      const { value, held, note } = this.#combine(elementAt(left, i, 'left'), elementAt(right, i, 'right'));
      if (note !== undefined) notes.add(i, placeOf(many) ?? placeOf(one) ?? 0, many.labels, note);
      if (value === undefined) continue;
      matched[i] = 1;
      if (used !== undefined) this.#take(used, i);
      if (this.#expr.returnBool) values[i] = held ? 1 : 0;
      else if (!held) continue;
      else if (typeof value === 'number') values[i] = value;
      else histograms.set(i, value);
      present[i] = 1;
    }
    if (isEmptyColumn(present)) return;
    const result = this.#cells.counted({ labels, values, present, histograms });
    this.results.push(this.#expr.returnBool ? { ...result, dropName: true } : result);
  }

  #combine(left: Element, right: Element): Outcome {
    const operator = this.#operator;
    if (operator.kind === 'trim' || typeof left !== 'number' || typeof right !== 'number') {
      return combineMixed(this.#expr.op, left, right);
    }
    if (operator.kind === 'arithmetic') return { value: operator.apply(left, right), held: true };
    return { value: left, held: operator.holds(left, right) };
  }

  #take(used: Uint8Array, step: number): void {
    if (used[step] === 1) {
      const isOneToOne = this.#matching.cardinality === 'one-to-one';
      this.#failure.at(step, () => new ExecutionError(isOneToOne ? manyMatches : ambiguousGroup));
    }
    used[step] = 1;
  }
}

/** The result labels: those kept from the "many" side, plus those included from the "one" side. */
export function resultJoin(matching: VectorMatching, dropsMetadata: boolean): LabelJoin {
  const include = [...new Set(matching.include)].sort(compareBytes);
  const dropped = dropsMetadata ? [...metadataLabels] : [];
  if (matching.cardinality === 'one-to-one' && matching.on) {
    const kept = matching.labels.filter((name) => !dropped.includes(name));
    return { keeps: (name) => kept.includes(name), include, labelsOf: keepingLabels(kept) };
  }
  if (matching.cardinality === 'one-to-one') dropped.push(...matching.labels);
  const names = new Set(dropped);
  const keeps = (name: string): boolean => !names.has(name);
  if (include.length === 0) return { keeps, include, labelsOf: withoutLabels(names) };
  const join = labelCache.memoizePair(`join ${JSON.stringify([dropped, include])}`, (first, second) =>
    include.reduce((labels, name) => labels.with(name, second.get(name)), first.without(names)),
  );
  // Partners with the same included labels share the memoized result.
  const brought = keepingLabels(include);
  return {
    keeps,
    include,
    labelsOf: (first, second) => join(first, labelCache.has(first) ? brought(second) : second),
  };
}

/** A series of the fill value at the steps at which its partner is not matched already. */
function filler(
  partner: StepSeries,
  matched: Uint8Array,
  value: number,
  reduce: (labels: Labels) => Labels,
): StepSeries {
  const present = matched.map((bit) => 1 - bit);
  return { labels: reduce(partner.labels), values: new Float64Array(present.length).fill(value), present };
}
