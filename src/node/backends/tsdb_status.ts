/** Merges the workers' head statistics into the data of /api/v1/status/tsdb. */

import type { Clock } from '../../lib/base/index.ts';
import type { LookupSpec, SeriesCounts } from '../../query/serving/index.ts';
import type { Reply } from '../../server/api/index.ts';
import type { Count, WorkerCardinality } from '../../storage/shards/index.ts';

interface ValueCount extends Count {
  readonly bytes: number;
}

interface CountedValues {
  readonly values: readonly ValueCount[];
  readonly warnings: readonly string[];
}

interface NamedValue {
  readonly name: string;
  readonly value: number;
}

/** What Prometheus shows of a head without samples. */
const noTimes = '{"minTime":9223372036854775807,"maxTime":-9223372036854775808}';
/** Labels whose values are counted exactly. */
const countedLabelsMax = 100;
/** Counts are reused while the workers' own stay the same, for as long as Prometheus reuses its counts in any case. */
const reuseMs = 30_000;

/**
 * Each worker returns more entries than the limit, because an entry that is large in total may be small on one
 * worker.
 */
export const askedEntries = (limit: number): number => Math.min(1_000_000, Math.max(200, limit * 10));

/** A series lies in one store, so that counts of series add up. */
export function summed(lists: readonly (readonly Count[])[]): Map<string, number> {
  const sums = new Map<string, number>();
  for (const { name, count } of lists.flat()) sums.set(name, (sums.get(name) ?? 0) + count);
  return sums;
}

export function largest(counts: Iterable<readonly [string, number]>, limit: number): NamedValue[] {
  return [...counts]
    .map(([name, value]) => ({ name, value }))
    .sort((a, b) => b.value - a.value || (a.name < b.name ? -1 : 1))
    .slice(0, limit);
}

/** Counts the values of labels with a lookup over the cluster, because several stores may have the same ones. */
export class ValueCounter {
  readonly #clock: Clock;
  #last: { readonly key: string; readonly atMs: number; readonly counted: CountedValues } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async count(
    parts: readonly WorkerCardinality[],
    lookup: (spec: LookupSpec) => Promise<Reply>,
  ): Promise<CountedValues> {
    const fromMs = Math.min(...parts.flatMap(({ headMinTimeMs }) => headMinTimeMs ?? []));
    const toMs = Math.max(...parts.flatMap(({ maxTimeMs }) => maxTimeMs ?? []));
    if (fromMs > toMs) return { values: [], warnings: [] };
    const candidates = largest(summed(parts.map(({ valuesByLabel }) => valuesByLabel)), countedLabelsMax);
    const key = JSON.stringify([fromMs, candidates, parts.reduce((sum, { series }) => sum + series, 0)]);
    const atMs = this.#clock.monotonicMs();
    if (this.#last?.key === key && atMs - this.#last.atMs < reuseMs) return this.#last.counted;
    const selectors = candidates.map(({ name }) => name);
    const { data, warnings } = await lookup({
      what: 'valueCounts',
      label: '',
      selectors,
      fromMs,
      toMs,
      limit: 0,
    });
    const counted = { values: JSON.parse(new TextDecoder().decode(data)) as ValueCount[], warnings };
    this.#last = warnings.length === 0 ? { key, atMs, counted } : undefined;
    return counted;
  }
}

/** The status of all nodes. */
export function tsdbStatus(
  parts: readonly WorkerCardinality[],
  limit: number,
  { values, warnings }: CountedValues,
): { readonly data: string; readonly warnings: readonly string[] } {
  const minTimes = parts.flatMap(({ minTimeMs }) => minTimeMs ?? []);
  const maxTimes = parts.flatMap(({ maxTimeMs }) => maxTimeMs ?? []);
  const hasData = minTimes.length > 0;
  const [minTime, maxTime] = [Math.min(...minTimes), Math.max(...maxTimes)];
  const series = parts.reduce((sum, part) => sum + part.series, 0);
  const json = JSON.stringify({
    headStats: {
      numSeries: series,
      numLabelPairs: values.reduce((sum, { count }) => sum + count, 0),
      // Every series in the head has one open chunk.
      chunkCount: series,
      minTime,
      maxTime,
    },
    seriesCountByMetricName: largest(summed(parts.map((part) => part.seriesByMetric)), limit),
    labelValueCountByLabelName: largest(
      values.map(({ name, count }) => [name, count]),
      limit,
    ),
    memoryInBytesByLabelName: largest(
      values.map(({ name, bytes }) => [name, bytes]),
      limit,
    ),
    seriesCountByLabelValuePair: largest(summed(parts.map((part) => part.seriesByPair)), limit),
  });
  // Integers beyond those that JavaScript can print.
  const data = hasData ? json : json.replace(/"minTime":null,"maxTime":null/, noTimes.slice(1, -1));
  return { data, warnings };
}

/** The status from the result of a `cardinality` lookup. */
export function scopedTsdbStatus(json: Uint8Array, limit: number): string {
  const { values, ...counts } = JSON.parse(new TextDecoder().decode(json)) as SeriesCounts;
  const part = { ...counts, valuesByLabel: [], minTimeMs: null, headMinTimeMs: null, maxTimeMs: null };
  return tsdbStatus([part], limit, { values, warnings: [] }).data;
}
