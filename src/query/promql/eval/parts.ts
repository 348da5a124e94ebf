/**
 * Aggregations and instants that can be evaluated part by part: one selector whose series pass through functions that look at one series
 * at a time. Then of the data only one part is held at a time, and its memory, still in the processor's cache, serves the
 * next.
 */
import { PartMemory } from '../../../lib/model/index.ts';
import { functionTable } from '../functions/table.ts';
import { type AggregateExpr, type Expr, selectorsOf, unwrapParens } from '../parse/tree.ts';
import type { Storage } from '../types.ts';
import type { QueryContext } from './context.ts';
import type { QueryTimes } from './grid.ts';
import type { Sources } from './prefetch.ts';
import { readSpanMs } from './read_span.ts';

/** Puts the next part of the data in the place of the one before; false when there is none. */
export type NextPart = () => Promise<boolean>;

/** What an aggregation is to be read from, one after the other. */
export function partsOfAggregate(
  { expr, param }: AggregateExpr,
  storage: Storage,
  times: QueryTimes,
): readonly Storage[] {
  const isPlain = param === undefined || selectorsOf(param).length === 0;
  return isPlain ? partsOf(expr, storage, times) : [storage];
}

/** The same for an expression whose series are taken in any order. */
export function partsOf(expr: Expr, storage: Storage, times: QueryTimes): readonly Storage[] {
  const [selector, another] = selectorsOf(expr);
  // One selector only: two would have to read at the same moment.
  if (selector === undefined || another !== undefined || !isOfSingleSeries(expr)) return [storage];
  const parts = storage.parts?.(selector.matchers, readSpanMs(expr, times)) ?? [];
  return parts.length === 0 ? [storage] : parts;
}

/** Buffers kept for the thread's next query. Small queries would otherwise allocate more than they return. */
const idle: PartMemory[] = [];
const idleMax = 16;
/** Of all together. Fresh memory costs a page fault for every 512 samples. */
const idleBytesMax = 8 << 20;

function keepIdle(memory: PartMemory): void {
  const bytes = idle.reduce((sum, one) => sum + one.bytes, memory.bytes);
  if (idle.length < idleMax && bytes <= idleBytesMax) idle.push(memory);
}

/** Reads one part after the other with `fetch`, into the same memory. */
export function partReader(
  parts: readonly Storage[],
  sources: Sources,
  context: QueryContext,
  fetch: (sources: Sources) => Promise<void>,
): NextPart {
  // Data that is not read in parts is needed until the end.
  if (parts[0] === sources.storage) return onceReader(sources, context, fetch);
  const memory = idle.pop() ?? new PartMemory();
  let next = 0;
  return async () => {
    const storage = parts[next++];
    if (storage === undefined) {
      // A failed query may still write to the buffer, so it is reused only after success.
      if (next === parts.length + 1) keepIdle(memory);
      return false;
    }
    memory.reuse();
    context.beginPart();
    await fetch({ ...sources, storage, memory });
    return true;
  };
}

function onceReader(
  sources: Sources,
  context: QueryContext,
  fetch: (sources: Sources) => Promise<void>,
): NextPart {
  let isRead = false;
  return async () => {
    if (isRead) return false;
    isRead = true;
    context.beginPart();
    await fetch(sources);
    return true;
  };
}

function isOfSingleSeries(expr: Expr): boolean {
  const node = unwrapParens(expr);
  switch (node.kind) {
    case 'vector':
    case 'matrix':
    case 'number':
    case 'string':
      return true;
    case 'subquery':
      return isOfSingleSeries(node.expr);
    case 'call':
      return functionTable[node.func].pass !== undefined && node.args.every(isOfSingleSeries);
    case 'binary':
      if (node.rhs.kind === 'remote') return node.rhs.isBroadcast === true && isOfSingleSeries(node.lhs);
      return node.lhs.kind === 'remote' && node.lhs.isBroadcast === true && isOfSingleSeries(node.rhs);
    default:
      return false;
  }
}
