/**
 * sum and avg, of floats and of histograms. A step that has both gives nothing and a warning, as does one whose
 * histograms have exponential and custom buckets.
 */

import { byteColumn, floatColumn } from '../../../../formats/series/index.ts';
import type { ByteWriter } from '../../../../lib/base/index.ts';
import { HistogramColumn, type Labels } from '../../../../lib/model/index.ts';
import type { StepSeries } from '../../types.ts';
import { hasFloat } from '../values.ts';
import { FloatFirsts } from './float_firsts.ts';
import { FloatSums } from './float_sums.ts';
import { type Finish, type GroupState, groupSeries, type ReadContext, type Setup } from './group_state.ts';
import { HistogramTotals } from './histogram_totals.ts';

export class SumState implements GroupState {
  readonly #isMean: boolean;
  readonly #steps: number;
  readonly #charge: Setup['charge'];
  readonly #floats: FloatSums;
  readonly #firsts: FloatFirsts;
  #histograms: HistogramTotals | undefined;

  constructor(which: 'sum' | 'avg', { steps, charge }: Pick<Setup, 'steps' | 'charge'>) {
    this.#charge = charge;
    this.#isMean = which === 'avg';
    this.#steps = steps;
    this.#floats = new FloatSums(steps);
    this.#firsts = new FloatFirsts(steps);
  }

  add(series: StepSeries): void {
    if (hasFloat(series)) {
      this.#floats.add(series);
      this.#firsts.add(series);
    }
    if (series.histograms === undefined) return;
    this.#histograms ??= new HistogramTotals(this.#steps);
    this.#histograms.add(series, series.histograms, this.#charge);
  }

  merge(other: SumState): undefined {
    this.#floats.merge(other.#floats);
    this.#firsts.merge(other.#firsts);
    if (other.#histograms === undefined) return;
    if (this.#histograms === undefined) this.#histograms = other.#histograms;
    else this.#histograms.merge(other.#histograms);
  }

  finish(context: Finish): StepSeries[] {
    const floats = this.#floats;
    const totals = this.#histograms;
    const values = floatColumn(this.#steps);
    const present = byteColumn(this.#steps);
    for (let i = 0; i < this.#steps; i++) {
      if (floats.count(i) === 0 || totals?.at[i] !== undefined) continue;
      values[i] = this.#isMean ? floats.mean(i) : floats.sum(i);
      present[i] = 1;
    }
    const histograms = totals === undefined ? undefined : this.#finishHistograms(totals, present, context);
    return groupSeries(context, values, present, histograms);
  }

  /** Sets `present` where there is a result; undefined when there is none. */
  #finishHistograms(totals: HistogramTotals, present: Uint8Array, context: Finish): StepSeries['histograms'] {
    const results = new HistogramColumn(this.#steps);
    const firstFloats = this.#firsts.bySteps();
    for (const [i, step] of totals.at.entries()) {
      if (step?.firsts.judge(firstFloats[i], context) !== true) continue;
      if (step.total.counterResetCollision) {
        const text = 'conflicting counter resets during histogram aggregation';
        context.annotations.warn(text, context.expr.expr.span);
      }
      results.set(i, step.total.result(this.#isMean ? 'avg' : 'sum', 'drop') ?? null);
      if (results.has(i)) present[i] = 1;
    }
    return results.isEmpty ? undefined : results;
  }

  memberLabels(): readonly Labels[] {
    const ofFloats = this.#firsts.labels();
    return this.#histograms === undefined ? ofFloats : [...ofFloats, ...this.#histograms.labels()];
  }

  /** Sums; the first series with floats; 1 and the histograms, or 0. */
  write(writer: ByteWriter): undefined {
    this.#floats.write(writer, this.#isMean);
    this.#firsts.write(writer);
    writer.u8(this.#histograms === undefined ? 0 : 1);
    this.#histograms?.write(writer);
  }

  /** Throws ByteFormatError. */
  static read(which: 'sum' | 'avg', context: ReadContext): SumState {
    const state = new SumState(which, context);
    state.#floats.read(context, state.#isMean);
    state.#firsts.read(context);
    if (context.reader.u8() === 1) state.#histograms = HistogramTotals.read(context);
    return state;
  }
}
