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
} from '../../../lib/model/index.ts';
import type { MatrixSeries } from '../../promql/index.ts';
import { type Reader, selectorText } from '../reader.ts';
import type { Change, Measure, Range } from '../types.ts';
import { type ChangedPart, changedPart, type Row } from './parts.ts';
import { changedPresence, type Lifetime } from './presence.ts';

export interface Metric {
  readonly name: string;
  /** `summed` is the `_count` of a classic histogram or a summary, which is read with its `_sum`. */
  readonly type: 'counter' | 'gauge' | 'summed' | 'native' | 'unknown';
}

export interface Comparison {
  readonly reader: Reader;
  /** Excludes matchers on the metric name. */
  readonly matchers: readonly Matcher[];
  readonly grid: Range;
  readonly intervalMs: number;
  /** Aggregates a metric that is too large to be read series by series. */
  readonly isByInstance?: boolean;
}

export interface MetricChanges {
  readonly series: number;
  /** The first step with a value. */
  readonly firstStep: number;
  readonly changes: readonly Change[];
}

/** This many events in a step count as noise for a counter that had none. */
const chanceEvents = 1;
const stepsOf = ({ startMs, endMs, stepMs }: Range): number => (endMs - startMs) / stepMs + 1;

function selectorOf(name: string, matchers: readonly Matcher[]): string {
  if (isValidMetricName(name, 'legacy')) return name + (matchers.length > 0 ? selectorText(matchers) : '');
  return selectorText([Matcher.create(MatchType.Equal, metricNameLabel, name), ...matchers]);
}

function matchersOf(labels: ChangedPart['labels']): Matcher[] {
  const escaped = (value: string): string => value.replace(/[\\^$*+?.()|[\]{}]/g, '\\$&');
  return Array.from(labels, ([name, values]) =>
    values.length === 1
      ? Matcher.create(MatchType.Equal, name, values[0] as string)
      : Matcher.create(MatchType.Regexp, name, values.map(escaped).join('|')),
  );
}

/** Most exporters leave some counters untyped. */
function* onlyGrows(series: readonly MatrixSeries[]): Steps<boolean> {
  let [rises, falls] = [0, 0];
  for (const { values } of series) {
    for (let at = 1; at < values.length; at++) {
      if ((values[at] as number) > (values[at - 1] as number)) rises++;
      else if ((values[at] as number) < (values[at - 1] as number)) falls++;
    }
    yield;
  }
  return rises >= 20 * (falls + 1);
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
    if (type === 'summed') return this.#histogram(false);
    if (type === 'native') return this.#histogram(true);
    const { reader, grid, intervalMs } = this.#comparison;
    const window = formatDuration(Math.max(grid.stepMs, 2 * intervalMs));
    const value = (more: Matcher[]): string => `avg_over_time(${this.#selector(more)}[${window}])`;
    const series = await this.#read(value([]), 'avg');
    if (series.some(({ histograms }) => histograms?.isEmpty === false)) return this.#histogram(true);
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
    const rows = await inSlices(this.#rows(series), this.#comparison.reader.pace);
    return this.#result(series, await this.#change('rate', rows, (more) => `sum(${this.#rate(more)})`));
  }

  /** The rate of observations and their mean. The buckets would add most of the series, and little to the ranking. */
  async #histogram(isNative: boolean): Promise<MetricChanges> {
    const { pace } = this.#comparison.reader;
    const sumName = isNative ? this.#name : this.#name.replace(/count$/, 'sum');
    const count = (more: Matcher[]): string =>
      isNative ? `histogram_count(${this.#rate(more)})` : this.#rate(more);
    const sum = (more: Matcher[]): string =>
      isNative ? `histogram_sum(${this.#rate(more)})` : this.#rate(more, sumName);
    const counts = await this.#read(count([]), 'sum');
    const rates = await inSlices(this.#rows(counts), pace);
    const keyOf = (labels: Labels): string => labels.without(metadataLabels).key();
    const weights = new Map(rates.map(({ labels, values }) => [keyOf(labels), values]));
    const unknown = new Float64Array(this.#steps);
    const sums = await this.#read(sum([]), 'sum');
    const means = await inSlices(
      this.#rows(sums, (labels) => weights.get(keyOf(labels)) ?? unknown),
      pace,
    );
    return this.#result(counts, [
      ...(await this.#change('rate', rates, (more) => `sum(${count(more)})`)),
      ...(await this.#change('mean', means, (more) => `sum(${sum(more)}) / sum(${count(more)})`, sumName)),
    ]);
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

  async #change(
    measure: Measure,
    rows: readonly Row[],
    queryOf: (more: Matcher[]) => string,
    metric = this.#name,
  ): Promise<Change[]> {
    const countsEvents = measure === 'rate' && !/_seconds(_total)?$/.test(metric);
    const noise = {
      floor: countsEvents ? chanceEvents / (this.#windowMs / 1000) : 0,
      isTimestamp: measure === 'value' && /(start|boot|_at)_?(time)?_seconds$|timestamp/.test(metric),
    };
    const part = await inSlices(changedPart(rows, noise), this.#comparison.reader.pace);
    return part === undefined ? [] : [changeOf(metric, measure, part, queryOf)];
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
      series: series.length,
      firstStep: lifetimes.reduce((min, { first }) => Math.min(min, first), this.#steps),
      changes: part === undefined ? changes : [...changes, changeOf(this.#name, 'series', part, count)],
    };
  }
}

function changeOf(
  metric: string,
  measure: Measure,
  { score, before, after, labels }: ChangedPart,
  queryOf: (more: Matcher[]) => string,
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
  };
}

/** Rejects as a query does. */
export const metricChanges = ({ name, type }: Metric, comparison: Comparison): Promise<MetricChanges> =>
  new MetricReading(name, comparison).changes(type);
