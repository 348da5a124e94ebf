/**
 * Values during evaluation: columns with one element per step. The caller of an evaluation owns its value, so
 * operators may overwrite the columns of their operands.
 */

import { byteColumn, floatColumn } from '../../../formats/series/index.ts';
import { endsStep, type Pace, type Steps } from '../../../lib/base/index.ts';
import {
  HistogramColumn,
  type LabelFunction,
  type Labels,
  LabelsIndex,
  metadataLabels,
  metricNameLabel,
  withoutLabels,
} from '../../../lib/model/index.ts';
import { ExecutionError } from '../../../lib/promql/index.ts';
import type { StepSeries } from '../types.ts';

export interface ScalarValue {
  readonly type: 'scalar';
  readonly values: Float64Array;
}

export interface StringValue {
  readonly type: 'string';
  readonly text: string;
}

export interface VectorValue {
  readonly type: 'vector';
  readonly series: StepSeries[];
}

/** A promise if the receiver of a series pauses before it is done with it. The next series must wait for that. */
export type Taken = Promise<void> | undefined;

/** Receives one series after the other. The columns of streamed series are overwritten afterwards. */
export type TakeSeries = (series: StepSeries) => Taken;

/** Whether a loop over series of this many steps may pause after the one at `index`. Reading the clock costs as much as 32 steps. */
export function endsSeriesStep(index: number, steps: number): boolean {
  return steps > 32 || index % 16 === 15;
}

export async function takeAll(
  all: readonly StepSeries[],
  take: TakeSeries,
  pace: Pick<Pace, 'due' | 'pause'>,
): Promise<void> {
  const steps = all[0]?.present.length ?? 0;
  for (let i = 0; i < all.length; i++) {
    const taken = take(all[i] as StepSeries);
    if (taken !== undefined) await taken;
    if (endsSeriesStep(i, steps) && pace.due) await pace.pause();
  }
}

export type Value = ScalarValue | StringValue | VectorValue;

/** The labels without the metric's name, type and unit. */
export const withoutMetadata: LabelFunction = withoutLabels(metadataLabels);

/** Whether there is a value at every step. A search has a fixed cost of about a hundred steps. */
export function isWhole(present: Uint8Array): boolean {
  return present.length === 1 ? present[0] === 1 : !present.includes(0);
}

/** Up to so many steps, a loop is faster than a call of memchr. */
const searchedStepsMin = 256;

/** No earlier step has a value. */
export function firstStepOf(present: Uint8Array): number {
  if (present.length < searchedStepsMin || present[0] === 1) return 0;
  return Math.max(0, Buffer.prototype.indexOf.call(present, 1));
}

/** This step and later ones have no value. */
export function endStepOf(present: Uint8Array): number {
  const { length } = present;
  if (length < searchedStepsMin || present[length - 1] === 1) return length;
  return Buffer.prototype.lastIndexOf.call(present, 1) + 1;
}

/** Values that are present, over all series and steps: what the limit on samples counts. */
export function sampleCount(series: readonly StepSeries[]): number {
  let count = 0;
  for (const one of series) count += samplesOf(one);
  return count;
}

/** The same for one series. */
export function samplesOf({ present, histograms }: StepSeries): number {
  let count = 0;
  // Searching is much faster than adding up, and most series have a value at every step.
  if (isWhole(present)) count = present.length;
  else
    for (let i = firstStepOf(present), end = endStepOf(present); i < end; i++) count += present[i] as number;
  return histograms === undefined ? count : count + histogramSurplus(histograms, present);
}

/** By how much the histograms that are present exceed one sample each. */
function histogramSurplus(histograms: HistogramColumn, present: Uint8Array): number {
  let surplus = 0;
  for (let i = 0; i < histograms.length; i++) if (present[i] === 1) surplus += histograms.sizeAt(i) - 1;
  return surplus;
}

/** `present` holds 1 where a step has a value, else 0. */
export function isEmptyColumn(present: Uint8Array): boolean {
  return present[0] !== 1 && (present.length === 1 || !present.includes(1));
}

/** 1 at every step at which at least one of the series has a value. */
export function anyPresent(series: readonly StepSeries[], steps: number): Uint8Array {
  const any = byteColumn(steps);
  for (const { present } of series)
    for (let i = 0; i < steps; i++) any[i] = (any[i] as number) | (present[i] as number);
  return any;
}

/** Leaves out series without any value. */
export function withoutEmpty(series: readonly StepSeries[]): StepSeries[] {
  return series.filter(({ present }) => !isEmptyColumn(present));
}

export const sameLabelsetMessage = 'vector cannot contain metrics with the same labelset';

/**
 * Joins series of equal labels into one, in the place of the first. Throws ExecutionError when two of them have
 * a value at the same step.
 */
export function* mergeSameLabels(series: StepSeries[]): Steps<StepSeries[]> {
  if (series.length < 2) return series;
  const index = new LabelsIndex();
  const merged: StepSeries[] = [];
  for (let i = 0; i < series.length; i++) {
    const one = series[i] as StepSeries;
    const at = index.add(one.labels);
    if (at === merged.length) merged.push(one);
    else merged[at] = mergeInto(merged[at] as StepSeries, one);
    if (endsStep(i)) yield;
  }
  return merged;
}

/** The same columns under other labels. */
export function withLabels(series: StepSeries, labels: Labels): StepSeries {
  const { values, present, histograms, dropName } = series;
  return histograms === undefined && dropName === undefined
    ? { labels, values, present }
    : { ...series, labels };
}

/** The same series with columns of their own. */
export function* copySeries(series: readonly StepSeries[]): Steps<StepSeries[]> {
  const copies: StepSeries[] = [];
  for (const one of series) {
    const steps = one.present.length;
    const copy = { labels: one.labels, values: floatColumn(steps), present: byteColumn(steps) };
    copy.values.set(one.values);
    copy.present.set(one.present);
    const { histograms, dropName } = one;
    const isPlain = histograms === undefined && dropName === undefined;
    copies.push(isPlain ? copy : { ...one, ...copy, ...(histograms && { histograms: histograms.slice() }) });
    if (endsSeriesStep(copies.length, steps)) yield;
  }
  return copies;
}

/** The target with the source's values, which it takes into its own columns. */
function mergeInto(target: StepSeries, source: StepSeries): StepSeries {
  const { values, present } = target;
  const isMixed = target.histograms !== undefined || source.histograms !== undefined;
  const histograms = isMixed ? (target.histograms ?? new HistogramColumn(present.length)) : undefined;
  for (let i = 0; i < source.present.length; i++) {
    if (source.present[i] !== 1) continue;
    if (present[i] === 1) throw new ExecutionError(sameLabelsetMessage);
    present[i] = 1;
    values[i] = source.values[i] as number;
    histograms?.copy(i, source.histograms, i);
  }
  return histograms === target.histograms || histograms === undefined ? target : { ...target, histograms };
}

/** False if all values of the series are histograms. */
export function hasFloat({ histograms, present }: StepSeries): boolean {
  if (histograms === undefined) return true;
  for (let i = 0; i < histograms.length; i++) if (present[i] === 1 && !histograms.has(i)) return true;
  return false;
}

/** Keeps only the float steps, for functions of floats. Modifies `present` and returns the non-empty series. */
export function floatsOnly(series: readonly StepSeries[]): StepSeries[] {
  if (!series.some(({ histograms }) => histograms !== undefined)) return [...series];
  const kept: StepSeries[] = [];
  for (const one of series) {
    const { histograms, ...floats } = one;
    if (histograms === undefined) kept.push(one);
    else {
      for (let i = 0; i < histograms.length; i++) if (histograms.has(i)) one.present[i] = 0;
      if (!isEmptyColumn(one.present)) kept.push(floats);
    }
  }
  return kept;
}

/**
 * Drops the metric names of a result. With delayed removal, series are only marked and lose their names when the query
 * ends; otherwise names are dropped and duplicate label sets are checked now.
 */
export function* dropNames(series: StepSeries[], delayed: boolean): Steps<StepSeries[]> {
  const dropped: StepSeries[] = [];
  let mayCollide = false;
  for (let i = 0; i < series.length; i++) {
    const one = series[i] as StepSeries;
    if (delayed) dropped.push(one.dropName === true ? one : { ...one, dropName: true });
    else {
      mayCollide ||= !hasSameMetadata(one.labels, (series[0] as StepSeries).labels);
      dropped.push(withLabels(one, withoutMetadata(one.labels)));
    }
    if (endsStep(i)) yield;
  }
  return mayCollide ? yield* mergeSameLabels(dropped) : dropped;
}

/** Whether the metadata labels are equal, so that distinct label sets stay distinct without them. */
export function hasSameMetadata(a: Labels, b: Labels): boolean {
  const x = a.flat;
  const y = b.flat;
  if (isPastMetadata(x[0]) && isPastMetadata(y[0])) return true;
  if (hasNameAlone(x) && hasNameAlone(y)) return x[1] === y[1];
  for (const name of metadataLabels) if (a.get(name) !== b.get(name)) return false;
  return true;
}

const underscore = 0x5f;

/** Whether this label name sorts after all names that begin with an underscore. */
function isPastMetadata(name: string | undefined): boolean {
  return name === undefined || name.charCodeAt(0) > underscore;
}

function hasNameAlone(flat: readonly string[]): boolean {
  return flat[0] === metricNameLabel && isPastMetadata(flat[2]);
}

/** Drops the marked names at the end of a query with delayed removal. */
export function* dropMarkedNames(series: StepSeries[]): Steps<StepSeries[]> {
  // Operators return distinct label sets, so only dropping names can create duplicates.
  if (!series.some(({ dropName }) => dropName === true)) return series;
  const dropped: StepSeries[] = [];
  for (const { dropName, ...one } of series) {
    dropped.push(dropName === true ? withLabels(one, withoutMetadata(one.labels)) : one);
    if (endsStep(dropped.length)) yield;
  }
  return yield* mergeSameLabels(dropped);
}
