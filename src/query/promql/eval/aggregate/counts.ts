/** count and group: only presence matters, for floats and histograms alike. group is 1 wherever there is a value. */

import {
  byteColumn,
  everyStep,
  floatColumn,
  readNumbers,
  writeNumbers,
} from '../../../../formats/series/index.ts';
import type { ByteWriter } from '../../../../lib/base/index.ts';
import type { StepSeries } from '../../types.ts';
import {
  type Finish,
  type GroupState,
  groupSeries,
  noMembers,
  type ReadContext,
  type Setup,
} from './group_state.ts';

export class CountState implements GroupState {
  readonly #counts: Float64Array;
  readonly #isGroup: boolean;
  readonly memberLabels: typeof noMembers = noMembers;

  constructor(
    which: 'count' | 'group',
    { steps }: Pick<Setup, 'steps'>,
    counts: Float64Array = floatColumn(steps),
  ) {
    this.#counts = counts;
    this.#isGroup = which === 'group';
  }

  add({ present }: StepSeries): void {
    addColumn(this.#counts, present);
  }

  merge(other: CountState): undefined {
    addColumn(this.#counts, other.#counts);
  }

  finish(context: Finish): StepSeries[] {
    const values = this.#values();
    const present = byteColumn(values.length);
    for (let i = 0; i < values.length; i++) if ((values[i] as number) > 0) present[i] = 1;
    return groupSeries(context, values, present);
  }

  #values(): Float64Array {
    const counts = this.#counts;
    if (this.#isGroup) for (let i = 0; i < counts.length; i++) counts[i] = Math.min(1, counts[i] as number);
    return counts;
  }

  /** Counts of all steps. */
  write(writer: ByteWriter): undefined {
    writeNumbers(writer, this.#values(), everyStep(this.#counts.length));
  }

  /** Throws ByteFormatError. */
  static read(which: 'count' | 'group', { reader, steps, claim }: ReadContext): CountState {
    claim(1);
    return new CountState(which, { steps }, readNumbers(reader, everyStep(steps)));
  }
}

function addColumn(sums: Float64Array, addends: Float64Array | Uint8Array): void {
  for (let i = 0; i < sums.length; i++) sums[i] = (sums[i] as number) + (addends[i] as number);
}
