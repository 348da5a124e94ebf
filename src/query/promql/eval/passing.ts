/** Streamed series, whose columns the next series overwrites. An aggregation never holds streamed input in full. */
import {
  type FloatHistogram,
  type Labels,
  LabelsIndex,
  labelCache,
  metadataLabels,
} from '../../../lib/model/index.ts';
import { ExecutionError } from '../errors.ts';
import type { StepSeries } from '../types.ts';
import type { StepCells } from './step_columns.ts';
import { hasSameMetadata, sameLabelsetMessage, withoutMetadata } from './values.ts';

/** A series whose name is gone; the labels without it are made when they are asked for. */
class NamelessSeries implements StepSeries {
  readonly values: Float64Array;
  readonly present: Uint8Array;
  readonly histograms?: (FloatHistogram | null)[];
  /** Still with metadata. */
  readonly named: Labels;
  /** All series so far had the same metadata. */
  readonly isUniform: boolean;
  #labels: Labels | undefined;

  constructor(series: StepSeries, isUniform: boolean) {
    this.isUniform = isUniform;
    this.values = series.values;
    this.present = series.present;
    if (series.histograms !== undefined) this.histograms = series.histograms;
    this.named = series.labels;
  }

  get labels(): Labels {
    this.#labels ??= withoutMetadata(this.named);
    return this.#labels;
  }
}

/** What becomes of the labels of two series that are combined. */
export interface LabelJoin {
  /** Whether a label of the first is kept. */
  keeps(name: string): boolean;
  /** Labels that the second brings, in order. */
  readonly include: readonly string[];
  labelsOf(first: Labels, second: Labels): Labels;
}

/** A series made of two, whose labels are made when they are asked for. */
export class JoinedSeries implements StepSeries {
  readonly values: Float64Array;
  readonly present: Uint8Array;
  readonly #join: LabelJoin;
  readonly #first: Labels;
  readonly #second: Labels;
  #labels: Labels | undefined;

  constructor({ values, present }: StepCells, join: LabelJoin, first: Labels, second: Labels) {
    this.values = values;
    this.present = present;
    this.#join = join;
    this.#first = first;
    this.#second = second;
  }

  get labels(): Labels {
    this.#labels ??= this.#join.labelsOf(this.#first, this.#second);
    return this.#labels;
  }

  get isInterned(): boolean {
    return labelCache.has(this.#first) && labelCache.has(this.#second);
  }

  labelOf(name: string): string {
    if (this.#join.include.includes(name)) return this.#second.get(name);
    return this.#join.keeps(name) ? this.#first.get(name) : '';
  }
}

/** The value of a label, for which the others need not be made. */
export function labelOf(series: StepSeries, name: string): string {
  if (series instanceof JoinedSeries) return series.labelOf(name);
  if (!(series instanceof NamelessSeries)) return series.labels.get(name);
  return metadataLabels.has(name) ? '' : series.named.get(name);
}

/** Whether functions of the series' labels are memoized. */
export function isInterned(series: StepSeries): boolean {
  return series instanceof JoinedSeries ? series.isInterned : labelCache.has(sourceLabels(series));
}

/** The labels with which a series came from storage. */
export function sourceLabels(series: StepSeries): Labels {
  return series instanceof NamelessSeries ? series.named : series.labels;
}

/** Other values for a passing series; with `isNameless` its name goes, and all series have the same metadata. */
export function withColumns(
  series: StepSeries,
  { values, present }: StepCells,
  isNameless: boolean,
): StepSeries {
  const columns = { labels: sourceLabels(series), values, present };
  return isNameless || series instanceof NamelessSeries ? new NamelessSeries(columns, true) : columns;
}

/** Where a series stands in label order. */
export class LabelPlace {
  #labels: Labels | undefined;
  readonly #named: Labels | undefined;

  constructor(series: Pick<StepSeries, 'labels'>) {
    if (series instanceof NamelessSeries && series.isUniform) this.#named = series.named;
    else this.#labels = series.labels;
  }

  get labels(): Labels {
    this.#labels ??= withoutMetadata(this.#named as Labels);
    return this.#labels;
  }

  /** Whether the other series comes later, or has the same labels. */
  isBefore(other: StepSeries): boolean {
    const named = other instanceof NamelessSeries && other.isUniform ? other.named : undefined;
    return this.#compare(other, named) <= 0;
  }

  compare(other: LabelPlace): number {
    return this.#compare(other, other.#named);
  }

  /** Series with the same metadata are compared with it, which builds no labels. Those of two batches may differ in it. */
  #compare(other: { readonly labels: Labels }, named: Labels | undefined): number {
    return this.#named !== undefined && named !== undefined && hasSameMetadata(this.#named, named)
      ? this.#named.compare(named)
      : this.labels.compare(other.labels);
  }
}

/** dropNamesOfWindows for streamed series. */
export class PassingNames {
  readonly #delayed: boolean;
  readonly #passed: Labels[] = [];
  /** Once the metadata of all were not the same. */
  #keys: LabelsIndex | undefined;

  constructor(delayed: boolean) {
    this.#delayed = delayed;
  }

  /** Throws ExecutionError if the series then has the labels of an earlier one. */
  drop(series: StepSeries): StepSeries {
    if (this.#delayed) return series.dropName === true ? series : { ...series, dropName: true };
    const first = this.#passed[0] ?? series.labels;
    if (this.#keys === undefined && hasSameMetadata(first, series.labels)) {
      this.#passed.push(series.labels);
      return new NamelessSeries(series, true);
    }
    this.#keys ??= new LabelsIndex();
    for (const labels of this.#passed.splice(0)) this.#keys.add(withoutMetadata(labels));
    const nameless = new NamelessSeries(series, false);
    const { size } = this.#keys;
    if (this.#keys.add(nameless.labels) < size) throw new ExecutionError(sameLabelsetMessage);
    return nameless;
  }
}
