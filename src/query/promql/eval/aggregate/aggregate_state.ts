/**
 * The state of a whole aggregation: one group state per group. `partial` builds it from series, `merge` combines two,
 * and `finish` returns the result. A local query skips `merge`.
 */
import { assert, type Steps } from '../../../../lib/base/index.ts';
import { type Labels, LabelsMap, labelSetBytes } from '../../../../lib/model/index.ts';
import type { AggregateExpr, AggregateOp } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import type { Annotations } from '../annotations.ts';
import { endsSeriesStep, type TakeSeries, takeAll } from '../values.ts';
import type { GroupState, Setup } from './group_state.ts';
import { type Grouping, groupFinder } from './grouping.ts';
import { stateKinds } from './states.ts';

export interface Group {
  readonly labels: Labels;
  /** Some series of the group has a name that is still to be dropped. */
  dropName: boolean;
  readonly state: GroupState;
}

/** Yields to the event loop when a pause is due. */
export interface Pacing {
  readonly due: boolean;
  pause(): Promise<void>;
}

/** The objects of a group, without its labels. */
const groupOverheadBytes = 300;

export class AggregateState {
  readonly op: AggregateOp;
  readonly setup: Setup;
  /** In the order of their first series. */
  readonly groups: LabelsMap<Group> = new LabelsMap<Group>();

  constructor(op: AggregateOp, setup: Setup) {
    this.op = op;
    this.setup = setup;
  }

  /** Whether the state takes ownership of added series' columns. If not, the caller may overwrite them. */
  get keepsColumns(): boolean {
    return stateKinds[this.op].keepsColumns === true;
  }

  groupBytes(labels: Labels): number {
    return groupOverheadBytes + labelSetBytes(labels) + stateKinds[this.op].stepBytes * this.setup.steps;
  }

  async partial(series: readonly StepSeries[], grouping: Grouping, pacing: Pacing): Promise<void> {
    await takeAll(series, this.adder(grouping), pacing);
  }

  /** Returns a function that adds one series. */
  adder(grouping: Grouping): TakeSeries {
    const find = groupFinder<Group>(grouping, (labels) => this.group(labels));
    return (one) => {
      const group = find(one);
      group.state.add(one);
      if (one.dropName === true) group.dropName = true;
    };
  }

  /** Gets or creates the group with these labels. */
  group(labels: Labels): Group {
    let group = this.groups.get(labels);
    if (group === undefined) {
      this.setup.charge?.(this.groupBytes(labels));
      group = { labels, dropName: false, state: stateKinds[this.op].create(this.setup) };
      this.groups.set(group.labels, group);
    }
    return group;
  }

  /** Merges the state of the same aggregation over other series, consuming `other`. */
  merge(other: AggregateState): void {
    for (const _ of this.merging(other));
  }

  /** Like `merge`, but can pause between groups. */
  *merging(other: AggregateState): Steps<void> {
    assert(this.op === other.op && this.setup.steps === other.setup.steps, 'states of two aggregations');
    let count = 0;
    for (const group of other.groups.values()) {
      const own = this.groups.get(group.labels);
      if (own === undefined) this.groups.set(group.labels, group);
      else {
        const merging = own.state.merge(group.state);
        if (merging !== undefined) yield* merging;
        other.setup.charge?.(-other.groupBytes(group.labels));
        if (group.dropName) own.dropName = true;
      }
      if (endsSeriesStep(count++, this.setup.steps)) yield;
    }
  }

  /** Returns the result, in the order of `groups`. `expr` positions the annotations. Call only once. */
  *finish(
    expr: AggregateExpr,
    annotations: Annotations,
    groups: readonly Group[] = this.groups.values(),
  ): Steps<StepSeries[]> {
    const results: StepSeries[] = [];
    for (let i = 0; i < groups.length; i++) {
      const { labels, dropName, state } = groups[i] as Group;
      const settling = state.settle?.();
      if (settling !== undefined) yield* settling;
      const finished = state.finish({ labels, dropName, expr, annotations });
      // For a small group, an iterator costs more than finishing the group.
      if (Array.isArray(finished))
        for (let k = 0; k < finished.length; k++) results.push(finished[k] as StepSeries);
      else yield* collect(finished, results);
      if (endsSeriesStep(i, this.setup.steps)) yield;
    }
    return results;
  }
}

function* collect(finished: Iterable<StepSeries | undefined>, results: StepSeries[]): Steps<void> {
  for (const series of finished) {
    if (series !== undefined) results.push(series);
    yield;
  }
}
