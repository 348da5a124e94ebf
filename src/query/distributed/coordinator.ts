/**
 * Runs one query over the cluster: parses it, pushes down eligible aggregations as text, merges the partial aggregates,
 * fetches raw series for the rest, and computes the result.
 */
import { type Clock, inSlices, Pace } from '../../lib/base/index.ts';
import { type PartialResponse, StaleTableError } from '../../lib/model/index.ts';
import { type Charge, hasSyntaxNewIn011, MemoryScope, SeriesApartError } from '../../lib/promql/index.ts';
import {
  type DistributedPlan,
  decodePartialInSteps,
  distribute,
  type Engine,
  type EngineLimits,
  type Expr,
  evaluatePartial,
  explain,
  type Fragment,
  finishPartial,
  mergePartials,
  type PartialAggregate,
  QueryError,
  QueryProfile,
  type QueryRange,
  type QueryResult,
  type RemoteResult,
  reportedLabels,
  type Sources,
  selectorsOf,
} from '../promql/index.ts';
import { withBroadcastSides } from './broadcast_sides.ts';
import { isCacheable } from './cache/cacheable.ts';
import { ClusterStorage, ReplicasStorage } from './cluster_storage.ts';
import type { CoordinatedResult } from './coordinated_result.ts';
import { type ExternalSeries, withExternal } from './external_series.ts';
import { type Attempt, FanOut } from './fan_out.ts';
import { assertAcceptable, Gaps } from './missing.ts';
import { NodeCalls } from './node_calls.ts';
import { ExecuteKind, encodePartialRequest } from './payload.ts';
import { MisplacedSeriesError } from './placement_check.ts';
import { type Period, PlacementPeriods } from './placement_periods.ts';
import { plannedReads } from './planned_reads.ts';
import { PushdownRefusedError, refusedJoins, throwForPlan } from './refused_pushdown.ts';
import type { Replicas, SeriesPlacement } from './replicas.ts';
import { type RuleRound, SharedFragments } from './shared_fragments.ts';
import { appended } from './split_range.ts';

/** Maximum retries of a query after placement rule changes. */
const placementChangesMax = 8;

const oneShardEach: SeriesPlacement = { since: 0, mixed: [] };

export interface CoordinatedQuery {
  readonly expr: string;
  readonly range: QueryRange & { readonly instant: boolean };
  readonly limits: EngineLimits;
  /** The default subquery step: the global evaluation interval. */
  readonly subqueryStepMs: number;
  readonly partialResponse: PartialResponse;
  /** Counts the samples of each step. Default false. */
  readonly countsSteps?: boolean;
  /** Returns the query plan with statistics per operator. Default false. */
  readonly explains?: boolean;
  /** Returns statistics per node. Default false. */
  readonly tellsNodes?: boolean;
  /** Joined with the cluster's series, so nothing is pushed down. */
  readonly external?: ExternalSeries | undefined;
  readonly round?: RuleRound | undefined;
}

/** Kinds of pushdown that are disabled if the data turns out not to allow them. */
interface Permissions {
  readonly setLabels: boolean;
  readonly broadcast: boolean;
  readonly nest: boolean;
  readonly checkJoins: boolean;
}

export class Coordinator {
  readonly #engine: Engine;
  readonly #replicas: Replicas;
  readonly #clock: Clock;

  constructor(engine: Engine, replicas: Replicas, clock: Clock) {
    this.#engine = engine;
    this.#replicas = replicas;
    this.#clock = clock;
  }

  /** Rejects with QueryError (parse, limits, time), what `Replicas.assignment` throws, IncompleteResultError, or the signal's reason. */
  async run(query: CoordinatedQuery, signal: AbortSignal): Promise<CoordinatedResult> {
    // Checked first, so that the engine does not wrap it as an error of the expression.
    this.#replicas.assignment();
    const parsed = this.#engine.parse(query.expr);
    const startMs = this.#clock.monotonicMs();
    const checkJoins = !refusedJoins.has(parsed, startMs);
    const may = { setLabels: true, nest: true, broadcast: true, checkJoins };
    for (let changes = 0; ; changes++) {
      const placement = this.#replicas.placement?.() ?? oneShardEach;
      // A query that ran while the placement rules changed may have seen some series twice.
      const isRight = (): boolean =>
        changes >= placementChangesMax ||
        signal.aborted ||
        (this.#replicas.placement?.() ?? oneShardEach).since === placement.since;
      try {
        const result = await this.#runPeriods(query, parsed, placement, may, signal);
        if (checkJoins && !may.checkJoins) refusedJoins.add(parsed, startMs);
        if (isRight()) return result;
      } catch (error) {
        if (error instanceof SeriesApartError && may.setLabels) may.setLabels = false;
        else if (error instanceof PushdownRefusedError) may[error.pushdown] = false;
        else if (isRight()) throw error;
      }
    }
  }

  async #runPeriods(
    query: CoordinatedQuery,
    parsed: Expr,
    placement: SeriesPlacement,
    may: Permissions,
    signal: AbortSignal,
  ): Promise<CoordinatedResult> {
    const { range, limits, subqueryStepMs } = query;
    const reads =
      placement.mixed.length === 0
        ? []
        : await plannedReads(this.#engine, parsed, range, { limits, subqueryStepMs });
    const isDivisible = reads.length > 0 && query.countsSteps !== true && isCacheable(parsed);
    const periods = new PlacementPeriods(placement, parsed, reads, range, isDivisible);
    let result: CoordinatedResult | undefined;
    for (let { startMs } = range; ;) {
      const period = periods.from(startMs);
      const { endMs } = period;
      try {
        const ofPeriod = { ...query, range: { ...range, startMs, endMs } };
        const part = await this.#run(ofPeriod, period, placement, may, signal);
        result =
          result === undefined
            ? part
            : await inSlices(
                appended(result, withHeading(part, startMs), limits.memoryMax ?? 0),
                new Pace(this.#clock, signal),
              );
        if (endMs === range.endMs) return result;
        startMs = endMs + range.stepMs;
      } catch (error) {
        if (!(error instanceof MisplacedSeriesError)) throw error;
        periods.correct(period, error.misplaced);
      }
    }
  }

  async #run(
    query: CoordinatedQuery,
    { liesWhole, check }: Period,
    placement: SeriesPlacement,
    may: Permissions,
    signal: AbortSignal,
  ): Promise<CoordinatedResult> {
    const gaps = new Gaps();
    const calls =
      query.explains === true || query.tellsNodes === true ? new NodeCalls(this.#clock) : undefined;
    const fanOut = new FanOut(this.#replicas, gaps, calls, check);
    const parsed = this.#engine.parse(query.expr);
    const options = {
      limits: query.limits,
      text: query.expr,
      subqueryStepMs: query.subqueryStepMs,
      countsSteps: query.countsSteps === true,
    };
    const mayHaveOlderNodes = this.#replicas.mayHaveOlderNodes === true;
    const isUnderstood = !mayHaveOlderNodes || !hasSyntaxNewIn011(query.expr);
    const plan = planOf(parsed, query, isUnderstood ? liesWhole : () => false, placement, may);
    const fragments = new SharedFragments(plan.fragments, gaps, placement.since, query.round);
    const profile = query.explains === true ? new QueryProfile(this.#clock) : undefined;
    const charge = this.#engine.memoryFor(query.limits);
    const evaluate = (expr: Expr, abort: AbortSignal): Promise<QueryResult> =>
      this.#engine
        .evaluate(expr, query.range, sources, abort, { ...options, charge, ...(profile && { profile }) })
        .catch(throwUnwrapped);
    const paceOf = (abort: AbortSignal): Pace => new Pace(this.#clock, abort, query.limits.isEssential);
    const compute = async (fragment: Fragment, abort: AbortSignal): Promise<RemoteResult> => {
      const memory = new MemoryScope(charge);
      const selections = selectorsOf(fragment.expr).map(({ matchers }) => matchers);
      const fetch = (sides: Uint8Array[]): Promise<PartialAggregate> =>
        fanOut.underOneTable(abort, selections, (attempt) =>
          this.#fetch(
            { ...fragment, keepsTypeLabels: mayHaveOlderNodes },
            sides,
            attempt,
            query,
            memory.charge,
            abort,
          ),
        );
      const partial = await withBroadcastSides(fragment, (side) => evaluate(side, abort), fetch);
      return finishPartial(partial, fragment, paceOf(abort), query.expr).finally(() => memory.resize(0));
    };
    const sources: Sources = {
      storage: withExternal(
        fragments.storage(new ClusterStorage(fanOut, query.limits, liesWhole)),
        query.external,
      ),
      remote: fragments.source(compute, paceOf),
    };
    const result = await evaluate(plan.expr, signal).catch((error: unknown) => throwForPlan(error, plan));
    const missing = gaps.missing();
    assertAcceptable(missing, query.partialResponse);
    const gapWarnings = missing.warnings;
    return {
      value: result.value,
      infos: result.infos,
      warnings: [...gapWarnings, ...(query.external?.warnings ?? []), ...result.warnings],
      isUnsettled: gaps.isUnsettled,
      isIncomplete: gapWarnings.length > 0,
      stats: result.stats,
      ...(calls === undefined ? {} : { nodes: calls.list }),
      ...(profile === undefined
        ? {}
        : { explain: `${explain(plan, query.expr, profile)}\n\n${calls}`.trimEnd() }),
    };
  }

  /** Fetches partial aggregates of whole shards. Moving shards are aggregated here, from raw series. */
  async #fetch(
    fragment: Fragment,
    sides: Uint8Array[],
    attempt: Attempt,
    { limits, subqueryStepMs, countsSteps = false }: CoordinatedQuery,
    charge: Charge,
    signal: AbortSignal,
  ): Promise<PartialAggregate> {
    const options = { subqueryStepMs, countsSteps, sides, reportedLabels: reportedLabels(fragment) };
    const request = {
      kind: ExecuteKind.Partial,
      text: fragment.text,
      payload: (tableVersion: number): Uint8Array =>
        encodePartialRequest(
          { tableVersion, deadlineMs: limits.timeoutMs, tellsShards: attempt.calls !== undefined },
          { ...fragment, expr: fragment.text, ...limits, ...options },
        ),
    };
    const { whole, scattered } = attempt.assignment;
    // This thread's shards are aggregated here too, which avoids a message and encoding the state.
    const { near, far } = attempt.split(whole);
    const storage = new ReplicasStorage(attempt, [...scattered, ...near], limits);
    const [payloads, here] = await Promise.all([
      attempt.ask(far, request, signal),
      evaluatePartial(this.#engine, fragment.text, fragment, storage, signal, {
        ...options,
        limits,
        charge,
        addsDefault: true,
      }).catch(throwUnwrapped),
    ]);
    attempt.tellNear([...scattered, ...near], fragment.text, here.samples);
    const pace = new Pace(this.#clock, signal, limits.isEssential);
    let merged = here;
    for (const payload of payloads) {
      // That worker has no series for the fragment.
      if (payload.length === 0) continue;
      merged = await mergePartials(merged, await inSlices(decodePartialInSteps(payload, here), pace), pace);
      if (pace.due) await pace.pause();
    }
    return merged;
  }
}

function planOf(
  parsed: Expr,
  query: CoordinatedQuery,
  liesWhole: Period['liesWhole'],
  { rules = [], shardOf }: SeriesPlacement,
  may: Permissions,
): DistributedPlan {
  return distribute(parsed, query.range, {
    text: query.expr,
    subqueryStepMs: query.subqueryStepMs,
    canPush: (selectors) =>
      query.external === undefined && selectors.every(({ matchers }) => liesWhole(matchers)),
    maySet: (label) =>
      may.setLabels && !['job', 'instance', ...rules.flatMap(({ labels }) => labels)].includes(label),
    broadcasts: may.broadcast,
    checksJoins: may.checkJoins,
    nestsUnder: may.nest && shardOf !== undefined ? rules : undefined,
  });
}

function withHeading(result: CoordinatedResult, startMs: number): CoordinatedResult {
  if (result.explain === undefined) return result;
  const heading = `from ${new Date(startMs).toISOString()}, because placement labels changed:`;
  return { ...result, explain: `${heading}\n${result.explain}` };
}

/** The engine wraps a table change as an evaluation error, but it must be retried. */
function throwUnwrapped(error: unknown): never {
  throw error instanceof QueryError && error.cause instanceof StaleTableError ? error.cause : error;
}
