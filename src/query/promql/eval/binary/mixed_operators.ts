/**
 * Binary operators on elements of which at least one is a native histogram, and the operators that only histograms have.
 */
import { CounterResetHint, HistogramRow, mergeHints, RowBuilder } from '../../../../lib/model/index.ts';
import type { BinaryOperator } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import type { Note } from '../pair_notes.ts';
import { trimHistogram } from './trim.ts';

export type Element = number | HistogramRow;

const builder = new RowBuilder();
const rows = { left: new HistogramRow(), right: new HistogramRow() };

export interface Outcome {
  /** Undefined if the operands are incompatible; the pair then counts as unmatched. */
  readonly value: Element | undefined;
  /** False when a comparison leaves the element out. */
  readonly held: boolean;
  readonly note?: Note;
}

/** A row is valid until the next call for the same side. */
export function elementAt({ histograms, values }: StepSeries, step: number, side: 'left' | 'right'): Element {
  return histograms?.has(step) ? histograms.row(step, rows[side]) : (values[step] as number);
}

/** The result is valid until the next operation. */
export function scaled(op: BinaryOperator, histogram: HistogramRow, by: number): HistogramRow {
  builder.copy(histogram);
  if (op === '/') builder.divide(by);
  else builder.scale(by);
  return builder.compact();
}

/** Only the trim operators get here with two floats, which they report as incompatible. */
export function combineMixed(op: BinaryOperator, left: Element, right: Element): Outcome {
  if (typeof left !== 'number') {
    return typeof right === 'number' ? histogramWithFloat(op, left, right) : twoHistograms(op, left, right);
  }
  if (typeof right !== 'number' && op === '*') return computed(scaled(op, right, left));
  return incompatibleTypes(op, left, right);
}

function computed(value: Element, note?: Note): Outcome {
  return note === undefined ? { value, held: true } : { value, held: true, note };
}

function failed(note: Note): Outcome {
  return { value: undefined, held: false, note };
}

function incompatibleTypes(op: BinaryOperator, left: Element, right: Element): Outcome {
  const [leftType, rightType] = [left, right].map((each) =>
    typeof each === 'number' ? 'float' : 'histogram',
  );
  const text = `incompatible sample types encountered for binary operator "${op}": ${leftType} ${op} ${rightType}`;
  return failed({ severity: 'info', text });
}

function histogramWithFloat(op: BinaryOperator, left: HistogramRow, right: number): Outcome {
  switch (op) {
    case '*':
    case '/':
      return computed(scaled(op, left, right));
    case '</':
    case '>/':
      return computed(builder.load(trimHistogram(left.toHistogram(), right, op === '</')));
    default:
      return incompatibleTypes(op, left, right);
  }
}

function twoHistograms(op: BinaryOperator, left: HistogramRow, right: HistogramRow): Outcome {
  switch (op) {
    case '+':
    case '-':
      return added(op, left, right);
    case '==':
      return { value: left, held: left.equals(right) };
    case '!=':
      return { value: left, held: !left.equals(right) };
    default:
      return incompatibleTypes(op, left, right);
  }
}

function added(op: '+' | '-', left: HistogramRow, right: HistogramRow): Outcome {
  if (left.layout.usesCustomBuckets !== right.layout.usesCustomBuckets) {
    return failed({
      severity: 'warning',
      text: `incompatible bucket layout encountered for binary operator ${op}`,
    });
  }
  const during = op === '+' ? 'addition' : 'subtraction';
  const { hint, collision } = mergeHints(left.hint, right.hint);
  if (collision) {
    return failed({ severity: 'warning', text: `conflicting counter resets during histogram ${during}` });
  }
  builder.combine(left, right, op === '+' ? 1 : -1);
  // The result of a subtraction is not a counter.
  const sum = builder.compact(op === '+' ? hint : CounterResetHint.Gauge);
  if (left.hasSameBounds(right)) return computed(sum);
  return computed(sum, {
    severity: 'info',
    text: `mismatched custom buckets were reconciled during ${during}`,
  });
}
