/**
 * Divides a query's steps at changes of placement. Time alone cannot tell which rule placed a sample, since old samples
 * can be written at any moment. So each period assumes one rule per job, the shards check it (placement_check.ts), and a
 * failed check corrects the periods. Only steps that read samples of two rules need raw series.
 */
import type { Matcher } from '../../lib/model/index.ts';
import type { Expr, JobRule, QueryRange, SelectRequest } from '../promql/index.ts';
import type { Misplaced, PlacementCheck } from './placement_check.ts';
import type { MixedJob, SeriesPlacement } from './replicas.ts';

/** Writers adopt a rule at slightly different sample times. Allowing for that saves failed checks. */
const slackMs = 60_000;
/** After so many failed checks, the rest of the query assumes nothing. */
const failuresMax = 6;

/** Whether all series that pass the matchers are whole in one shard each, as far as the query reads them. */
export type LiesWhole = (matchers: readonly Matcher[]) => boolean;

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
  /** Holds only if the check passes. */
  readonly liesWhole: LiesWhole;
  readonly check: PlacementCheck | undefined;
}

type Read = Pick<SelectRequest, 'matchers' | 'fromMs' | 'toMs'>;

interface JobState extends MixedJob {
  /** The selectors that reach back to its mixed samples. */
  readonly selectors: ReadonlySet<string>;
  /** A step reads the job's samples from `backMs` before it until `aheadMs` after it. */
  readonly backMs: number;
  readonly aheadMs: number;
  change: Change | undefined;
}

/** Samples before this range are assumed to be placed without a rule, and those after it by the current rule. */
interface Change {
  fromMs: number;
  toMs: number;
}

/** What failed checks have shown, by query and job, so that a rule or a dashboard does not fail them again each time. */
const learned = new WeakMap<Expr, { readonly since: number; readonly changes: Map<string, Change> }>();

function changesOf(query: Expr, since: number): Map<string, Change> {
  const known = learned.get(query);
  if (known?.since === since) return known.changes;
  const changes = new Map<string, Change>();
  learned.set(query, { since, changes });
  return changes;
}

const maySelect = (matchers: readonly Matcher[], job: string): boolean =>
  matchers.every((matcher) => matcher.name !== 'job' || matcher.matches(job));

export class PlacementPeriods {
  readonly #jobs: JobState[];
  readonly #range: QueryRange;
  readonly #shardOf: SeriesPlacement['shardOf'];
  readonly #isDivisible: boolean;
  readonly #changes: Map<string, Change>;
  #failures = 0;

  /** `reads` are those of the whole range. A query is divisible if no step's result depends on the range. */
  constructor(
    { mixed, shardOf, since }: SeriesPlacement,
    query: Expr,
    reads: readonly Read[],
    range: QueryRange,
    isDivisible: boolean,
  ) {
    this.#changes = changesOf(query, since);
    this.#range = range;
    this.#shardOf = shardOf;
    this.#isDivisible = isDivisible;
    this.#jobs = mixed.flatMap((one) => {
      const own = reads.filter(({ matchers }) => maySelect(matchers, one.job));
      const fromMs = Math.min(...own.map((read) => read.fromMs));
      if (fromMs > one.mixedUntilMs) return [];
      const toMs = Math.max(...own.map((read) => read.toMs));
      const selectors = new Set(
        own.flatMap((read) => (read.fromMs > one.mixedUntilMs ? [] : read.matchers.join())),
      );
      return [
        {
          ...one,
          change: this.#changes.get(one.job),
          selectors,
          backMs: range.startMs - fromMs,
          aheadMs: toMs - this.#stepUntil(range.endMs),
        },
      ];
    });
  }

  /** The longest period that begins with this step. */
  from(startMs: number): Period {
    const lastStepMs = this.#stepUntil(this.#range.endMs);
    const shardOf = this.#failures < failuresMax ? this.#shardOf : undefined;
    const rules: JobRule[] = [];
    const unknown: JobState[] = [];
    let { endMs } = this.#range;
    for (const state of this.#jobs) {
      const { labels, untilMs } = assumptionAt(state, startMs);
      const endsEarly = untilMs < lastStepMs;
      if (shardOf !== undefined && endsEarly && this.#isDivisible)
        endMs = Math.min(endMs, this.#stepUntil(untilMs));
      if (shardOf === undefined || labels === undefined || (endsEarly && !this.#isDivisible))
        unknown.push(state);
      else rules.push({ job: state.job, labels });
    }
    return {
      startMs,
      endMs,
      liesWhole: (matchers) => !unknown.some(({ selectors }) => selectors.has(matchers.join())),
      check: shardOf !== undefined && rules.length > 0 ? { rules, shardOf } : undefined,
    };
  }

  /** Takes note that the period's check has failed. */
  correct({ check }: Period, { job, fromMs, toMs }: Misplaced): void {
    this.#failures++;
    const state = this.#jobs.find((one) => one.job === job);
    if (state === undefined) return;
    const { changedMs = toMs } = state;
    state.change ??= { fromMs: changedMs - slackMs, toMs: changedMs };
    this.#changes.set(job, state.change);
    const wasCurrent = check?.rules.find((rule) => rule.job === job)?.labels === state.labels;
    if (!wasCurrent) state.change.fromMs = Math.min(state.change.fromMs, fromMs - slackMs);
    else if (toMs > state.change.toMs) state.change.toMs = toMs + slackMs;
  }

  #stepUntil(timeMs: number): number {
    const { startMs, endMs, stepMs } = this.#range;
    return startMs === endMs ? startMs : timeMs - ((timeMs - startMs) % stepMs);
  }
}

/** The labels that are assumed to place what a step reads, if there are any such, and until when that holds for later steps. */
function assumptionAt(
  { labels, change, backMs, aheadMs }: JobState,
  timeMs: number,
): { labels: readonly string[] | undefined; untilMs: number } {
  if (change === undefined || timeMs - backMs > change.toMs)
    return { labels, untilMs: Number.POSITIVE_INFINITY };
  if (timeMs + aheadMs < change.fromMs) return { labels: [], untilMs: change.fromMs - aheadMs - 1 };
  return { labels: undefined, untilMs: change.toMs + backMs };
}
