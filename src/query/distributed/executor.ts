/** The executor's side of a query: runs a payload over the requested shards of a worker. */

import { inSlices } from '../../lib/base/index.ts';
import type { Matcher } from '../../lib/model/index.ts';
import {
  bytesOfSeries,
  type Engine,
  encodeLabelSets,
  encodePartial,
  encodeSeriesInSteps,
  evaluatePartial,
  type HistogramUse,
  MemoryLimitError,
  type Storage,
} from '../promql/index.ts';
import { encodeExemplars } from './exemplars.ts';
import type { LocalShards } from './local_shards.ts';
import { decodePayload, encodePastChanges, encodeStrings, matchersOf, selectRequestOf } from './payload.ts';
import { checkedStorage, type ShardOf } from './placement_check.ts';
import { presenceIn } from './presence.ts';
import { scopedShards } from './scoped_shards.ts';

export interface ExecutionContext {
  readonly engine: Engine;
  readonly shards: LocalShards;
  readonly shardOf: ShardOf;
  /** Called with the caller's deadline in milliseconds. */
  readonly startDeadline: (deadlineMs: number) => void;
  /** Throws StaleTableError when the shards have moved since `tableVersion`. */
  readonly checkTable: (tableVersion: number) => void;
  /** The shards, recording what is read from each, for `explain`. Absent if that is not supported. */
  readonly watchedShards?: (shards: Storage) => Storage;
}

type Payload = ReturnType<typeof decodePayload>;
type LookupPart = Extract<Payload['part'], { case: 'series' }>['value'];

/** Applies a lookup to each matcher set (or to all series) and joins the results. */
async function lookup<T>(
  part: LookupPart,
  find: (matchers: readonly Matcher[]) => Promise<readonly T[]>,
): Promise<T[]> {
  const sets = part.anyOf.length === 0 ? [[]] : part.anyOf.map(({ matchers }) => matchersOf(matchers));
  const found: T[] = [];
  for (const matchers of sets) for (const one of await find(matchers)) found.push(one);
  return found;
}

/** The payload of the answer. Rejects with QueryError, StaleTableError, or on a payload that is malformed. */
export async function execute(
  payload: Uint8Array,
  { engine, shards: all, shardOf, startDeadline, checkTable, watchedShards }: ExecutionContext,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const { tableVersion, deadlineMs, part, tellsShards, scope, assumedRules: rules } = decodePayload(payload);
  startDeadline(deadlineMs);
  checkTable(Number(tableVersion));
  const selectors = scope.map(({ matchers }) => matchersOf(matchers));
  const shards = selectors.length === 0 ? all : scopedShards(all, selectors);
  const checked = rules.length === 0 ? shards : checkedStorage(shards, { rules, shardOf });
  const storage = (tellsShards ? watchedShards?.(checked) : undefined) ?? checked;
  switch (part.case) {
    case 'select': {
      const memoryMax = Number(part.value.memoryMax);
      const charge = engine.memoryFor({ memoryMax, isEssential: part.value.isEssential });
      const pace = engine.paceFor(signal, part.value.isEssential);
      const series = await storage.select({ ...selectRequestOf(part.value), charge, pace }, signal);
      if (memoryMax > 0 && bytesOfSeries(series) > memoryMax) throw new MemoryLimitError(memoryMax);
      return inSlices(encodeSeriesInSteps(series, part.value.unneeded), pace);
    }
    case 'partial': {
      const { expr, startMs, endMs, stepMs, lookbackMs, samplesMax, countsSteps, sides } = part.value;
      const subqueryStepMs = Number(part.value.subqueryStepMs);
      const memoryMax = Number(part.value.memoryMax);
      const limits = {
        lookbackMs: Number(lookbackMs),
        samplesMax: Number(samplesMax),
        isEssential: part.value.isEssential,
        ...(memoryMax === 0 ? {} : { memoryMax }),
      };
      const range = {
        startMs: Number(startMs),
        endMs: Number(endMs),
        stepMs: Number(stepMs),
        histogramUse: part.value.histogramUse as HistogramUse,
      };
      return encodePartial(
        await evaluatePartial(engine, expr, range, storage, signal, {
          limits,
          subqueryStepMs,
          countsSteps,
          sides,
        }),
      );
    }
    case 'series':
    case 'labelNames':
    case 'labelValues':
      return executeLookup(part.case, part.value, shards);
    case 'exemplars': {
      const { anyOf, fromMs, toMs } = part.value;
      const sets = anyOf.map(({ matchers }) => matchersOf(matchers));
      return encodeExemplars(await shards.exemplars(sets, Number(fromMs), Number(toMs)));
    }
    case 'presence':
      return presenceIn(shards, engine, part.value, signal);
    case 'pastChanges':
      return encodePastChanges(shards.pastChanges);
    default:
      throw new RangeError('the request names nothing that this version can execute');
  }
}

async function executeLookup(
  what: 'series' | 'labelNames' | 'labelValues',
  part: LookupPart,
  shards: LocalShards,
): Promise<Uint8Array> {
  const { label, limit } = part;
  const [fromMs, toMs] = [Number(part.fromMs), Number(part.toMs)];
  switch (what) {
    case 'series':
      return encodeLabelSets(await lookup(part, (matchers) => shards.series(matchers, fromMs, toMs, limit)));
    case 'labelNames': {
      const found = await lookup(part, (matchers) => shards.labelNames(matchers, fromMs, toMs, limit));
      return encodeStrings([...new Set(found)]);
    }
    case 'labelValues': {
      const found = await lookup(part, (matchers) =>
        shards.labelValues(label, matchers, fromMs, toMs, limit),
      );
      return encodeStrings([...new Set(found)]);
    }
  }
}
