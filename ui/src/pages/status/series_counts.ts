/** The requests of the cardinality page. Times are in seconds. */
import { type Envelope, get, type Params, post } from '../../api/client.ts';
import type { Series } from '../../api/types.ts';
import { labelValue, quoteName } from '../../lib/matchers.ts';
import type { Count } from './ranking.tsx';

export type Vector = { result: Series[] };

/** Looking at a metric's size must not make it count as used. */
export const uncounted = { count_use: 'false' };

/** Shorter than a query's lookback, because a written series that is dropped gets no staleness marker. */
export const activeMinutes = 2;
export const activeOnly = { lookback_delta: `${activeMinutes}m` };

export const numberOf = (series?: Series) => Number(series?.value?.[1] ?? 0);

/** Counts one label at a time, to leave the server's query slots to others. */
export async function countLabelValues(
  selector: string,
  time: number,
  signal: AbortSignal,
): Promise<Envelope<Count[]>> {
  const names = await get<string[]>(
    'labels',
    { 'match[]': selector, start: time - 300, end: time, ...uncounted },
    signal,
  );
  const warnings = new Set(names.warnings);
  const counts: Count[] = [];
  for (const name of names.data) {
    const label = quoteName(name);
    const query = `count(group by (${label}) (${selector.slice(0, -1)}, ${label}!=""}))`;
    const response = await post<Vector>('query', { query, time, ...uncounted }, signal);
    for (const warning of response.warnings ?? []) warnings.add(warning);
    counts.push({ name, value: numberOf(response.data.result[0]) });
  }
  return { data: counts.filter(({ value }) => value > 0), warnings: [...warnings] };
}

/** A job comes once for each of its metrics, and a metric once for each job. */
export async function countSeriesByJobAndMetric(
  time: number | undefined,
  signal: AbortSignal,
  params: Params = {},
): Promise<Envelope<{ jobs: Count[]; metrics: Count[] }>> {
  const query = 'count by (job, __name__) ({__name__!=""})';
  const { data, warnings } = await post<Vector>('query', { query, time, ...params }, signal);
  const by = (label: string) =>
    data.result.map((series) => ({ name: labelValue(series.metric, label), value: numberOf(series) }));
  return { data: { jobs: by('job'), metrics: by('__name__') }, warnings };
}
