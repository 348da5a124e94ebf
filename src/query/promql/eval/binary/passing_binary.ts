/**
 * Binary operators that stream one operand: a vector combined with a scalar, the left side of `and` and
 * `unless`, or the "many" side of two vectors. The last case requires that each series has at most one match
 * and that all results have distinct labels, which is checked on the selector's series beforehand. Otherwise
 * both sides are evaluated in full.
 */

import { assert, endsStep, inSlices, type Steps } from '../../../../lib/base/index.ts';
import {
  HistogramRow,
  type Labels,
  LabelsIndex,
  labelSetBytes,
  metadataLabels,
  type SeriesColumns,
} from '../../../../lib/model/index.ts';
import {
  type BinaryExpr,
  type Charge,
  ExecutionError,
  type Expr,
  isSetOperator,
  typeOf,
  unwrapParens,
  type VectorMatching,
  type VectorSelector,
} from '../../../../lib/promql/index.ts';
import { functionTable } from '../../functions/table.ts';
import type { StepSeries } from '../../types.ts';
import type { Evaluator, QueryContext } from '../context.ts';
import { JoinedSeries, type PassingCells, sourceLabels, withColumns } from '../passing.ts';
import { seriesOf } from '../raw.ts';
import { type ColumnSource, PassingColumns, type StepCells } from '../step_columns.ts';
import { hasSameMetadata, type TakeSeries, takeAll, type Value } from '../values.ts';
import { combineValues } from './binary.ts';
import { type ColumnOperation, combineColumns } from './columns.ts';
import { defaultMatching, matchLabels } from './matching.ts';
import { scaled } from './mixed_operators.ts';
import { elementOperator } from './operators.ts';
import { filterSteps, presenceByMatch } from './sets.ts';
import { isPartOfJoin, resultJoin } from './vectors.ts';

/** Whether passBinary may be able to stream an operand. */
export function mayPass(expr: BinaryExpr, { options }: QueryContext): boolean {
  if (expr.op === 'or' || options.delayedNameRemoval) return false;
  if (!isSetOperator(expr.op) && elementOperator(expr.op).kind === 'trim') return false;
  const { fillLeft, fillRight, labels } = expr.matching ?? defaultMatching;
  if (fillLeft !== undefined || fillRight !== undefined) return false;
  return !labels.some((name) => metadataLabels.has(name)) && sourceOf(manySide(expr)) !== undefined;
}

/** The side that may be streamed: the "many" side of two vectors, otherwise the vector. */
function manySide({ lhs, rhs, matching }: BinaryExpr): Expr {
  if (typeOf(lhs) !== 'vector') return rhs;
  if (typeOf(rhs) !== 'vector') return lhs;
  return matching?.cardinality === 'one-to-many' ? rhs : lhs;
}

interface Source {
  readonly selector: VectorSelector;
  /** The expression drops the name. */
  readonly isNameless: boolean;
}

/**
 * Finds the selector that the expression maps series by series: each input series gives at most one result,
 * with the same labels apart from metadata.
 */
function sourceOf(expr: Expr): Source | undefined {
  const node = unwrapParens(expr);
  if (node.kind === 'vector') return { selector: node, isNameless: false };
  if (node.kind !== 'call') return undefined;
  const { pass, keepsName } = functionTable[node.func];
  if (pass === undefined) return undefined;
  for (const arg of node.args) {
    const inner = unwrapParens(arg);
    if (inner.kind === 'matrix') return { selector: inner.selector, isNameless: keepsName !== true };
  }
  return undefined;
}

/** Like evaluateBinary, but streams the results. Requires that mayPass accepts `expr`. */
export async function passBinary(expr: BinaryExpr, evaluator: Evaluator, take: TakeSeries): Promise<void> {
  const many = manySide(expr);
  const other = many === expr.lhs ? expr.rhs : expr.lhs;
  const source = sourceOf(many);
  const known = await knownSide(expr, many, other, evaluator);
  const found = source === undefined ? [] : seriesOf(source.selector, evaluator);
  const missesDuplicates =
    found.length === 0 && known.type === 'vector' && isPartOfJoin(expr, evaluator.context);
  if (source !== undefined && !missesDuplicates && areStreamable(expr, found)) {
    const withSeries = isSetOperator(expr.op) ? withSet : withVector;
    const pair =
      known.type === 'scalar'
        ? withScalar(expr, known.values)
        : await inSlices(
            withSeries(expr, found, known, evaluator.context.columnMemory.charge, source),
            evaluator.context,
          );
    if (pair !== undefined) {
      await evaluator.each(many, (series) => {
        const result = pair(series);
        return result === undefined ? undefined : take(result);
      });
      return;
    }
  }
  const passed = await evaluator.evaluate(many);
  const [lhs, rhs] = many === expr.lhs ? [passed, known] : [known, passed];
  const value = await combineValues(expr, lhs, rhs, evaluator.context);
  if (value.type === 'vector') await takeAll(value.series, take, evaluator.context);
}

/** The side that is not streamed. If both sides fail, the left one's error is reported, as in Prometheus. */
async function knownSide({ lhs }: BinaryExpr, many: Expr, other: Expr, evaluator: Evaluator): Promise<Value> {
  try {
    return await evaluator.evaluate(other);
  } catch (error) {
    if (many === lhs && error instanceof ExecutionError) await evaluator.each(many, () => {});
    throw error;
  }
}

/**
 * Whether all series have equal metadata, so that dropping it keeps them distinct, and have histograms only if the
 * operator takes them without an annotation.
 */
function areStreamable(expr: BinaryExpr, found: readonly SeriesColumns[]): boolean {
  const takesHistograms =
    isSetOperator(expr.op) || expr.op === '*' || (expr.op === '/' && manySide(expr) === expr.lhs);
  const first = found[0]?.labels;
  return (
    first === undefined ||
    found.every(
      ({ labels, histograms }) =>
        (histograms === undefined || takesHistograms) && hasSameMetadata(labels, first),
    )
  );
}

/** Maps a streamed series to its result. Undefined if that has no value at any step. */
type Pairing = (series: StepSeries) => StepSeries | undefined;

function withScalar(expr: BinaryExpr, scalars: Float64Array): Pairing {
  const operation = columnOperation(expr);
  const isSwapped = manySide(expr) === expr.rhs;
  const isNameless = dropsMetadata(operation);
  const scalar = { values: scalars, present: new Uint8Array(scalars.length).fill(1) };
  const cells = new PassingColumns(scalars.length);
  return (series) => {
    const [left, right] = isSwapped ? [scalar, series] : [series, scalar];
    const combined = combineColumns(operation, left, right, series.values, cells);
    return combined === undefined
      ? undefined
      : withColumns(series, withScaled(expr, combined, series, scalars, cells), isNameless);
  };
}

/** Adds the histograms of the streamed series to its float results, multiplied or divided by `factors`. */
function withScaled(
  { op }: BinaryExpr,
  floats: StepCells,
  series: StepSeries,
  factors: Float64Array,
  cells: ColumnSource,
): PassingCells {
  if (series.histograms === undefined) return floats;
  const { values, present } = floats;
  const histograms = cells.nextHistograms();
  const row = new HistogramRow();
  for (let step = 0; step < values.length; step++) {
    if (present[step] !== 1 || !series.histograms.has(step)) continue;
    values[step] = 0;
    histograms.set(step, scaled(op, series.histograms.row(step, row), factors[step] as number));
  }
  return { values, present, histograms };
}

function* withSet(
  { op, matching = defaultMatching }: BinaryExpr,
  found: readonly SeriesColumns[],
  known: Value,
  charge: Charge,
): Steps<Pairing | undefined> {
  if (known.type !== 'vector' || found.length === 0) return undefined;
  const reduce = matchLabels(matching);
  const presence = yield* presenceByMatch(known.series, reduce, charge);
  let present: Uint8Array | undefined;
  return (series) => {
    present ??= new Uint8Array(series.present.length);
    present.set(series.present);
    const isKept = filterSteps(op, present, presence.get(reduce(sourceLabels(series))));
    return isKept
      ? withColumns(series, { values: series.values, present, histograms: series.histograms }, false)
      : undefined;
  };
}

/** Returns undefined if the known side has histograms, a match is ambiguous, or results may have equal labels. */
function* withVector(
  expr: BinaryExpr,
  found: readonly SeriesColumns[],
  known: Value,
  charge: Charge,
  { isNameless }: Source,
): Steps<Pairing | undefined> {
  if (known.type !== 'vector' || known.series.some(({ histograms }) => histograms !== undefined))
    return undefined;
  const matching = expr.matching ?? defaultMatching;
  const partners = yield* partnersOf(matching, found, known.series, charge);
  if (partners === undefined) return undefined;
  const operation = columnOperation(expr);
  const isSwapped = matching.cardinality === 'one-to-many';
  const join = resultJoin(matching, isNameless || dropsMetadata(operation));
  const cells = new PassingColumns(known.series[0]?.values.length ?? 0);
  let at = 0;
  return (series) => {
    const labels = sourceLabels(series);
    while (at < found.length && found[at]?.labels !== labels) at++;
    assert(at < found.length, 'series are streamed in the order in which they were read');
    const partner = partners[at];
    if (partner === undefined) return undefined;
    const [left, right] = isSwapped ? [partner, series] : [series, partner];
    const combined = combineColumns(operation, left, right, left.values, cells);
    if (combined === undefined) return undefined;
    return new JoinedSeries(
      withScaled(expr, combined, series, partner.values, cells),
      join,
      labels,
      partner.labels,
    );
  };
}

/** The matching series in `ones` for each index of `found`. Undefined if streaming is unsafe. */
function* partnersOf(
  matching: VectorMatching,
  found: readonly SeriesColumns[],
  ones: readonly StepSeries[],
  charge: Charge,
): Steps<(StepSeries | undefined)[] | undefined> {
  if (found.length === 0) return [];
  const reduce = matchLabels(matching);
  const matches = new LabelsIndex();
  for (let i = 0; i < ones.length; i++) {
    const match = reduce((ones[i] as StepSeries).labels);
    if (matches.add(match) < i) return undefined;
    charge(labelSetBytes(match));
    if (endsStep(i)) yield;
  }
  const partners: (StepSeries | undefined)[] = [];
  const isOneToOne = matching.cardinality === 'one-to-one';
  /** For each index of `ones`, the labels of the first series that matched it. */
  const firsts = new Array<Labels | undefined>(ones.length);
  for (let i = 0; i < found.length; i++) {
    if (endsStep(i)) yield;
    const { labels } = found[i] as SeriesColumns;
    const at = matches.indexOf(reduce(labels));
    partners.push(at < 0 ? undefined : ones[at]);
    if (at < 0) continue;
    const first = firsts[at];
    if (first === undefined) firsts[at] = labels;
    else if (isOneToOne || matching.include.some((name) => labels.get(name) !== first.get(name)))
      return undefined;
  }
  return partners;
}

function columnOperation({ op, returnBool }: BinaryExpr): ColumnOperation {
  return { op, operator: elementOperator(op), returnBool };
}

function dropsMetadata({ operator, returnBool }: ColumnOperation): boolean {
  return operator.kind === 'arithmetic' || returnBool;
}
