/**
 * Fetches everything a query reads before it is evaluated: each selector with exactly the time range that its
 * offset, `@`, range and enclosing subqueries reach. Selectors that ask for the same thing share one request.
 */

import { Column, withoutBuckets } from '../../../formats/series/index.ts';
import { inSlices, type Steps } from '../../../lib/base/index.ts';
import { labelSetBytes, type SeriesColumns } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  type BinaryExpr,
  type Charge,
  ExecutionError,
  type Expr,
  type Fragment,
  MemoryScope,
  QueryError,
  resolveDuration,
  type VectorSelector,
  walk,
} from '../../../lib/promql/index.ts';
import { foldKernels } from '../functions/fold_kernels.ts';
import type { RemoteSource, SelectRequest, Storage } from '../types.ts';
import { bucketlessSelectors } from './bucketless.ts';
import { cellBytes, vectorBytes } from './column_bytes.ts';
import type { QueryContext } from './context.ts';
import { type Grid, instantReach, lookupsOf, rangeReach, subqueryGrid, type TimeRange } from './grid.ts';

/** What the enclosing expressions tell a storage about a selector's use. */
interface Hints {
  readonly func?: string;
  readonly grouping?: readonly string[];
  readonly by?: boolean;
}

interface Read {
  request: SelectRequest;
  readonly nodes: VectorSelector[];
  /** Columns that none of the nodes looks at. */
  unneeded: number;
}

/** Functions and aggregations that need only the presence and times of samples. */
const readsNoValues: ReadonlySet<string> = new Set([
  'absent',
  'absent_over_time',
  'present_over_time',
  'count_over_time',
  'timestamp',
  'count',
  'group',
]);

/** Their folds are made from whole histograms, and differ from those of counts and sums alone. */
const foldsBuckets: ReadonlySet<string> = new Set(['sum_over_time', 'avg_over_time', 'changes']);

/** A window of this length is in the head, where reading its samples costs about as much as folding them. */
const unfoldedRangeMsMax = 3_600_000;

/** Where the data of a query comes from. */
export interface Sources {
  readonly storage: Storage;
  /** For expressions with remote leaves. */
  readonly remote?: RemoteSource;
}

/** Throws ExecutionError for an invalid range or offset. */
export function planReads(expr: Expr, grid: Grid, context: QueryContext): ReadPlan {
  const plan = new ReadPlan(context, bucketlessSelectors(expr, context.options.fragment?.histogramUse));
  plan.visit(expr, grid, {});
  return plan;
}

/** How one batch of a query's series is read. */
export type BatchOptions = Pick<SelectRequest, 'memory' | 'onTooLarge'> & { readonly charge: Charge };

/** Within these limits all selectors start reading in one event loop turn, so that they see the same scrapes. */
const atOnceMax = { selectors: 32, bytes: 64 << 20 } as const;

/** Fills the context's data. */
export async function prefetch(
  plan: ReadPlan,
  context: QueryContext,
  sources: Sources,
  batch: BatchOptions,
  signal: AbortSignal,
): Promise<void> {
  const memory = new MemoryScope(batch.charge);
  const select = async ({ request, nodes, unneeded }: Read) => {
    const reading = new MemoryScope(memory.charge);
    const tell = context.profile?.beginRead(nodes);
    const series = await sources.storage.select(
      { ...request, unneeded, ...batch, charge: reading.charge, pace: context },
      signal,
    );
    reading.resize(bytesOfSeries(series));
    tell?.(
      series.length,
      series.reduce((sum, { timestamps }) => sum + timestamps.length, 0),
    );
    return { nodes, series };
  };
  const reads: ReturnType<typeof select>[] = [];
  for (const read of plan.reads.values()) {
    if ((reads.length >= atOnceMax.selectors || memory.bytes > atOnceMax.bytes) && context.due)
      await context.pause();
    // Throws if an earlier selector has exceeded the limit.
    memory.charge(0);
    const selected = select(read);
    selected.catch(() => undefined);
    reads.push(selected);
  }
  const remotes = [...plan.fragments.values()].map(async (fragment) => {
    if (sources.remote === undefined) throw new ExecutionError(`there is no source for ${fragment.text}`);
    const tell = context.profile?.beginRead([fragment.id]);
    const result = await sources.remote.fetch(fragment, signal).catch(failureOfExpression);
    if (!(result instanceof QueryError)) context.dataMemory.charge(vectorBytes(result.matrix.series));
    tell?.(0, 0);
    context.remote.set(fragment.id, result);
  });
  const [found] = await Promise.all([Promise.all(reads), ...remotes]);
  if (batch.onTooLarge !== undefined && found.length > 1) {
    // A join holds its operands at every step, so a batch needs room for those too.
    const bytes = found.reduce((sum, { series }) => sum + series.length, 0) * plan.stepsMax * cellBytes;
    memory.charge(bytes);
    memory.charge(-bytes);
  }
  for (const node of plan.unread) context.data.set(node, []);
  for (const { nodes, series } of found) {
    context.countSeries(series.length);
    for (const node of nodes)
      context.data.set(
        node,
        plan.bucketless.has(node) ? await inSlices(allWithoutBuckets(series), context) : series,
      );
  }
}

function* allWithoutBuckets(series: readonly SeriesColumns[]): Steps<SeriesColumns[]> {
  const stripped: SeriesColumns[] = [];
  for (const one of series) {
    stripped.push(withoutBuckets(one));
    if (one.histograms !== undefined) yield;
  }
  return stripped;
}

/** The query's error must not depend on which worker fails first. Throws errors of other kinds. */
function failureOfExpression(error: unknown): QueryError {
  if (error instanceof QueryError && error.errorType === 'execution') return error;
  throw error;
}

export class ReadPlan {
  stepsMax = 0;
  readonly unread: VectorSelector[] = [];
  readonly reads: Map<string, Read> = new Map<string, Read>();
  readonly fragments: Map<number, Fragment> = new Map<number, Fragment>();
  readonly #context: QueryContext;
  readonly bucketless: ReadonlySet<VectorSelector>;

  constructor(context: QueryContext, bucketless: ReadonlySet<VectorSelector>) {
    this.bucketless = bucketless;
    this.#context = context;
  }

  visit(expr: Expr, grid: Grid, hints: Hints): void {
    const { times, options } = this.#context;
    this.stepsMax = Math.max(this.stepsMax, grid.steps);
    if (grid.steps === 0) this.#nothing(expr);
    else if (expr.kind === 'vector') {
      const reach = instantReach(expr, grid, times, options.lookbackMs);
      const needed =
        expr.extension === 'smoothed'
          ? {}
          : { newestAt: lookupsOf(expr, grid, times), ...sampledOf(reach, grid, options.lookbackMs) };
      this.#add(expr, { matchers: expr.matchers, ...reach, stepMs: grid.stepMs, ...needed, ...hints });
    } else if (expr.kind === 'matrix') {
      const rangeMs = resolveDuration(expr.range, times, 'positive');
      const reach = rangeReach(expr, grid, times, options.lookbackMs);
      const { matchers, extension } = expr.selector;
      const isOneLongWindow = grid.steps === 1 && extension === undefined && rangeMs > unfoldedRangeMsMax;
      const isFoldable = !(this.bucketless.has(expr.selector) && foldsBuckets.has(hints.func ?? ''));
      const kernel = isOneLongWindow && isFoldable ? foldKernels.get(hints.func ?? '') : undefined;
      const needed = kernel && { fold: { kind: kernel.kind, usesStartTimes: options.useStartTimes } };
      const sampled = extension === undefined && sampledOf(reach, grid, rangeMs);
      this.#add(expr.selector, {
        matchers,
        ...reach,
        stepMs: grid.stepMs,
        rangeMs,
        ...needed,
        ...sampled,
        ...hints,
      });
    } else if (expr.kind === 'subquery') {
      this.visit(expr.expr, subqueryGrid(expr, grid, times, options.subqueryStepMs), {});
    } else this.#inner(expr, grid, hints);
  }

  #inner(expr: Exclude<Expr, { kind: 'vector' | 'matrix' | 'subquery' }>, grid: Grid, hints: Hints): void {
    switch (expr.kind) {
      case 'number':
      case 'string':
        return;
      case 'remote':
        this.fragments.set(expr.fragment.id, expr.fragment);
        return;
      case 'paren':
      case 'unary':
        this.visit(expr.expr, grid, hints);
        return;
      case 'binary':
        this.#binary(expr, grid);
        return;
      case 'aggregate':
        if (expr.param !== undefined) this.visit(expr.param, grid, {});
        this.visit(expr.expr, grid, aggregateHints(expr));
        return;
      case 'call': {
        const { grouping, by } = hints;
        const kept = grouping === undefined ? {} : { grouping, by: by === true };
        for (const arg of expr.args) this.visit(arg, grid, { ...kept, func: expr.func });
      }
    }
  }

  /** Long chains are left-deep, so they are followed without recursion. */
  #binary(expr: BinaryExpr, grid: Grid): void {
    const right: Expr[] = [];
    let leftmost: Expr = expr;
    for (; leftmost.kind === 'binary'; leftmost = leftmost.lhs) right.push(leftmost.rhs);
    this.visit(leftmost, grid, {});
    for (const operand of right.toReversed()) this.visit(operand, grid, {});
  }

  /** A subquery whose window holds no step: its selectors read nothing. */
  #nothing(expr: Expr): void {
    walk(expr, (node) => {
      if (node.kind === 'vector') this.unread.push(node);
    });
  }

  #add(node: VectorSelector, request: SelectRequest): void {
    const matchers = request.matchers.map((matcher) => matcher.toString()).join(',');
    const { fromMs, toMs, newestAt, sampled, fold } = request;
    const kind = newestAt === undefined ? (fold?.kind ?? 'all') : `${newestAt.stepMs}x${newestAt.steps}`;
    // Hints do not change the samples, so a shared request keeps those of the first selector.
    const key = `${fromMs} ${toMs} ${kind} ${sampled?.lengthMs}/${sampled?.stepMs} ${matchers}`;
    const read = this.reads.get(key);
    const unneeded =
      (readsNoValues.has(request.func ?? '') ? Column.values : 0) |
      (this.bucketless.has(node) ? Column.buckets : 0) |
      (this.#context.options.useStartTimes ? 0 : Column.startTimes);
    if (read === undefined) this.reads.set(key, { request, nodes: [node], unneeded });
    else {
      read.nodes.push(node);
      read.unneeded &= unneeded;
    }
  }
}

/** For steps that are far enough apart to leave most samples unread. */
function sampledOf(
  { fromMs, toMs }: TimeRange,
  { stepMs }: Grid,
  lengthMs: number,
): Pick<SelectRequest, 'sampled'> {
  const isSparse = toMs - fromMs >= lengthMs && lengthMs * 2 <= stepMs;
  return isSparse ? { sampled: { firstMs: fromMs, lengthMs, stepMs } } : {};
}

function aggregateHints(expr: AggregateExpr): Hints {
  return { func: expr.op, grouping: expr.grouping, by: !expr.without };
}

/** About what a series takes beside its columns. */
const seriesBytes = 200;

/** The memory of the series. Consecutive series often share one timestamp column. */
export function bytesOfSeries(series: readonly SeriesColumns[]): number {
  let bytes = 0;
  let times: Float64Array | undefined;
  for (const { labels, timestamps, values, histograms, summaries } of series) {
    bytes += values.byteLength + (summaries?.byteLength ?? 0) + seriesBytes + labelSetBytes(labels);
    if (timestamps !== times) bytes += timestamps.byteLength;
    times = timestamps;
    if (histograms !== undefined) bytes += histograms.bytes;
  }
  return bytes;
}
