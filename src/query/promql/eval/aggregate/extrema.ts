/**
 * min and max: NaN only if all values are NaN. max prefers +0 and min prefers -0, so that the result does not depend on
 * the order of the series.
 */

import {
  byteColumn,
  floatColumn,
  readNumbers,
  readSteps,
  writeNumbers,
  writeSteps,
} from '../../../../formats/series/index.ts';
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { StepSeries } from '../../types.ts';
import {
  type Finish,
  type GroupState,
  groupSeries,
  noMembers,
  noteIgnored,
  type ReadContext,
  type Setup,
} from './group_state.ts';

export class ExtremumState implements GroupState {
  readonly #values: Float64Array;
  readonly #present: Uint8Array;
  readonly #sign: 1 | -1;
  #ignored = false;
  readonly memberLabels: typeof noMembers = noMembers;

  constructor(
    which: 'min' | 'max',
    { steps }: Pick<Setup, 'steps'>,
    values: Float64Array = floatColumn(steps),
    present: Uint8Array = byteColumn(steps),
  ) {
    this.#values = values;
    this.#present = present;
    this.#sign = which === 'max' ? 1 : -1;
  }

  add({ values, present, histograms }: Pick<StepSeries, 'values' | 'present' | 'histograms'>): void {
    const sign = this.#sign;
    const best = this.#values;
    const seen = this.#present;
    for (let i = 0; i < values.length; i++) {
      if (present[i] !== 1) continue;
      if (histograms?.has(i)) {
        this.#ignored = true;
        continue;
      }
      const value = values[i] as number;
      const known = best[i] as number;
      if (seen[i] === 0 || sign * value > sign * known || Number.isNaN(known)) best[i] = value;
      else if (value === 0 && known === 0) best[i] = sign * Math.max(sign * value, sign * known);
      seen[i] = 1;
    }
  }

  merge(other: ExtremumState): undefined {
    if (other.#ignored) this.#ignored = true;
    this.add({ values: other.#values, present: other.#present });
  }

  finish(context: Finish): StepSeries[] {
    if (this.#ignored) noteIgnored(context);
    return groupSeries(context, this.#values, this.#present);
  }

  /** Whether histograms were ignored; steps with values; values. */
  write(writer: ByteWriter): undefined {
    writer.u8(this.#ignored ? 1 : 0);
    writeSteps(writer, this.#present);
    writeNumbers(writer, this.#values, this.#present);
  }

  /** Throws ByteFormatError. */
  static read(which: 'min' | 'max', context: ReadContext): ExtremumState {
    const { reader, steps, claim } = context;
    claim(1);
    const ignored = reader.u8() === 1;
    const present = readSteps(reader, steps);
    const state = new ExtremumState(which, context, readNumbers(reader, present), present);
    state.#ignored = ignored;
    return state;
  }
}
