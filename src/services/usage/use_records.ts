/** Joins the metrics in the head with the requests, rules and dashboards that name them. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { AnchoredRegex, BadRegexError } from '../../lib/model/index.ts';
import type { MetricKey } from './named_metrics.ts';
import type { UseCount } from './use_counts.ts';

export interface MetricUseRecord {
  readonly metricName: string;
  /** In the head. */
  readonly series: number;
  readonly queryRequestsCount: number;
  /** In seconds; 0 without a request. */
  readonly lastRequestTimestamp: number;
  readonly usedByRules: boolean;
  readonly usedByDashboards: boolean;
}

export interface Uses {
  /** The use counts from all nodes. */
  readonly counts: readonly UseCount[];
  readonly rules: Iterable<MetricKey>;
  readonly dashboards: Iterable<MetricKey>;
}

type Draft = { -readonly [Field in keyof MetricUseRecord]: MetricUseRecord[Field] };

async function matching(key: MetricKey, records: ReadonlyMap<string, Draft>): Promise<Draft[]> {
  if (!key.startsWith('~')) return [records.get(key) ?? []].flat();
  // Each pattern is tried on every name.
  await nextTurn();
  const matches = nameTest(key);
  return [...records.values()].filter(({ metricName }) => matches(metricName));
}

/** An invalid pattern matches no name. */
export function nameTest(key: MetricKey): (name: string) => boolean {
  if (!key.startsWith('~')) return (name) => name === key;
  try {
    const regex = AnchoredRegex.compile(key.slice(1));
    return (name) => regex.test(name);
  } catch (error) {
    if (error instanceof BadRegexError) return () => false;
    throw error;
  }
}

/** The least requested first, and among those the largest. */
export async function useRecords(
  seriesByMetric: ReadonlyMap<string, number>,
  uses: Uses,
): Promise<MetricUseRecord[]> {
  const records = new Map<string, Draft>();
  for (const [metricName, series] of seriesByMetric) {
    const unused = {
      queryRequestsCount: 0,
      lastRequestTimestamp: 0,
      usedByRules: false,
      usedByDashboards: false,
    };
    records.set(metricName, { metricName, series, ...unused });
  }
  for (const [key, counts] of Map.groupBy(uses.counts, ([key]) => key)) {
    for (const record of await matching(key, records)) {
      for (const [, requests, lastMs] of counts) {
        record.queryRequestsCount += requests;
        record.lastRequestTimestamp = Math.max(record.lastRequestTimestamp, Math.floor(lastMs / 1000));
      }
    }
  }
  for (const key of new Set(uses.rules))
    for (const record of await matching(key, records)) record.usedByRules = true;
  for (const key of new Set(uses.dashboards))
    for (const record of await matching(key, records)) record.usedByDashboards = true;
  return [...records.values()].sort(
    (a, b) =>
      a.queryRequestsCount - b.queryRequestsCount ||
      b.series - a.series ||
      (a.metricName < b.metricName ? -1 : 1),
  );
}
