/** The ordinary queries and lookups of one Explore request. They share its scope, deadline and cancellation. */
import { type Clock, Pace } from '../../lib/base/index.ts';
import { Labels, type Matcher } from '../../lib/model/index.ts';
import { type Expr, type MatrixSeries, QueryTimeoutError, type QueryValue } from '../promql/index.ts';
import type { LookupSpec, Lookups, Queries, QuerySpec } from '../serving/index.ts';
import type { ExploreSpec, Range } from './types.ts';

export interface ExploreDeps {
  readonly queries: Pick<Queries, 'run' | 'parse' | 'plannedReads'>;
  readonly lookups: Pick<Lookups, 'answer'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Both ends are inclusive. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The rest of the timeout is left for responding with what was found. */
const timeoutShare = 0.9;
const intervalSeriesMax = 3;
const intervalWindow = '30m';

export const instantAt = (timeMs: number): Range => ({
  startMs: timeMs,
  endMs: timeMs,
  stepMs: 1,
  instant: true,
});

export const selectorText = (matchers: readonly (Matcher | string)[]): string => `{${matchers.join(', ')}}`;

function seriesOf(value: QueryValue): readonly MatrixSeries[] {
  if (value.type === 'matrix') return value.series;
  if (value.type === 'string') return [];
  const timestamps = Float64Array.of(value.timestampMs);
  if (value.type === 'scalar')
    return [{ labels: Labels.empty, timestamps, values: Float64Array.of(value.value) }];
  return value.labels.map((labels, at) => ({
    labels,
    timestamps,
    values: value.values.subarray(at, at + 1),
  }));
}

export class Reader {
  readonly warnings: Set<string> = new Set();
  readonly pace: Pace;
  readonly lookbackMs: number;
  readonly #spec: Omit<ExploreSpec, 'task'>;
  readonly #deps: ExploreDeps;
  readonly #deadlineMs: number;

  constructor({ task: _, ...spec }: ExploreSpec, deps: ExploreDeps) {
    this.#spec = spec;
    this.#deps = deps;
    this.#deadlineMs = deps.clock.monotonicMs() + timeoutShare * spec.limits.timeoutMs;
    this.pace = new Pace(deps.clock, deps.signal);
    this.lookbackMs = spec.limits.lookbackMs;
  }

  /** Throws ParseError. */
  parse(text: string): Expr {
    return this.#deps.queries.parse(text);
  }

  /** Throws if the request is cancelled or out of time. */
  #timeLeftMs(): number {
    this.#deps.signal.throwIfAborted();
    const leftMs = Math.floor(this.#deadlineMs - this.#deps.clock.monotonicMs());
    if (leftMs <= 0) throw new QueryTimeoutError('expression evaluation');
    return leftMs;
  }

  #querySpec(expr: string, { startMs, endMs, stepMs, instant }: Range): QuerySpec {
    const limits = { ...this.#spec.limits, timeoutMs: this.#timeLeftMs() };
    // These queries are not repeated, so they would only displace others from the result cache.
    return { ...this.#spec, expr, startMs, endMs, stepMs, instant, limits, seriesMax: 0, isFresh: true };
  }

  async query(expr: string, range: Range): Promise<readonly MatrixSeries[]> {
    const { value, warnings } = await this.#deps.queries.run(this.#querySpec(expr, range), this.#deps.signal);
    // PromQL annotations are about queries that the user has not written.
    for (const warning of warnings) if (!warning.startsWith('PromQL ')) this.warnings.add(warning);
    return seriesOf(value);
  }

  /** The time that an expression with one selector reads. */
  async periodRead(expr: string, range: Range): Promise<Period> {
    const [read] = await this.#deps.queries.plannedReads(this.#querySpec(expr, range));
    return { fromMs: read?.fromMs ?? range.startMs, toMs: read?.toMs ?? range.endMs };
  }

  async #lookup<T>(
    spec: Pick<LookupSpec, 'what' | 'label' | 'limit'>,
    matchers: readonly Matcher[],
    period: Period,
  ): Promise<T[]> {
    this.#timeLeftMs();
    const selectors = matchers.length === 0 ? [] : [selectorText(matchers)];
    const { data, warnings } = await this.#deps.lookups.answer(
      { ...this.#spec, ...spec, ...period, selectors },
      this.#deps.signal,
    );
    for (const warning of warnings) if (!warning.endsWith('due to limit')) this.warnings.add(warning);
    return JSON.parse(new TextDecoder().decode(data));
  }

  series(matchers: readonly Matcher[], period: Period, limit: number): Promise<Record<string, string>[]> {
    return this.#lookup({ what: 'series', label: '', limit }, matchers, period);
  }

  labelNames(matchers: readonly Matcher[], period: Period, limit: number): Promise<string[]> {
    return this.#lookup({ what: 'labelNames', label: '', limit }, matchers, period);
  }

  labelValues(label: string, matchers: readonly Matcher[], period: Period, limit: number): Promise<string[]> {
    return this.#lookup({ what: 'labelValues', label, limit }, matchers, period);
  }

  /** The median distance between the raw samples of a few series before `toMs`. Undefined if none has two. */
  async sampleIntervalMs(matchers: readonly Matcher[], period: Period): Promise<number | undefined> {
    const gaps: number[] = [];
    const recent = { ...period, fromMs: Math.max(period.fromMs, period.toMs - this.lookbackMs) };
    const some = await this.series(matchers, recent, intervalSeriesMax);
    for (const labels of some.length > 0 ? some : await this.series(matchers, period, intervalSeriesMax)) {
      const selector = selectorText(
        Object.entries(labels).map((pair) => pair.map((text) => JSON.stringify(text)).join('=')),
      );
      for (const window of [intervalWindow, `${period.toMs - period.fromMs + 1}ms`]) {
        const [one] = await this.query(`${selector}[${window}]`, instantAt(period.toMs));
        const times = one?.timestamps.subarray(-100) ?? [];
        for (let at = 1; at < times.length; at++)
          gaps.push((times[at] as number) - (times[at - 1] as number));
        if (times.length > 1) break;
      }
    }
    const median = gaps.sort((a, b) => a - b)[gaps.length >> 1];
    return median && (1000 * Math.round(median / 1000) || median);
  }
}
