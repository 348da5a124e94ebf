/**
 * Reads a query's series in batches, one part of the storage at a time. A part that turns out too large is split and read
 * again, which is safe because no operator has seen it yet. Each batch reuses the memory of the one before.
 */
import { PartMemory } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  BatchMemory,
  BatchTooLargeError,
  type BinaryExpr,
  batchBytesOf,
  type Expr,
  selectorsOf,
  unwrapParens,
  walk,
} from '../../../lib/promql/index.ts';
import { functionTable } from '../functions/table.ts';
import type { SelectRequest, Storage } from '../types.ts';
import { stateKinds } from './aggregate/states.ts';
import type { QueryContext } from './context.ts';
import type { BatchOptions, ReadPlan, Sources } from './prefetch.ts';

/** Replaces the current batch with the next. False if there is none. */
export type NextPart = () => Promise<boolean>;

/** How an expression may be evaluated in batches. */
export interface Batching {
  /** The per-shard expression. */
  readonly expr: Expr;
  /** See `QueryContext.beginPart`. */
  readonly isConsumed: boolean;
}

/** A partial aggregate is valid over any set of shards, or the planner would not have sent it to them. */
export function batchingOfPartial({ op, expr, param }: AggregateExpr): Batching | undefined {
  if (param !== undefined && selectorsOf(param).length > 0) return undefined;
  return { expr, isConsumed: stateKinds[op].keepsColumns !== true };
}

/** For an expression whose series are taken in any order. */
export function batchingOfVector(expr: Expr): Batching | undefined {
  return selectorsOf(expr).length === 1 && isOfSingleSeries(expr) ? { expr, isConsumed: false } : undefined;
}

/** Buffers kept for the thread's next query. Small queries would otherwise allocate more than they return. */
const idle: PartMemory[] = [];
const idleMax = 16;
/** The total over all idle buffers. Fresh memory costs a page fault for every 512 samples. */
const idleBytesMax = 8 << 20;

function keepIdle(memory: PartMemory): void {
  const bytes = idle.reduce((sum, one) => sum + one.bytes, memory.bytes);
  if (idle.length < idleMax && bytes <= idleBytesMax) idle.push(memory);
}

interface Reading {
  readonly plan: ReadPlan;
  readonly context: QueryContext;
  /** Fetches the data of the plan, replacing the data fetched before. */
  readonly fetch: (sources: Sources, batch: BatchOptions) => Promise<void>;
}

/** Without `batching`, or with a storage that has no parts, all series are one batch. */
export function partReader(reading: Reading, sources: Sources, batching: Batching | undefined): NextPart {
  const reader = batching && new BatchReader(reading, sources, batching);
  const parts = reader?.parts() ?? [];
  if (reader !== undefined && parts.length > 0) {
    const batches = reader.read(parts, 0);
    return async () => (await batches.next()).done !== true;
  }
  let isRead = false;
  return async () => {
    if (isRead) return false;
    isRead = true;
    await reading.fetch(sources, { charge: reading.context.options.charge });
    return true;
  };
}

function refuseBatch(): never {
  throw new BatchTooLargeError();
}

class BatchReader {
  readonly #reading: Reading;
  readonly #sources: Sources;
  readonly #batching: Batching;
  readonly #requests: readonly SelectRequest[];
  readonly #bytesMax: number;
  readonly #onTooLarge: (() => never) | undefined;
  /** By depth of splitting. Parts are alike, so the next one is split without a futile read. */
  readonly #wasTooLarge: boolean[] = [];
  #memory: PartMemory | undefined;

  constructor(reading: Reading, sources: Sources, batching: Batching) {
    this.#reading = reading;
    this.#sources = sources;
    this.#batching = batching;
    this.#requests = Array.from(reading.plan.reads.values(), ({ request }) => request);
    const { memoryMax = 0 } = reading.context.options;
    // Folds are cached for whole shards only, so slicing is the last resort.
    const isFolded = this.#requests.some(({ fold }) => fold !== undefined);
    this.#bytesMax = isFolded ? memoryMax / 2 || Number.POSITIVE_INFINITY : batchBytesOf(memoryMax);
    this.#onTooLarge = isFolded ? undefined : refuseBatch;
  }

  parts(): readonly Storage[] {
    const selections = this.#requests.map(({ matchers }) => matchers);
    const spanMs = Math.max(
      ...this.#requests.map(({ fromMs, toMs, fold }) => (fold === undefined ? toMs - fromMs : 0)),
    );
    return selections.length === 0 ? [] : (this.#sources.storage.parts?.({ selections, spanMs }) ?? []);
  }

  /** Yields while a batch is in the context. Returns the bytes of all batches. */
  async *read(parts: readonly Storage[], depth: number): AsyncGenerator<undefined, number> {
    let total = 0;
    for (const part of parts) {
      let held = this.#wasTooLarge[depth] === true ? undefined : await this.#fetch(part, true);
      const pieces = held === undefined ? await this.#split(part) : [];
      if (pieces.length === 0) {
        held ??= await this.#fetch(part, false);
        yield;
        held?.release();
      }
      const bytes = held?.peakBytes ?? (yield* this.read(pieces, depth + 1));
      // A storage refuses parts below the limit of a batch too, and parts near a limit fall on both sides of it.
      const keepsSplitting = pieces.length > 0 && this.#onTooLarge !== undefined;
      this.#wasTooLarge[depth] = bytes > this.#bytesMax / (keepsSplitting ? 4 : 1);
      total += bytes;
    }
    // A failed query may still write to the buffer, so it is reused only after success.
    if (depth === 0 && this.#memory !== undefined) keepIdle(this.#memory);
    return total;
  }

  async #split(part: Storage): Promise<readonly Storage[]> {
    const slicesShards = combinesNamesOnly(this.#batching.expr);
    return (await part.split?.({ reads: this.#requests, slicesShards, pace: this.#reading.context })) ?? [];
  }

  /** Undefined if the part is too large for a bounded batch. */
  async #fetch(storage: Storage, isBounded: boolean): Promise<BatchMemory | undefined> {
    const { context, fetch } = this.#reading;
    const held = new BatchMemory(context.options.charge, isBounded ? this.#bytesMax : undefined);
    this.#memory ??= idle.pop() ?? new PartMemory();
    this.#memory.reuse();
    context.beginPart(this.#batching.isConsumed);
    try {
      const onTooLarge = isBounded ? this.#onTooLarge : undefined;
      await fetch({ ...this.#sources, storage }, { memory: this.#memory, charge: held.charge, onTooLarge });
      return held;
    } catch (error) {
      held.release();
      // The abandoned reads may still write to it.
      this.#memory = undefined;
      if (isBounded && error instanceof BatchTooLargeError) return undefined;
      throw error;
    }
  }
}

/** Whether only series that differ in name alone can match each other, or end up with the same labels. */
function combinesNamesOnly(expr: Expr): boolean {
  let holds = true;
  walk(expr, (node) => {
    if (node.kind === 'aggregate') holds = false;
    else if (node.kind === 'binary') holds &&= keepsSeriesApart(node);
    else if (node.kind === 'call' && node.args.length > 0) {
      const { perSeries, setsLabel } = functionTable[node.func];
      holds &&= perSeries === true && setsLabel !== true;
    }
  });
  return holds;
}

/** True for matching on all labels, and for a join with a broadcast side that overwrites no labels. */
function keepsSeriesApart({ lhs, rhs, matching }: BinaryExpr): boolean {
  if (matching === undefined || (!matching.on && matching.labels.length + matching.include.length === 0))
    return true;
  return (
    (lhs.kind === 'remote' || rhs.kind === 'remote') &&
    matching.include.length === 0 &&
    matching.cardinality !== 'one-to-one'
  );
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
    default:
      return false;
  }
}
