/** Reads one metric in the way that suits its type, and finds its changes. */
import { inSlices, type Steps } from '../../../lib/base/index.ts';
import {
  formatDuration,
  isValidMetricName,
  type Labels,
  Matcher,
  MatchType,
  metadataLabels,
  metricNameLabel,
  quoteMeta,
} from '../../../lib/model/index.ts';
import type { MatrixSeries } from '../../promql/index.ts';
import { type Reader, selectorText } from '../reader.ts';
import type { Change, Measure, Range } from '../types.ts';
import { stepsOf, timeOf } from './grid.ts';
import { type ChangedPart, changedParts, type Row } from './parts.ts';
import { changedPresence, type Lifetime } from './presence.ts';
import { sourceLabels } from './ranking.ts';
import { scoreMin } from './score.ts';

export interface Metric {
  readonly name: string;
  /** A summary or classic histogram is named by its `_count`. */
  readonly type: 'counter' | 'gauge' | 'summary' | 'classic' | 'native' | 'unknown';
}

export interface Comparison {
  readonly reader: Reader;
  /** Excludes matchers on the metric name. */
  readonly matchers: readonly Matcher[];
  readonly grid: Range;
  readonly intervalMs: number;
  /** The first step of each target's `up`, by `targetOf`. */
  readonly targets: ReadonlyMap<string, number>;
  /** Aggregates a metric that is too large to be read series by series. */
  readonly isByInstance?: boolean;
}

export interface MetricChanges {
  readonly name: string;
  readonly series: number;
  /** The source labels that all its series share. */
  readonly source: ReadonlyMap<string, string>;
  /** The first step with a value. */
  readonly firstStep: number;
  readonly changes: readonly Change[];
}

/** This many events in a step count as noise for a counter that had none. */
const chanceEvents = 1;
/** The mean stands for the lower percentiles, each of which would read all buckets again. */
const quantile = 0.99;
/** A percentile is an estimate, so it replaces the mean only if it scores this much higher. */
const percentileGain = 2;
/** A few observations can move a percentile into the next bucket. */
const percentileError = 0.5;
/** A longer step averages stray samples away, so it counts as several observations. */
const observationMs = 120_000;
/** A failed scrape concerns all series of its target, so even a single one is listed. */
const scrapeObservations = 10;

type QueryOf = (more: Matcher[]) => string;

export const targetOf = (labels: Labels): string => sourceLabels.map((name) => labels.get(name)).join('\0');

function sharedSource(series: readonly MatrixSeries[]): Map<string, string> {
  const pairs = sourceLabels.map((name): [string, string] => [name, series[0]?.labels.get(name) ?? '']);
  return new Map(pairs.filter(([name, value]) => series.every(({ labels }) => labels.get(name) === value)));
}

function selectorOf(name: string, matchers: readonly Matcher[]): string {
  if (isValidMetricName(name, 'legacy')) return name + (matchers.length > 0 ? selectorText(matchers) : '');
  return selectorText([Matcher.create(MatchType.Equal, metricNameLabel, name), ...matchers]);
}

function matchersOf(labels: ChangedPart['labels']): Matcher[] {
  return Array.from(labels, ([name, values]) =>
    values.length === 1
      ? Matcher.create(MatchType.Equal, name, values[0] as string)
      : Matcher.create(MatchType.Regexp, name, values.map(quoteMeta).join('|')),
  );
}

/** Most exporters leave some counters untyped. A counter seldom falls, and then loses most of its value. */
function* onlyGrows(series: readonly MatrixSeries[]): Steps<boolean> {
  let [rises, falls, resets] = [0, 0, 0];
  for (const { values } of series) {
    for (let at = 1; at < values.length; at++) {
      const [earlier, value] = [values[at - 1] as number, values[at] as number];
      if (value > earlier) rises++;
      if (value < earlier) falls++;
      if (value < earlier / 2) resets++;
    }
    yield;
  }
  // An average spreads a reset over two steps, of which the second may lie after the range.
  return rises >= 20 * (falls + 1) && falls <= 2 * resets + 1;
}

/** Multiplies the values by their weights. */
function* weigh(rows: readonly Row[]): Steps<void> {
  for (const { values, weights } of rows) {
    for (let at = 0; at < values.length; at++) values[at] = (values[at] as number) * (weights?.[at] ?? 1);
    yield;
  }
}

/** Whether two changes of one metric may have series in common. */
function overlap(a: Change, b: Change): boolean {
  const others = new Map(Object.entries(b.labels));
  return Object.entries(a.labels).every(
    ([name, values]) => others.get(name)?.some((one) => values.includes(one)) ?? true,
  );
}

class MetricReading {
  readonly #name: string;
  readonly #comparison: Comparison;
  readonly #steps: number;
  /** Wide enough for a rate although a scrape is late. */
  readonly #windowMs: number;

  constructor(name: string, comparison: Comparison) {
    const { grid, intervalMs } = comparison;
    this.#name = name;
    this.#comparison = comparison;
    this.#steps = stepsOf(grid);
    this.#windowMs = Math.max(grid.stepMs + intervalMs, 3 * intervalMs);
  }

  async changes(type: Metric['type']): Promise<MetricChanges> {
    if (type === 'counter') return this.#counter();
    if (type !== 'gauge' && type !== 'unknown') return this.#histogram(type);
    const { reader, grid, intervalMs } = this.#comparison;
    const window = formatDuration(Math.max(grid.stepMs, 2 * intervalMs));
    // Averages of overlapping windows would make one sample last two steps.
    const func = grid.stepMs < 2 * intervalMs ? 'last_over_time' : 'avg_over_time';
    const value = (more: Matcher[]): string => `${func}(${this.#selector(more)}[${window}])`;
    const series = await this.#read(value([]), 'avg');
    if (series.some(({ histograms }) => histograms?.isEmpty === false)) return this.#histogram('native');
    if (type === 'unknown' && (await inSlices(onlyGrows(series), reader.pace))) return this.#counter();
    const weights = new Float64Array(this.#steps).fill(1);
    const rows = await inSlices(
      this.#rows(series, () => weights),
      reader.pace,
    );
    return this.#result(series, await this.#change('value', rows, (more) => `avg(${value(more)})`));
  }

  async #counter(): Promise<MetricChanges> {
    const series = await this.#read(this.#rate([]), 'sum');
    const rows = await inSlices(this.#rateRows(series), this.#comparison.reader.pace);
    return this.#result(series, await this.#change('rate', rows, (more) => `sum(${this.#rate(more)})`));
  }

  /** The rate of observations, and their mean or a percentile. */
  async #histogram(type: 'summary' | 'classic' | 'native'): Promise<MetricChanges> {
    const isNative = type === 'native';
    const { pace } = this.#comparison.reader;
    const sumName = isNative ? this.#name : this.#name.replace(/count$/, 'sum');
    const count = (more: Matcher[]): string =>
      isNative ? `histogram_count(${this.#rate(more)})` : this.#rate(more);
    const sum = (more: Matcher[]): string =>
      isNative ? `histogram_sum(${this.#rate(more)})` : this.#rate(more, sumName);
    const counts = await this.#read(count([]), 'sum');
    const rates = await inSlices(this.#rateRows(counts), pace);
    const keyOf = (labels: Labels): string => labels.without(metadataLabels).key();
    const weights = new Map(rates.map(({ labels, values }) => [keyOf(labels), values]));
    const unknown = new Float64Array(this.#steps);
    const sums = await this.#read(sum([]), 'sum');
    const weightsOf = (labels: Labels): Float64Array => weights.get(keyOf(labels)) ?? unknown;
    const means = await inSlices(this.#rows(sums, weightsOf), pace);
    let sizes = await this.#change(
      'mean',
      means,
      (more) => `sum(${sum(more)}) / sum(${count(more)})`,
      sumName,
    );
    for (const change of type === 'summary' ? [] : await this.#percentile(isNative, weightsOf)) {
      const same = sizes.filter((other) => overlap(change, other));
      if (same.every(({ score }) => score < scoreMin || change.score > percentileGain * score))
        sizes = [...sizes.filter((other) => !same.includes(other)), change];
    }
    return this.#result(counts, [
      ...(await this.#change('rate', rates, (more) => `sum(${count(more)})`)),
      ...sizes,
    ]);
  }

  /** The percentiles of single series locate a change, so that buckets stay where they are stored. The part's true percentile must confirm it. */
  async #percentile(isNative: boolean, weightsOf: (labels: Labels) => Float64Array): Promise<Change[]> {
    const { reader, grid, isByInstance } = this.#comparison;
    const name = isNative ? this.#name : this.#name.replace(/count$/, 'bucket');
    const queryOf = (more: Matcher[], ...by: string[]): string => {
      const kept = isNative ? by : [...by, 'le'];
      return `histogram_quantile(${quantile}, sum${kept.length > 0 ? ` by (${kept.join(', ')}) ` : ''}(${this.#rate(more, name)}))`;
    };
    const each = isByInstance
      ? queryOf([], 'job', 'instance')
      : `histogram_quantile(${quantile}, ${this.#rate([], name)})`;
    const rows = await inSlices(this.#rows(await reader.query(each, grid), weightsOf), reader.pace);
    await inSlices(weigh(rows), reader.pace);
    const changes: Change[] = [];
    for (const { score, labels, query } of await this.#change('percentile', rows, queryOf, name)) {
      if (score < scoreMin) continue;
      const merged = await inSlices(this.#rows(await reader.query(query, grid)), reader.pace);
      const [exact] = await this.#change('percentile', merged, () => query, name);
      if (exact !== undefined && exact.score >= scoreMin)
        changes.push({ ...exact, score: Math.min(score, exact.score), labels, quantile });
    }
    return changes;
  }

  #selector(more: readonly Matcher[], name = this.#name): string {
    return selectorOf(name, [...this.#comparison.matchers, ...more]);
  }

  #rate(more: readonly Matcher[], name = this.#name): string {
    return `rate(${this.#selector(more, name)}[${formatDuration(this.#windowMs)}])`;
  }

  #read(expr: string, aggregation: string): Promise<readonly MatrixSeries[]> {
    const { reader, grid, isByInstance } = this.#comparison;
    return reader.query(isByInstance ? `${aggregation} by (job, instance) (${expr})` : expr, grid);
  }

  #stepAt(timeMs: number | undefined): number {
    const { startMs, stepMs } = this.#comparison.grid;
    return ((timeMs as number) - startMs) / stepMs;
  }

  *#rows(series: readonly MatrixSeries[], weightsOf?: (labels: Labels) => Float64Array): Steps<Row[]> {
    const steps = this.#steps;
    const cells = new Float64Array(series.length * steps).fill(Number.NaN);
    const rows: Row[] = [];
    for (const { labels, timestamps, values: given } of series) {
      const values = cells.subarray(rows.length * steps, (rows.length + 1) * steps);
      for (let at = 0; at < given.length; at++)
        if (Number.isFinite(given[at])) values[this.#stepAt(timestamps[at])] = given[at] as number;
      rows.push(
        weightsOf === undefined ? { labels, values } : { labels, values, weights: weightsOf(labels) },
      );
      yield;
    }
    return rows;
  }

  /** Many programs create a counter at its first event, so its rate was 0 for as long as its target was there. */
  *#rateRows(series: readonly MatrixSeries[]): Steps<Row[]> {
    const rows = yield* this.#rows(series);
    const firsts = series.map(({ timestamps }) => this.#stepAt(timestamps[0]));
    if (firsts.every((first) => first === 0)) return rows;
    const since = new Map<string, number>();
    for (const [at, { labels }] of rows.entries()) {
      const target = targetOf(labels);
      const known = since.get(target) ?? this.#comparison.targets.get(target) ?? this.#steps;
      since.set(target, Math.min(known, firsts[at] as number));
      yield;
    }
    for (const [at, { labels, values }] of rows.entries()) {
      const from = since.get(targetOf(labels)) as number;
      // A rate needs two samples, so it may begin a little after its target.
      if (((firsts[at] as number) - from) * this.#comparison.grid.stepMs > this.#windowMs)
        values.fill(0, from, firsts[at]);
      yield;
    }
    return rows;
  }

  async #change(
    measure: Measure,
    rows: readonly Row[],
    queryOf: QueryOf,
    metric = this.#name,
  ): Promise<Change[]> {
    const { reader, grid, intervalMs } = this.#comparison;
    const countsEvents = measure === 'rate' && !/_seconds(_total)?$/.test(metric);
    const noise = {
      floor: countsEvents ? chanceEvents / (this.#windowMs / 1000) : 0,
      error: measure === 'percentile' ? percentileError : 0,
      isTimestamp: measure === 'value' && /(start|boot|_at)_?(time)?_seconds$|timestamp/.test(metric),
      echoSteps: measure === 'value' ? 0 : Math.ceil((this.#windowMs - intervalMs) / grid.stepMs) - 1,
      observations: Math.max(metric === 'up' ? scrapeObservations : 1, grid.stepMs / observationMs),
    };
    const parts = await inSlices(changedParts(rows, noise), reader.pace);
    return parts.map((part) => changeOf(metric, measure, part, queryOf, grid));
  }

  async #result(series: readonly MatrixSeries[], changes: Change[]): Promise<MetricChanges> {
    // The samples of the last step may still be on their way by remote write.
    const withLateSamples = (last: number): number => (last === this.#steps - 2 ? last + 1 : last);
    const lifetimes = series.map(
      ({ labels, timestamps }): Lifetime => ({
        labels,
        first: this.#stepAt(timestamps[0]),
        last: withLateSamples(this.#stepAt(timestamps.at(-1))),
      }),
    );
    const part = await inSlices(changedPresence(lifetimes, this.#steps), this.#comparison.reader.pace);
    const window = formatDuration(this.#windowMs);
    const count = (more: Matcher[]): string =>
      `count(present_over_time(${this.#selector(more)}[${window}])) or vector(0)`;
    return {
      name: this.#name,
      series: series.length,
      source: sharedSource(series),
      firstStep: lifetimes.reduce((min, { first }) => Math.min(min, first), this.#steps),
      changes:
        part === undefined
          ? changes
          : [...changes, changeOf(this.#name, 'series', part, count, this.#comparison.grid)],
    };
  }
}

function changeOf(
  metric: string,
  measure: Measure,
  { score, before, after, alsoAt, labels }: ChangedPart,
  queryOf: QueryOf,
  grid: Range,
): Change {
  return {
    metric,
    measure,
    score: Number(score.toFixed(2)),
    labels: Object.fromEntries(labels),
    before,
    after,
    query: queryOf(matchersOf(labels)),
    similar: 0,
    alsoAt: alsoAt.map((step) => timeOf(grid, step - 1) / 1000),
  };
}

/** Rejects as a query does. */
export const metricChanges = ({ name, type }: Metric, comparison: Comparison): Promise<MetricChanges> =>
  new MetricReading(name, comparison).changes(type);
