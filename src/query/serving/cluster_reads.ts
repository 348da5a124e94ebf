/** Begins a read other than a query: a lookup, federation or a remote read. */
import type { ClusterRead, Replicas } from '../distributed/index.ts';
import type { Engine } from '../promql/index.ts';
import type { AskingQuery } from './remote_replicas.ts';

export interface ReadDeps {
  readonly replicasFor: (deadlineMs: number, query: AskingQuery) => Replicas;
  readonly engine: Engine;
  /** Bytes that one read may hold in a worker; 0 means no limit. */
  readonly memoryMax: number;
}

/** `timeoutMs` applies to each request to another worker. The caller must call `end`, which releases the read's memory. */
export function beginRead(
  { replicasFor, engine, memoryMax }: ReadDeps,
  query: AskingQuery,
  timeoutMs: number,
  signal: AbortSignal,
): ClusterRead & { readonly end: () => void } {
  const limits = { timeoutMs, memoryMax };
  const reservation = engine.reserve();
  return {
    replicas: replicasFor(timeoutMs, { ...query, reservation }),
    limits,
    budget: engine.budgetFor(signal, { ...limits, reservation }),
    end: () => reservation.release(),
  };
}
