/**
 * Computes a fragment once if it occurs several times: in one query, as in `sum(x) / (sum(x) + sum(y))`, or in the rules of one
 * evaluation of a group. The rules of one batch share their raw selections too.
 */
import { inSlices, type Pace } from '../../lib/base/index.ts';
import { labelSetBytes, metricNameLabel, type SeriesColumns } from '../../lib/model/index.ts';
import {
  bytesOfSeries,
  copySeries,
  type Fragment,
  printExpr,
  type RemoteResult,
  type RemoteSource,
  type SelectRequest,
  type Storage,
  selectorsOf,
  unwrapParens,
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

interface Entry<T> {
  readonly result: Promise<T>;
  /** The gaps of the query that computes the result. */
  readonly gaps: Gaps;
  /** The length of `written` when it began. */
  readonly writes: number;
}

/** One use of a result that may be shared. */
interface Use<T> {
  readonly entries: Map<string, Entry<T>>;
  readonly key: string;
  readonly compute: () => Promise<T>;
  /** Takes the metrics of the rules that have been evaluated since. */
  readonly isOutdatedBy: (metrics: readonly string[]) => boolean;
  readonly bytesOf: (result: T) => number;
  /** Default true. */
  readonly isReusable?: (result: T) => boolean;
}

class Pool {
  readonly fragments = new Map<string, Entry<RemoteResult>>();
  readonly selections = new Map<string, Entry<readonly SeriesColumns[]>>();
  bytes = 0;
  /** How many queries have each fragment or selection in this evaluation, and had it in the group's previous one. */
  readonly uses = new Map<string, number>();
  usesBefore: ReadonlyMap<string, number> | undefined;

  /** Counts a use, and returns whether the previous evaluation had several. */
  isRepeated(text: string): boolean {
    this.uses.set(text, (this.uses.get(text) ?? 0) + 1);
    return (this.usesBefore?.get(text) ?? 0) > 1;
  }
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
const textOf = ({ expr, text, sides }: Fragment): string =>
  sides === undefined ? printExpr({ ...expr, expr: unwrapParens(expr.expr) }) : text;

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
  readonly #round: RuleRound | undefined;
  readonly #placedSince: number;

  /** `placedSince` is the version of the placement rules. A result from before they changed may count a series twice. */
  constructor(fragments: readonly Fragment[], gaps: Gaps, placedSince: number, round?: RuleRound) {
    this.#gaps = gaps;
    this.#round = round;
    this.#placedSince = placedSince;
    this.#pool = round === undefined ? new Pool() : poolOf(round);
    if (round === undefined && fragments.length < 2) return;
    for (const [text, same] of Map.groupBy(fragments, textOf)) {
      if (!this.#pool.isRepeated(text) && same.length === 1) continue;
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
      fetch: async (fragment, signal) => {
        const key = this.#keys.get(fragment);
        if (key === undefined) return compute(fragment, signal);
        const result = await this.#get({
          entries: this.#pool.fragments,
          key,
          compute: () => compute(fragment, signal),
          isOutdatedBy: (metrics) => mayRead(fragment, metrics),
          bytesOf: ({ matrix: { series } }) =>
            series.reduce((sum, { labels }) => sum + labelSetBytes(labels), vectorBytes(series)),
          // Annotations point into the text of the query that computed it.
          isReusable: ({ warnings, infos }) => warnings.length + infos.length === 0,
        });
        const series = await inSlices(copySeries(result.matrix.series), paceOf(signal));
        return { ...result, matrix: { ...result.matrix, series } };
      },
    };
  }

  /** Parts are not shared, since they reuse their memory. */
  storage(inner: Storage): Storage {
    if (this.#round === undefined) return inner;
    return {
      select: (request, signal) => this.#select(request, () => inner.select(request, signal)),
      parts: (plan) => inner.parts?.(plan) ?? [],
    };
  }

  #select(
    request: SelectRequest,
    compute: () => Promise<readonly SeriesColumns[]>,
  ): Promise<readonly SeriesColumns[]> {
    const { matchers, fromMs, toMs, newestAt, sampled, fold, unneeded } = request;
    const text = `{${matchers.join()}} ${toMs - fromMs} ${unneeded}`;
    if (fold !== undefined || !this.#pool.isRepeated(text)) return compute();
    return this.#get({
      entries: this.#pool.selections,
      key: JSON.stringify([this.#placedSince, toMs, newestAt, sampled, text]),
      compute,
      // Only the rules of one batch start together, so that all selectors of a query see the same scrapes.
      isOutdatedBy: (metrics) => metrics.length > 0,
      bytesOf: bytesOfSeries,
    });
  }

  /** Another query's result is not used if that query has failed or lacks shards. */
  async #get<T>(use: Use<T>): Promise<T> {
    const written = this.#round?.written ?? [];
    const known = use.entries.get(use.key);
    if (known === undefined || use.isOutdatedBy(written.slice(known.writes)))
      return this.#begin(use, written.length);
    const isOwn = known.gaps === this.#gaps;
    const found = await (isOwn ? known.result : known.result.catch(() => undefined));
    const isGood = found !== undefined && use.isReusable?.(found) !== false && (isOwn || known.gaps.isEmpty);
    return isGood ? found : use.compute();
  }

  async #begin<T>({ entries, key, compute, bytesOf }: Use<T>, writes: number): Promise<T> {
    const entry = { result: compute(), gaps: this.#gaps, writes };
    entries.set(key, entry);
    const result = await entry.result;
    const bytes = bytesOf(result);
    if (this.#pool.bytes + bytes > keptBytesMax) entries.delete(key);
    else this.#pool.bytes += bytes;
    return result;
  }
}
