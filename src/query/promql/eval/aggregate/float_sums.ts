/**
 * Sums of floats, one per step, by Neumaier's compensated summation, so that input order hardly matters. A sum that
 * would overflow is scaled by 2^-128, so a final sum or mean that is in range does not depend on the order either.
 * (Prometheus switches to a running mean in avg, and to Inf in sum.)
 */

import {
  byteColumn,
  everyStep,
  floatCells,
  noSteps,
  readNumbersInto,
  readSharedSteps,
  writeNumbers,
  writeSteps,
} from '../../../../formats/series/index.ts';
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { StepSeries } from '../../types.ts';
import { isInfinite, lostBits, meanOfSum } from '../kahan.ts';
import { endStepOf, firstStepOf, isEmptyColumn, isWhole } from '../values.ts';
import type { ReadContext } from './group_state.ts';

const down = 2 ** -128;
const up = 2 ** 128;

export class FloatSums {
  readonly #steps: number;
  /** Holds three columns, at the offsets below. */
  readonly #cells: Float64Array;
  readonly #counts: number;
  readonly #sums: number;
  readonly #lost: number;
  /** Series with a value at every step are counted here instead. */
  #whole = 0;
  /** 1 where the sum and its compensation are scaled by 2^-128. Rarely allocated. */
  #scaled: Uint8Array | undefined;

  constructor(steps: number) {
    const { cells, at } = floatCells(steps * 3);
    this.#steps = steps;
    this.#cells = cells;
    this.#counts = at;
    this.#sums = at + steps;
    this.#lost = at + steps * 2;
  }

  /** How many values the step has. */
  count(i: number): number {
    return this.#whole + (this.#cells[this.#counts + i] as number);
  }

  /** Adds the floats of a series and skips its histograms. */
  add({ values, present, histograms }: StepSeries): void {
    if (histograms !== undefined || this.#scaled !== undefined) {
      for (let i = 0; i < values.length; i++) {
        if (present[i] !== 1 || histograms?.has(i)) continue;
        this.#combine(i, values[i] as number, 0, 1, false);
      }
      return;
    }
    if (isWhole(present)) this.#addWhole(values);
    else this.#addSparse(values, present);
  }

  #addSparse(values: Float64Array, present: Uint8Array): void {
    const counts = this.#counts;
    const cells = this.#cells;
    const sums = this.#sums;
    const lost = this.#lost;
    for (let i = firstStepOf(present), end = endStepOf(present); i < end; i++) {
      if (present[i] !== 1) continue;
      const value = values[i] as number;
      const sum = cells[sums + i] as number;
      const total = sum + value;
      // False for NaN and infinities.
      if (total - total === 0) {
        cells[counts + i] = (cells[counts + i] as number) + 1;
        cells[sums + i] = total;
        cells[lost + i] =
          (cells[lost + i] as number) +
          (Math.abs(sum) >= Math.abs(value) ? sum - total + value : value - total + sum);
      } else this.#combine(i, value, 0, 1, false);
    }
  }

  #addWhole(values: Float64Array): void {
    this.#whole++;
    for (let i = 0; i < values.length; i++) {
      i = addFinite(values, i, this.#cells, this.#sums, this.#lost);
      if (i < values.length) this.#combine(i, values[i] as number, 0, 0, false);
    }
  }

  merge(other: FloatSums): void {
    for (let i = 0; i < this.#steps; i++) {
      const count = other.count(i);
      if (count === 0) continue;
      this.#combine(
        i,
        other.#cells[other.#sums + i] as number,
        other.#cells[other.#lost + i] as number,
        count,
        other.#scaled?.[i] === 1,
      );
    }
  }

  /** Adds `count` values whose sum is `sum + lost`. */
  #combine(i: number, sum: number, lost: number, count: number, isScaled: boolean): void {
    if (isScaled) this.#scale(i);
    const isScaledHere = this.#scaled?.[i] === 1;
    const factor = isScaledHere && !isScaled ? down : 1;
    let addend = sum * factor;
    let addendLost = lost * factor;
    let total = (this.#cells[this.#sums + i] as number) + addend;
    if (isInfinite(total) && Number.isFinite(addend) && Number.isFinite(this.#cells[this.#sums + i])) {
      this.#scale(i);
      addend *= down;
      addendLost *= down;
      total = (this.#cells[this.#sums + i] as number) + addend;
    }
    const lostHere = isInfinite(total) ? 0 : lostBits(this.#cells[this.#sums + i] as number, addend, total);
    this.#cells[this.#lost + i] = isInfinite(total)
      ? 0
      : (this.#cells[this.#lost + i] as number) + lostHere + addendLost;
    this.#cells[this.#sums + i] = total;
    this.#cells[this.#counts + i] = (this.#cells[this.#counts + i] as number) + count;
  }

  #scale(i: number): void {
    this.#scaled ??= new Uint8Array(this.#steps);
    if (this.#scaled[i] === 1) return;
    this.#scaled[i] = 1;
    this.#cells[this.#sums + i] = (this.#cells[this.#sums + i] as number) * down;
    this.#cells[this.#lost + i] = (this.#cells[this.#lost + i] as number) * down;
  }

  /** The step must have values. */
  sum(i: number): number {
    const sum = (this.#cells[this.#sums + i] as number) + (this.#cells[this.#lost + i] as number);
    return this.#scaled?.[i] === 1 ? sum * up : sum;
  }

  /** The step must have values. */
  mean(i: number): number {
    const count = this.count(i);
    const mean = meanOfSum(
      this.#cells[this.#sums + i] as number,
      this.#cells[this.#lost + i] as number,
      count,
    );
    return this.#scaled?.[i] === 1 ? mean * up : mean;
  }

  /** Writes the steps with values; their counts, sums and compensations; then the steps with scaled sums. */
  write(writer: ByteWriter, withCounts: boolean): void {
    const steps = this.#steps;
    const cells = this.#cells;
    let isFull = true;
    for (let i = 0; i < steps; i++) {
      if (this.count(i) === 0) isFull = false;
      cells[this.#counts + i] = this.count(i);
    }
    this.#whole = 0;
    const present = isFull ? everyStep(steps) : byteColumn(steps);
    if (!isFull) for (let i = 0; i < steps; i++) if (this.count(i) > 0) present[i] = 1;
    writeSteps(writer, present);
    if (withCounts) writeNumbers(writer, cells, present, this.#counts);
    writeNumbers(writer, cells, present, this.#sums);
    writeNumbers(writer, cells, present, this.#lost);
    writeSteps(writer, this.#scaled ?? noSteps);
  }

  /** Fills an empty state. Throws ByteFormatError. */
  read({ reader, steps, claim }: ReadContext, withCounts: boolean): void {
    claim(3);
    const cells = this.#cells;
    const present = readSharedSteps(reader, steps);
    if (withCounts) readNumbersInto(reader, present, cells, this.#counts);
    else for (let i = 0; i < present.length; i++) cells[this.#counts + i] = present[i] as number;
    readNumbersInto(reader, present, cells, this.#sums);
    readNumbersInto(reader, present, cells, this.#lost);
    const scaled = readSharedSteps(reader, steps);
    if (scaled !== noSteps && !isEmptyColumn(scaled)) this.#scaled = scaled.slice();
  }
}

/** Adds values from `from` on, and returns the first step whose sum is not finite. V8 compiles a loop without calls much tighter. */
function addFinite(
  values: Float64Array,
  from: number,
  cells: Float64Array,
  sums: number,
  lost: number,
): number {
  const { length } = values;
  for (let i = from; i < length; i++) {
    const sumAt = (sums + i) | 0;
    const lostAt = (lost + i) | 0;
    const value = values[i] as number;
    const sum = cells[sumAt] as number;
    const total = sum + value;
    if (total - total !== 0) return i;
    // Knuth's TwoSum finds the lost bits without asking which operand is larger.
    const added = total - sum;
    cells[sumAt] = total;
    cells[lostAt] = (cells[lostAt] as number) + (sum - (total - added) + (value - added));
  }
  return length;
}
