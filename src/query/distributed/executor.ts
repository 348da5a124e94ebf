/** The executor's side of a query: runs a payload over the requested shards of a worker. */

import { encodedSeriesBytes, encodeLabelSets, encodeSeriesInSteps } from '../../formats/series/index.ts';
import { inSlices, type ReadBudget, type Steps } from '../../lib/base/index.ts';
import { type Fragment, type HistogramUse, MemoryScope, type Reservation } from '../../lib/promql/index.ts';
import {
  bytesOfSeries,
  type Engine,
  encodePartialInSteps,
  evaluatePartial,
  type Storage,
} from '../promql/index.ts';
import { isEmptyFragment, type LacksSeries, noSeries } from './empty_fragments.ts';
import { encodeExemplars } from './exemplars.ts';
import type { LocalShards } from './local_shards.ts';
import {
  decodePayload,
  encodePastChanges,
  encodeStrings,
  lookupRequestOf,
  matchersOf,
  selectRequestOf,
} from './payload.ts';
import { checkedStorage, type ShardOf } from './placement_check.ts';
import { presenceIn } from './presence.ts';
import { scopedShards } from './scoped_shards.ts';

export interface ExecutionContext {
  readonly engine: Engine;
  readonly shards: LocalShards;
  readonly shardOf: ShardOf;
  /** Begins the reservation of this request. Absent if its memory is not recorded. */
  readonly reserve?: (isEssential: boolean) => Reservation;
  /** Called with the caller's deadline in milliseconds. */
  readonly startDeadline: (deadlineMs: number) => void;
  /** Throws StaleTableError when the shards have moved since `tableVersion`. */
  readonly checkTable: (tableVersion: number) => void;
  /** The shards, recording what is read from each, for `explain`. Absent if that is not supported. */
  readonly watchedShards?: (shards: Storage) => Storage;
  /** Absent if every fragment must be evaluated. */
  readonly lacks?: LacksSeries | undefined;
}

type Payload = ReturnType<typeof decodePayload>;
type LookupPart = Extract<Payload['part'], { case: 'series' }>['value'];
type PartialPart = Extract<Payload['part'], { case: 'partial' }>['value'];

function fragmentOf(part: PartialPart): Omit<Fragment, 'id' | 'text' | 'expr'> {
  return {
    startMs: Number(part.startMs),
    endMs: Number(part.endMs),
    stepMs: Number(part.stepMs),
    histogramUse: part.histogramUse as HistogramUse,
    keepsTypeLabels: !part.dropsTypeLabels,
  };
}

/** Returns the response payload. Rejects with QueryError, StaleTableError, or on a malformed payload. */
export async function execute(
  payload: Uint8Array,
  {
    engine,
    shards: all,
    shardOf,
    startDeadline,
    checkTable,
    watchedShards,
    lacks,
    reserve,
  }: ExecutionContext,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const { tableVersion, deadlineMs, part, tellsShards, scope, assumedRules: rules } = decodePayload(payload);
  startDeadline(deadlineMs);
  checkTable(Number(tableVersion));
  const selectors = scope.map(({ matchers }) => matchersOf(matchers));
  const shards = selectors.length === 0 ? all : scopedShards(all, selectors);
  const checked = rules.length === 0 ? shards : checkedStorage(shards, { rules, shardOf });
  const storage = (tellsShards ? watchedShards?.(checked) : undefined) ?? checked;
  const isEssential = (part.case === 'select' || part.case === 'partial') && part.value.isEssential;
  const reservation = reserve?.(isEssential);
  switch (part.case) {
    case 'select': {
      const memoryMax = Number(part.value.memoryMax);
      const { pace, charge } = engine.budgetFor(signal, { memoryMax, isEssential, reservation });
      const memory = new MemoryScope(charge);
      const series = await storage.select(
        { ...selectRequestOf(part.value), charge: memory.charge, pace },
        signal,
      );
      memory.resize(bytesOfSeries(series));
      reservation?.takeBuffer(encodedSeriesBytes(series, part.value.unneeded));
      return inSlices(encodeSeriesInSteps(series, part.value.unneeded), pace);
    }
    case 'partial': {
      const { expr, lookbackMs, samplesMax, countsSteps, sides } = part.value;
      const subqueryStepMs = Number(part.value.subqueryStepMs);
      const memoryMax = Number(part.value.memoryMax);
      const limits = {
        lookbackMs: Number(lookbackMs),
        samplesMax: Number(samplesMax),
        isEssential,
        reservation,
        ...(memoryMax === 0 ? {} : { memoryMax }),
      };
      const range = fragmentOf(part.value);
      const mayOmit = lacks !== undefined && !tellsShards && sides.length === 0;
      if (mayOmit && isEmptyFragment(engine, expr, range.startMs - limits.lookbackMs, range.endMs, lacks))
        return noSeries;
      const partial = await evaluatePartial(engine, expr, range, storage, signal, {
        limits,
        subqueryStepMs,
        countsSteps,
        sides,
        reportedLabels: part.value.reportedLabels,
      });
      reservation?.takeBuffer(
        partial.state.groups.size * partial.state.setup.steps * Float64Array.BYTES_PER_ELEMENT,
      );
      return inSlices(encodePartialInSteps(partial), engine.budgetFor(signal, limits).pace);
    }
    case 'series':
    case 'labelNames':
    case 'labelValues':
    case 'exemplars': {
      const budget = engine.budgetFor(signal, { reservation });
      return inSlices(await lookUp(part.case, part.value, shards, budget), budget.pace);
    }
    case 'presence':
      return presenceIn(shards, engine, part.value, signal);
    case 'pastChanges':
      return encodePastChanges(shards.pastChanges);
    default:
      throw new RangeError('the request names nothing that this version can execute');
  }
}

async function lookUp(
  what: 'series' | 'labelNames' | 'labelValues' | 'exemplars',
  part: LookupPart,
  shards: LocalShards,
  budget: ReadBudget,
): Promise<Steps<Uint8Array>> {
  const request = lookupRequestOf(part);
  if (what === 'series') return encodeLabelSets(await shards.series(request, budget));
  if (what === 'exemplars') return encodeExemplars(await shards.exemplars(request, budget), budget.charge);
  return encodeStrings(await shards.labels(what === 'labelValues' ? part.label : undefined, request, budget));
}
