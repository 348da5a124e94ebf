/**
 * The aggregation state of one group, one element per step. It takes whole series, merges with the state of other
 * series, and finishes into the group's result. Local and distributed queries use the same states, and any
 * partitioning, merged in any order, gives the same result.
 */

import type { ByteReader, ByteWriter, Steps } from '../../../../lib/base/index.ts';
import type { HistogramColumn, Labels } from '../../../../lib/model/index.ts';
import type { AggregateExpr, Charge } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import type { Annotations } from '../annotations.ts';
import { isEmptyColumn } from '../values.ts';

/** The context for finishing a group. */
export interface Finish {
  readonly labels: Labels;
  readonly dropName: boolean;
  readonly expr: AggregateExpr;
  readonly annotations: Annotations;
}

export interface GroupState {
  add(series: StepSeries): void;
  /** Merges the same aggregation's state over other series, consuming `other`. May return the work as Steps. */
  merge(other: GroupState): Steps<void> | undefined;
  /** Does the work that `add` and `merge` have deferred. Must run before any of the methods below. */
  settle?(): Steps<void> | undefined;
  /** The series of the result, none that is empty. A generator also yields undefined wherever long work may pause. Only once. */
  finish(context: Finish): Iterable<StepSeries | undefined>;
  /** The labels of the series that the state keeps. They are encoded separately, in this order. */
  memberLabels(): readonly Labels[];
  /** A state that may hold many series returns the steps that write it. */
  write(writer: ByteWriter): Steps<void> | undefined;
}

/** What all groups of an aggregation have in common. */
export interface Setup {
  readonly steps: number;
  /** k, ratio or quantile at each step; empty where there is no such parameter. */
  readonly parameter: Float64Array;
  /** The label that count_values makes of the values; empty where none is made. */
  readonly label: string;
  /** Counts the memory of the states. */
  readonly charge?: Charge;
}

/** The context for decoding a state. */
export interface ReadContext extends Setup {
  readonly reader: ByteReader;
  /** The labels of the next member. Throws ByteFormatError when there are no more. */
  nextLabels(): Labels;
  /** Call before allocating this many columns. Throws ByteFormatError above the limit. */
  claim(columns: number): void;
}

/** One series with the group's labels, or none when no step has a value. */
export function groupSeries(
  { labels, dropName }: Finish,
  values: Float64Array,
  present: Uint8Array,
  histograms?: HistogramColumn,
): StepSeries[] {
  if (isEmptyColumn(present)) return [];
  if (histograms === undefined && !dropName) return [{ labels, values, present }];
  return [
    {
      labels,
      values,
      present,
      ...(histograms === undefined ? {} : { histograms }),
      ...(dropName ? { dropName } : {}),
    },
  ];
}

/** Annotates that a float-only aggregation ignored histograms. */
export function noteIgnored({ expr, annotations }: Finish): void {
  const span = expr.op === 'topk' || expr.op === 'bottomk' ? expr.span : expr.expr.span;
  annotations.info(`ignored histogram in ${expr.op} aggregation`, span);
}

const noLabels: readonly Labels[] = [];

/** For states that keep no series. */
export function noMembers(): readonly Labels[] {
  return noLabels;
}
