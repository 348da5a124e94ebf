/**
 * The distributed planner: finds the largest subtrees that can be computed where the data is stored (pushable.ts) and
 * replaces them with remote leaves, also inside subqueries. Such an expression is pushed down as the operand of a
 * partial aggregation, or alone if its result is no larger than its input. Each series is in one shard only, so
 * merging the partial results is exact.
 */
import {
  type AggregateExpr,
  type Expr,
  type Fragment,
  HistogramUse,
  printExpr,
  QueryError,
  type Span,
  type SubqueryExpr,
  selectorsOf,
  type VectorSelector,
  walk,
} from '../../../lib/promql/index.ts';
import { useBelow } from '../eval/bucketless.ts';
import { gridOf, queryTimes, subqueryGrid } from '../eval/grid.ts';
import type { QueryRange } from '../types.ts';
import { type Join, mapJoins, overwriteDependency, sideLeaf } from './broadcast.ts';
import { splitDefault } from './default_value.ts';
import { everySeries, seriesOfEvery } from './every_series.ts';
import { hasInnerAggregation, type JobRule, localJoins, withoutLocalAggregations } from './nested.ts';
import { aggregateRefusal, type MaySet, namesQueryRange, perSeriesRefusal, setsNone } from './pushable.ts';

/**
 * At this step or longer, an expression's result is no larger than its input samples, since few targets are scraped
 * more often.
 */
const sparseStepMs = 15_000;

/** An aggregation that stays with the coordinator. */
export interface NotPushed {
  readonly span: Span;
  readonly text: string;
  readonly reason: string;
}

export interface DistributedPlan {
  readonly expr: Expr;
  readonly fragments: readonly Fragment[];
  readonly notPushed: readonly NotPushed[];
  /** Whether the plan would differ without `checksJoins`. */
  readonly hasCheckedJoins: boolean;
}

export interface PlanOptions {
  /** The source text of the expression. Fragments are cut from it, so that their positions can be mapped back to it. */
  readonly text?: string;
  /** The default subquery step. If absent, nothing inside a subquery without a step is pushed down. */
  readonly subqueryStepMs?: number;
  /** Whether the placement of the selectors' series allows pushdown. Default: always. */
  readonly canPush?: (selectors: readonly VectorSelector[]) => boolean;
  /**
   * True for labels that do not affect the placement of series with an `instance` label; see SeriesApartError for
   * other series. Default: false for all.
   */
  readonly maySet?: MaySet;
  /** Pushes aggregations over joins, too; see broadcast.ts. Default false. */
  readonly broadcasts?: boolean;
  /** The placement rules. If present, aggregations over shard-local aggregations are pushed too; see nested.ts. */
  readonly nestsUnder?: readonly JobRule[] | undefined;
  /**
   * Pushes the joins that are exact only if the shards check their series: those within an instance, those that copy a placing
   * label, and `or vector(0)`. Default false.
   */
  readonly checksJoins?: boolean;
}

type PlannedRange = QueryRange & { readonly instant?: boolean };

/** Never throws: errors in a query are reported by its evaluation. */
export function distribute(expr: Expr, range: PlannedRange, options: PlanOptions = {}): DistributedPlan {
  const planner = new Planner(range, options);
  const rewritten = planner.rewrite(expr, { range, histogramUse: HistogramUse.unknown });
  const { fragments, notPushed, hasCheckedJoins } = planner;
  return { expr: rewritten, fragments, notPushed, hasCheckedJoins };
}

/** The context that the enclosing expressions give a subtree. */
interface Scope {
  /** The steps of the query, or of the nearest subquery. */
  readonly range: QueryRange;
  readonly histogramUse: HistogramUse;
}

/** For such a side, bucket reads depend on the enclosing expressions, which a separate query lacks. */
function readsHistogramTotals(side: Expr): boolean {
  let reads = false;
  walk(side, (node) => {
    reads ||= useBelow(node, HistogramUse.unknown) === HistogramUse.totals;
  });
  return reads;
}

class Planner {
  readonly fragments: Fragment[] = [];
  readonly notPushed: NotPushed[] = [];
  hasCheckedJoins = false;
  readonly #range: PlannedRange;
  readonly #options: PlanOptions;

  constructor(range: PlannedRange, options: PlanOptions) {
    this.#range = range;
    this.#options = options;
  }

  rewrite(expr: Expr, scope: Scope): Expr {
    const pushed = this.#pushSeries(expr, scope);
    if (pushed !== undefined) return pushed;
    const below = { range: scope.range, histogramUse: useBelow(expr, scope.histogramUse) };
    switch (expr.kind) {
      case 'number':
      case 'string':
      case 'vector':
      case 'matrix':
      case 'remote':
        return expr;
      case 'subquery': {
        const range = this.#stepsInside(expr, scope.range);
        return range === undefined ? expr : { ...expr, expr: this.rewrite(expr.expr, { ...below, range }) };
      }
      case 'unary':
      case 'paren':
        return { ...expr, expr: this.rewrite(expr.expr, below) };
      case 'binary':
        return { ...expr, lhs: this.rewrite(expr.lhs, below), rhs: this.rewrite(expr.rhs, below) };
      case 'call':
        return { ...expr, args: expr.args.map((arg) => this.rewrite(arg, below)) };
      case 'aggregate':
        return this.#aggregate(expr, below);
    }
  }

  #aggregate(expr: AggregateExpr, scope: Scope): Expr {
    const { maySet = setsNone, nestsUnder } = this.#options;
    const flat = nestsUnder === undefined ? expr : withoutLocalAggregations(expr, nestsUnder, maySet);
    const reason = aggregateRefusal(flat, maySet) ?? this.#refusal(expr, scope);
    if (reason === undefined) return this.#push(expr, scope);
    const joined =
      this.#pushDefault(expr, scope) ?? this.#pushBroadcast(expr, scope) ?? this.#pushLocalJoins(expr, scope);
    if (joined !== undefined) return joined;
    this.notPushed.push({ span: expr.span, text: printExpr(expr), reason });
    const param = expr.param === undefined ? {} : { param: this.rewrite(expr.param, scope) };
    return { ...expr, ...param, expr: this.rewrite(expr.expr, scope) };
  }

  #pushDefault(expr: AggregateExpr, scope: Scope): Expr | undefined {
    const stored = this.#options.checksJoins === true ? splitDefault(expr)?.stored : undefined;
    if (stored === undefined) return undefined;
    if ((aggregateRefusal(stored, setsNone) ?? this.#refusal(expr, scope)) !== undefined) return undefined;
    this.hasCheckedJoins = true;
    return this.#push(expr, scope);
  }

  #pushLocalJoins(expr: AggregateExpr, scope: Scope): Expr | undefined {
    const { maySet = setsNone, nestsUnder, checksJoins = false } = this.#options;
    const local = checksJoins && nestsUnder !== undefined ? localJoins(expr, nestsUnder, maySet) : undefined;
    if (local === undefined || this.#refusal(expr, scope) !== undefined) return undefined;
    // An aggregation alone sends little, and reads a long range in slices instead of whole shards.
    if (scope.range.startMs !== scope.range.endMs && hasInnerAggregation(expr)) return undefined;
    this.hasCheckedJoins = true;
    return this.#push(expr, scope, local);
  }

  /** Undefined where the aggregation has no joins, or cannot be pushed even with their sides given. */
  #pushBroadcast(expr: AggregateExpr, scope: Scope): Expr | undefined {
    const { maySet = setsNone, text, broadcasts = false, checksJoins = false } = this.#options;
    // A side is evaluated as a query of its own, over the query's range.
    if (!broadcasts || scope.range !== this.#range || text === undefined) return undefined;
    const joins: Join[] = [];
    const spine = mapJoins(expr, (join, many) => {
      joins.push(join);
      return many;
    });
    if (joins.length === 0 || joins.some(({ side }) => readsHistogramTotals(side))) return undefined;
    if ((aggregateRefusal(spine, maySet) ?? this.#refusal(spine, scope)) !== undefined) return undefined;
    const keepsPlaces = joins.every(({ include }) => include.every(maySet));
    const dependency = keepsPlaces ? undefined : overwriteDependency(spine, joins);
    if (dependency !== undefined && (!checksJoins || dependency.keys.length === 0)) return undefined;
    this.hasCheckedJoins ||= !keepsPlaces;
    const sides: Expr[] = [];
    const planned = mapJoins(expr, ({ side }, _many, withSide) => {
      const rewritten = this.rewrite(side, scope);
      return withSide(sideLeaf(sides.push(rewritten) - 1, rewritten, scope.range));
    });
    return this.#push(planned, scope, { sides, ...(dependency && { dependency }) });
  }

  #push(
    expr: AggregateExpr,
    { range: { startMs, endMs, stepMs }, histogramUse }: Scope,
    joins: Pick<Fragment, 'sides' | 'dependency'> = {},
  ): Expr {
    const { span } = expr;
    const text = this.#options.text?.slice(span.start, span.end) ?? printExpr(seriesOfEvery(expr) ?? expr);
    const fragment = {
      id: this.fragments.length + 1,
      text,
      expr,
      startMs,
      endMs,
      stepMs,
      histogramUse,
      ...joins,
    };
    this.fragments.push(fragment);
    return { kind: 'remote', span, fragment };
  }

  /**
   * Pushes an expression down without an aggregation. A selector stays, since its request already limits the samples. So does a
   * label function, which does not shrink the result.
   */
  #pushSeries(expr: Expr, scope: Scope): Expr | undefined {
    if (expr.kind !== 'call' && expr.kind !== 'binary' && expr.kind !== 'unary') return undefined;
    const { startMs, endMs, stepMs } = scope.range;
    if (startMs !== endMs && stepMs < sparseStepMs) return undefined;
    const every = everySeries(expr);
    return (perSeriesRefusal(expr, setsNone) ?? this.#refusal(expr, scope)) === undefined
      ? this.#push(every, scope)
      : this.#pushLocalJoins(every, scope);
  }

  /** The reason why an otherwise pushable expression cannot be pushed down in this scope. */
  #refusal(expr: Expr, { range }: Scope): string | undefined {
    if (range !== this.#range && namesQueryRange(expr))
      return 'it is inside a subquery, and names the range of the query';
    const isPlaced = this.#options.canPush?.(selectorsOf(expr)) !== false;
    return isPlaced ? undefined : 'its series cannot be evaluated per shard';
  }

  /** Undefined if the subquery has no steps or they cannot be determined. */
  #stepsInside(expr: SubqueryExpr, outer: QueryRange): QueryRange | undefined {
    const { subqueryStepMs = 0 } = this.#options;
    if (expr.step === undefined && subqueryStepMs === 0) return undefined;
    try {
      const grid = gridOf(outer.startMs, outer.endMs, outer.stepMs);
      const { startMs, endMs, stepMs } = subqueryGrid(expr, grid, queryTimes(this.#range), subqueryStepMs);
      return endMs === undefined ? undefined : { startMs, endMs, stepMs };
    } catch (error) {
      if (error instanceof QueryError) return undefined;
      throw error;
    }
  }
}
