/**
 * limitk and limit_ratio, which pick series by their labels and keep those. limitk takes the first in label order, so
 * the result does not depend on placement. The state is the series picked so far: a series outside the first k of a
 * part is outside the first k of the whole.
 */
import type { ByteWriter, Steps } from '../../../../lib/base/index.ts';
import { type Labels, sortByLabels } from '../../../../lib/model/index.ts';
import type { StepSeries } from '../../types.ts';
import { endsSeriesStep, isEmptyColumn } from '../values.ts';
import type { GroupState, ReadContext, Setup } from './group_state.ts';
import { labelHash } from './label_hash.ts';
import { readMembers, writeMembers } from './members.ts';

export type SelectOp = 'limitk' | 'limit_ratio';

export class SelectState implements GroupState {
  readonly #op: SelectOp;
  readonly #parameter: Float64Array;
  #members: StepSeries[] = [];
  /** The members may exceed the limit. */
  #isLoose = false;

  constructor(op: SelectOp, { parameter }: Pick<Setup, 'parameter'>) {
    this.#op = op;
    this.#parameter = parameter;
  }

  add(series: StepSeries): void {
    this.#members.push(series);
    this.#isLoose = true;
  }

  merge(other: SelectState): Steps<void> {
    for (const member of other.#members) this.#members.push(member);
    this.#isLoose = true;
    return this.settle();
  }

  finish(): StepSeries[] {
    return this.#members;
  }

  *settle(): Steps<void> {
    if (!this.#isLoose) return;
    this.#isLoose = false;
    const members = this.#members;
    const parameter = this.#parameter;
    yield* this.#op === 'limitk' ? keepFirst(members, parameter) : keepRatio(members, parameter);
    this.#members = members.filter(({ present }) => !isEmptyColumn(present)).map(onlyPresent);
  }

  memberLabels(): readonly Labels[] {
    return this.#members.map(({ labels }) => labels);
  }

  write(writer: ByteWriter): Steps<void> {
    return writeMembers(writer, this.#members, false);
  }

  /** Throws ByteFormatError. */
  static *read(op: SelectOp, context: ReadContext): Steps<SelectState> {
    const state = new SelectState(op, context);
    state.#members = (yield* readMembers(context)).members;
    state.#isLoose = true;
    return state;
  }
}

/** Without the histograms of steps that are no longer present. */
function onlyPresent(series: StepSeries): StepSeries {
  const { histograms, present } = series;
  if (histograms === undefined) return series;
  const kept = histograms.slice();
  for (let i = 0; i < kept.length; i++) if (present[i] !== 1) kept.set(i, null);
  return { ...series, histograms: kept };
}

/** limitk: the first in label order at each step. */
function* keepFirst(members: readonly StepSeries[], counts: Float64Array): Steps<void> {
  const limits = counts.map(Math.trunc);
  const taken = new Int32Array(limits.length);
  const sorted = yield* sortByLabels([...members], ({ labels }) => labels);
  for (const [i, { present }] of sorted.entries()) {
    if (endsSeriesStep(i, present.length)) yield;
    for (let step = 0; step < limits.length; step++) {
      if (present[step] !== 1) continue;
      if ((taken[step] as number) < (limits[step] as number)) taken[step] = (taken[step] as number) + 1;
      else present[step] = 0;
    }
  }
}

/** limit_ratio: series whose label hash, as a fraction of 2^64, is below r; for r < 0 the others. */
function* keepRatio(members: readonly StepSeries[], ratios: Float64Array): Steps<void> {
  if (ratios.every((ratio) => ratio >= 1)) return;
  for (const [i, { labels, present }] of members.entries()) {
    if (endsSeriesStep(i, present.length)) yield;
    const offset = Number(labelHash(labels)) / 2 ** 64;
    for (let step = 0; step < ratios.length; step++) {
      const ratio = Math.min(1, Math.max(-1, ratios[step] as number));
      const kept = ratio !== 0 && (ratio > 0 ? offset < ratio : offset >= 1 + ratio);
      if (!kept) present[step] = 0;
    }
  }
}
