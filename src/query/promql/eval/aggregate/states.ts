/** How each aggregation's state is created and decoded. */

import type { Steps } from '../../../../lib/base/index.ts';
import type { AggregateOp } from '../../../../lib/promql/index.ts';
import { CountValuesState } from './count_values.ts';
import { CountState } from './counts.ts';
import { ExtremumState } from './extrema.ts';
import { type ExtremesOp, ExtremesState } from './extremes.ts';
import type { GroupState, ReadContext, Setup } from './group_state.ts';
import { QuantileState } from './quantile.ts';
import { type SelectOp, SelectState } from './select.ts';
import { SumState } from './sum.ts';
import { VarianceState } from './variance.ts';

interface StateKind {
  /** Per step, for a new group and its result. A state that grows counts the rest itself. */
  readonly stepBytes: number;
  /** The state keeps the columns of series that are added to it. */
  readonly keepsColumns?: boolean;
  create(setup: Setup): GroupState;
  /** A state that may hold many series is read in steps. Throws ByteFormatError. */
  read(context: ReadContext): GroupState | Steps<GroupState>;
}

const sumKind = (op: 'sum' | 'avg'): StateKind => ({
  stepBytes: 42,
  create: (setup) => new SumState(op, setup),
  read: (context) => SumState.read(op, context),
});
const countKind = (op: 'count' | 'group'): StateKind => ({
  stepBytes: 9,
  create: (setup) => new CountState(op, setup),
  read: (context) => CountState.read(op, context),
});
const extremumKind = (op: 'min' | 'max'): StateKind => ({
  stepBytes: 9,
  create: (setup) => new ExtremumState(op, setup),
  read: (context) => ExtremumState.read(op, context),
});
const varianceKind = (op: 'stddev' | 'stdvar'): StateKind => ({
  stepBytes: 41,
  create: (setup) => new VarianceState(op, setup),
  read: (context) => VarianceState.read(op, context),
});
const extremesKind = (op: ExtremesOp): StateKind => ({
  stepBytes: 20,
  create: (setup) => new ExtremesState(op, setup),
  read: (context) => ExtremesState.read(op, context),
});
const selectKind = (op: SelectOp): StateKind => ({
  keepsColumns: true,
  stepBytes: 0,
  create: (setup) => new SelectState(op, setup),
  read: (context) => SelectState.read(op, context),
});

export const stateKinds: Readonly<Record<AggregateOp, StateKind>> = {
  sum: sumKind('sum'),
  avg: sumKind('avg'),
  count: countKind('count'),
  group: countKind('group'),
  min: extremumKind('min'),
  max: extremumKind('max'),
  stddev: varianceKind('stddev'),
  stdvar: varianceKind('stdvar'),
  topk: extremesKind('topk'),
  bottomk: extremesKind('bottomk'),
  limitk: selectKind('limitk'),
  limit_ratio: selectKind('limit_ratio'),
  quantile: {
    keepsColumns: true,
    stepBytes: 9,
    create: (setup) => new QuantileState(setup),
    read: (context) => QuantileState.read(context),
  },
  count_values: {
    stepBytes: 0,
    create: (setup) => new CountValuesState(setup),
    read: (context) => CountValuesState.read(context),
  },
};
