/** Streamed series, whose columns the next series overwrites. An aggregation never holds streamed input in full. */
import { type HistogramColumn, type Labels, labelCache, metadataLabels } from '../../../lib/model/index.ts';
import type { StepSeries } from '../types.ts';
import type { StepCells } from './step_columns.ts';
import { hasSameMetadata, withoutMetadata } from './values.ts';

export interface PassingCells extends StepCells {
  readonly histograms?: HistogramColumn | undefined;
}

/** A series whose metric name was dropped. Its remaining labels are built on first use. */
class NamelessSeries implements StepSeries {
  readonly values: Float64Array;
  readonly present: Uint8Array;
  readonly histograms?: HistogramColumn;
  /** The original labels, including the metric name and other metadata. */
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

/** How a binary operator derives a result's labels from two matched series. */
export interface LabelJoin {
  /** Whether the result keeps this label of the first series. */
  keeps(name: string): boolean;
  /** The labels that are copied from the second series, in order. */
  readonly include: readonly string[];
  labelsOf(first: Labels, second: Labels): Labels;
}

/** The result of two matched series. Its labels are built on first use. */
export class JoinedSeries implements StepSeries {
  readonly values: Float64Array;
  readonly present: Uint8Array;
  readonly histograms?: HistogramColumn;
  readonly #join: LabelJoin;
  readonly #first: Labels;
  readonly #second: Labels;
  #labels: Labels | undefined;

  constructor({ values, present, histograms }: PassingCells, join: LabelJoin, first: Labels, second: Labels) {
    this.values = values;
    this.present = present;
    if (histograms !== undefined) this.histograms = histograms;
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

/** Returns one label's value without building the series' label set. */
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

/**
 * Replaces the columns of a streamed series. `isNameless` also drops its metric name, and requires that all
 * series of the stream have the same metadata.
 */
export function withColumns(
  series: StepSeries,
  { values, present, histograms }: PassingCells,
  isNameless: boolean,
): StepSeries {
  const labels = sourceLabels(series);
  const columns =
    histograms === undefined ? { labels, values, present } : { labels, values, present, histograms };
  return isNameless || series instanceof NamelessSeries ? new NamelessSeries(columns, true) : columns;
}

/** A series' sort key in label order. */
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

  /**
   * If the metadata is equal, compares the original labels, to avoid building those without it. Series of
   * different batches may have different metadata.
   */
  #compare(other: { readonly labels: Labels }, named: Labels | undefined): number {
    return this.#named !== undefined && named !== undefined && hasSameMetadata(this.#named, named)
      ? this.#named.compare(named)
      : this.labels.compare(other.labels);
  }
}

/** dropNames for streamed series, which must differ in more than their metadata. */
export class PassingNames {
  readonly #delayed: boolean;
  #first: Labels | undefined;
  #isUniform = true;

  constructor(delayed: boolean) {
    this.#delayed = delayed;
  }

  drop(series: StepSeries): StepSeries {
    if (this.#delayed) return series.dropName === true ? series : { ...series, dropName: true };
    this.#first ??= series.labels;
    this.#isUniform &&= hasSameMetadata(this.#first, series.labels);
    return new NamelessSeries(series, this.#isUniform);
  }
}
