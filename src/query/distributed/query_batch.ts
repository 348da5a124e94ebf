/**
 * Runs many small instant queries together, as the rules of a group are. They send each node at most two requests for a given set
 * of shards: one that finds the selectors without series, and one with the parts of the queries that are left.
 */
import { type Clock, sharedTurn } from '../../lib/base/index.ts';
import type { Engine } from '../promql/index.ts';
import type { CoordinatedResult } from './coordinated_result.ts';
import { type CoordinatedQuery, Coordinator } from './coordinator.ts';
import { reachesOf } from './empty_fragments.ts';
import { findAbsent } from './presence.ts';
import type { Replicas } from './replicas.ts';
import { batching } from './request_batches.ts';

export interface BatchedQuery {
  readonly expr: string;
  /** It succeeded last time without finding a series, so its selectors probably still match nothing. */
  readonly wasEmpty: boolean;
  /** Its size is unknown. It runs under low limits, so that it fails early if it is too large for a batch. */
  readonly isNew?: boolean;
}

const newSamplesMax = 50_000;
const newBytesMax = 4 << 20;

/** `empty`: an empty vector, known without evaluation. `failed`: run the query alone to learn why. */
export type BatchOutcome = CoordinatedResult | 'empty' | 'failed';

export async function runBatch(
  queries: readonly BatchedQuery[],
  shared: Omit<CoordinatedQuery, 'expr'>,
  {
    engine,
    replicas,
    clock,
  }: { readonly engine: Engine; readonly replicas: Replicas; readonly clock: Clock },
  signal: AbortSignal,
): Promise<BatchOutcome[]> {
  const isEmpty = await findEmpty(queries, shared, engine, replicas, signal);
  const nextTurn = (): Promise<void> => sharedTurn(clock).then(() => signal.throwIfAborted());
  const execute = batching(replicas.execute.bind(replicas), nextTurn, signal);
  const coordinator = new Coordinator(engine, withExecute(replicas, execute), clock);
  const { limits } = shared;
  const lowLimits = {
    ...limits,
    samplesMax: Math.min(limits.samplesMax, newSamplesMax),
    memoryMax: Math.min(limits.memoryMax || newBytesMax, newBytesMax),
  };
  return Promise.all(
    queries.map(({ expr, isNew }, i) =>
      isEmpty[i]
        ? 'empty'
        : coordinator
            .run({ ...shared, expr, limits: isNew === true ? lowLimits : limits }, signal)
            .catch(() => 'failed' as const),
    ),
  );
}

async function findEmpty(
  queries: readonly BatchedQuery[],
  { range: { endMs }, limits }: Omit<CoordinatedQuery, 'expr'>,
  engine: Engine,
  replicas: Replicas,
  signal: AbortSignal,
): Promise<boolean[]> {
  const reaches = queries.map(({ expr, wasEmpty }) => (wasEmpty ? reachesOf(engine.parse(expr)) : undefined));
  const all = reaches.flatMap((ofQuery) => ofQuery ?? []);
  if (all.length === 0) return [];
  const request = {
    selectors: all.map(({ selector }) => selector),
    fromMs: all.map(({ reachMs }) => endMs - reachMs - limits.lookbackMs),
    toMs: endMs,
    memoryMax: limits.memoryMax ?? 0,
  };
  const isAbsent = await findAbsent(replicas, engine, request, limits, signal);
  let end = 0;
  return reaches.map((ofQuery) => {
    if (ofQuery === undefined) return false;
    end += ofQuery.length;
    return isAbsent.slice(end - ofQuery.length, end).every(Boolean);
  });
}

function withExecute(replicas: Replicas, execute: Replicas['execute']): Replicas {
  return {
    execute,
    near: replicas.near,
    mayHaveOlderNodes: replicas.mayHaveOlderNodes,
    assignment: (silent, selections) => replicas.assignment(silent, selections),
    shardOfTarget: (job, instance) => replicas.shardOfTarget?.(job, instance),
    ...(replicas.placement && { placement: replicas.placement.bind(replicas) }),
    avoid: (at, silent) => replicas.avoid?.(at, silent) === true,
    newerTable: (version, signal) => replicas.newerTable(version, signal),
  };
}
