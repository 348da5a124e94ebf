/**
 * Computes a fragment once if it occurs several times: in one query, as in `sum(x) / (sum(x) + sum(y))`, or in the rules of one
 * evaluation of a group.
 */
import { inSlices, type Pace } from '../../lib/base/index.ts';
import { labelSetBytes, metricNameLabel } from '../../lib/model/index.ts';
import {
  copySeries,
  type Fragment,
  printExpr,
  type RemoteResult,
  type RemoteSource,
  selectorsOf,
  vectorBytes,
  walk,
} from '../promql/index.ts';
import type { Gaps } from './missing.ts';

/** One evaluation of a rule group. Its queries have the same time and scope, and results are kept no longer than this object. */
export interface RuleRound {
  /** The same object in every evaluation of the group. */
  readonly group: object;
  /** The metric names that its rules have written so far. */
  readonly written: readonly string[];
}

/** For the results that wait for a later rule. */
const keptBytesMax = 32 << 20;

interface Entry {
  readonly result: Promise<RemoteResult>;
  /** Of the query that computes it. */
  readonly gaps: Gaps;
  /** The length of `written` when it began. */
  readonly writes: number;
}

class Pool {
  readonly entries = new Map<string, Entry>();
  bytes = 0;
  /** How many queries have each fragment text in this evaluation, and had it in the group's previous one. */
  readonly uses = new Map<string, number>();
  usesBefore: ReadonlyMap<string, number> | undefined;
}

const poolByRound = new WeakMap<RuleRound, Pool>();
const usesByGroup = new WeakMap<object, ReadonlyMap<string, number>>();

function poolOf(round: RuleRound): Pool {
  let pool = poolByRound.get(round);
  if (pool !== undefined) return pool;
  pool = new Pool();
  pool.usesBefore = usesByGroup.get(round.group);
  usesByGroup.set(round.group, pool.uses);
  poolByRound.set(round, pool);
  return pool;
}

/** Printing ignores the layout, but omits broadcast sides. */
const textOf = ({ expr, text, sides }: Fragment): string => (sides === undefined ? printExpr(expr) : text);

function mayRead({ expr }: Fragment, metrics: readonly string[]): boolean {
  let reads = selectorsOf(expr).some(({ matchers }) =>
    metrics.some((metric) =>
      matchers.every((matcher) => matcher.name !== metricNameLabel || matcher.matches(metric)),
    ),
  );
  walk(expr, (node) => {
    if (node.kind === 'remote') reads ||= mayRead(node.fragment, metrics);
  });
  return reads;
}

/** For one run of a query's plan. */
export class SharedFragments {
  /** Only of the fragments that are expected more than once. */
  readonly #keys = new Map<Fragment, string>();
  readonly #pool: Pool;
  readonly #gaps: Gaps;
  readonly #written: readonly string[];

  /** `placedSince` is the version of the placement rules. A result from before they changed may count a series twice. */
  constructor(fragments: readonly Fragment[], gaps: Gaps, placedSince: number, round?: RuleRound) {
    this.#gaps = gaps;
    this.#written = round?.written ?? [];
    this.#pool = round === undefined ? new Pool() : poolOf(round);
    if (round === undefined && fragments.length < 2) return;
    const { uses, usesBefore } = this.#pool;
    for (const [text, same] of Map.groupBy(fragments, textOf)) {
      uses.set(text, (uses.get(text) ?? 0) + 1);
      if (same.length === 1 && (usesBefore?.get(text) ?? 0) < 2) continue;
      // Inside a subquery the same text has other steps.
      for (const one of same)
        this.#keys.set(
          one,
          `${placedSince} ${one.startMs} ${one.endMs} ${one.stepMs} ${one.histogramUse} ${text}`,
        );
    }
  }

  /** Gives the results of `compute`, each time with columns that the caller may overwrite. */
  source(compute: RemoteSource['fetch'], paceOf: (signal: AbortSignal) => Pace): RemoteSource {
    return {
      fetch: (fragment, signal) =>
        this.#get(
          fragment,
          () => compute(fragment, signal),
          () => paceOf(signal),
        ),
    };
  }

  async #get(
    fragment: Fragment,
    compute: () => Promise<RemoteResult>,
    pace: () => Pace,
  ): Promise<RemoteResult> {
    const key = this.#keys.get(fragment);
    if (key === undefined) return compute();
    const known = this.#pool.entries.get(key);
    const isCurrent = known !== undefined && !mayRead(fragment, this.#written.slice(known.writes));
    const result = await (isCurrent ? this.#reuse(known) : this.#begin(key, compute));
    if (result === undefined) return compute();
    const series = await inSlices(copySeries(result.matrix.series), pace());
    return { ...result, matrix: { ...result.matrix, series } };
  }

  async #begin(key: string, compute: () => Promise<RemoteResult>): Promise<RemoteResult> {
    const pool = this.#pool;
    const entry = { result: compute(), gaps: this.#gaps, writes: this.#written.length };
    pool.entries.set(key, entry);
    const result = await entry.result;
    const { series } = result.matrix;
    const bytes = series.reduce((sum, { labels }) => sum + labelSetBytes(labels), vectorBytes(series));
    if (pool.bytes + bytes > keptBytesMax) pool.entries.delete(key);
    else pool.bytes += bytes;
    return result;
  }

  /** Undefined if the result depends on its query: that has failed or lacks shards, or annotations point into its text. */
  async #reuse({ result, gaps }: Entry): Promise<RemoteResult | undefined> {
    const isOwn = gaps === this.#gaps;
    const found = await (isOwn ? result : result.catch(() => undefined));
    if (found === undefined || found.warnings.length + found.infos.length > 0) return undefined;
    return isOwn || gaps.isEmpty ? found : undefined;
  }
}
