/**
 * topk and bottomk: the series with the best values at each step, with their labels. Ties are broken by label order,
 * so the result does not depend on placement. The state is the current top k: a series outside the top k of a part is
 * outside the top k of the whole.
 */

import { byteColumn, floatColumn } from '../../../../formats/series/index.ts';
import { assert, type ByteWriter, type Steps } from '../../../../lib/base/index.ts';
import type { Labels } from '../../../../lib/model/index.ts';
import { MemoryScope } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import { endsSeriesStep, isEmptyColumn } from '../values.ts';
import { ExtremeHeaps } from './extreme_heaps.ts';
import { type Finish, type GroupState, noteIgnored, type ReadContext, type Setup } from './group_state.ts';
import { readMembers, writeMembers } from './members.ts';

export type ExtremesOp = 'topk' | 'bottomk';

export class ExtremesState implements GroupState {
  readonly #op: ExtremesOp;
  readonly #parameter: Float64Array;
  readonly #charge: Setup['charge'];
  #memory: MemoryScope | undefined;
  /** Created for the second series. Queries that remove duplicates with `topk by (...) (1, x)` mostly have one per group. */
  #heaps: ExtremeHeaps | undefined;
  #ignored = false;
  /** The result, until something is added. */
  #kept: StepSeries[] | undefined;

  constructor(op: ExtremesOp, { parameter, charge }: Pick<Setup, 'parameter' | 'charge'>) {
    this.#op = op;
    this.#charge = charge;
    this.#parameter = parameter;
  }

  add(series: StepSeries): void {
    const floats = series.histograms === undefined ? series : this.#floatsOf(series, series.histograms);
    if (this.#heaps === undefined) {
      const only = this.#kept?.[0];
      if (only === undefined) {
        this.#kept = this.#pickedAlone(floats);
        return;
      }
      // NaN is refused elsewhere.
      const limits = this.#parameter.map((k) => (k >= 1 ? Math.trunc(k) : 0));
      this.#memory = this.#charge && new MemoryScope(this.#charge);
      this.#heaps = new ExtremeHeaps(this.#op === 'topk' ? 1 : -1, limits, this.#memory?.charge);
      this.#heaps.add(only);
    }
    this.#kept = undefined;
    this.#heaps.add(floats);
  }

  /** A copy of the series at the steps where k is at least 1. */
  #pickedAlone(series: StepSeries): StepSeries[] {
    const steps = this.#parameter.length;
    const values = floatColumn(steps);
    const present = byteColumn(steps);
    for (let i = 0; i < steps; i++) {
      if (series.present[i] !== 1 || !((this.#parameter[i] as number) >= 1)) continue;
      values[i] = series.values[i] as number;
      present[i] = 1;
    }
    if (isEmptyColumn(present)) return [];
    const { labels, dropName } = series;
    return [dropName === true ? { labels, values, present, dropName } : { labels, values, present }];
  }

  /** Histograms are ignored. That is reported only if any series could have been picked. */
  #floatsOf(
    { labels, values, present, dropName }: StepSeries,
    histograms: NonNullable<StepSeries['histograms']>,
  ): StepSeries {
    const floats = present.map((bit, i) => (!histograms.has(i) ? bit : 0));
    for (let i = 0; i < floats.length; i++) {
      if (floats[i] !== present[i] && (this.#parameter[i] as number) >= 1) this.#ignored = true;
    }
    return { labels, values, present: floats, ...(dropName === true ? { dropName } : {}) };
  }

  *merge(other: ExtremesState): Steps<void> {
    if (other.#ignored) this.#ignored = true;
    yield* other.settle() ?? [];
    yield* this.#addAll(other.#members());
    other.#memory?.resize(0);
  }

  settle(): Steps<void> | undefined {
    return this.#kept === undefined ? this.#collect() : undefined;
  }

  *#collect(): Steps<void> {
    this.#kept = this.#heaps === undefined ? [] : yield* this.#heaps.kept();
  }

  *#addAll(members: readonly StepSeries[]): Steps<void> {
    for (let i = 0; i < members.length; i++) {
      this.add(members[i] as StepSeries);
      if (endsSeriesStep(i, this.#parameter.length)) yield;
    }
  }

  /** A single step's result is in order of value. */
  finish(context: Finish): Iterable<StepSeries | undefined> {
    if (this.#ignored) noteIgnored(context);
    return this.#parameter.length === 1 && this.#heaps !== undefined ? this.#heaps.ranked() : this.#members();
  }

  #members(): StepSeries[] {
    assert(this.#kept !== undefined, 'the state is settled');
    return this.#kept;
  }

  memberLabels(): readonly Labels[] {
    return this.#members().map(({ labels }) => labels);
  }

  write(writer: ByteWriter): Steps<void> {
    return writeMembers(writer, this.#members(), this.#ignored);
  }

  /** Throws ByteFormatError. */
  static *read(op: ExtremesOp, context: ReadContext): Steps<ExtremesState> {
    const state = new ExtremesState(op, context);
    const { members, ignored } = yield* readMembers(context);
    if (ignored) state.#ignored = true;
    yield* state.#addAll(members);
    return state;
  }
}
