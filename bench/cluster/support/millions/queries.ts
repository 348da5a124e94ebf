/** The queries of the benchmark. Each rejects if it fails, warns or returns nothing. */
import type { Fleet } from './fleet.ts';

const deadlineMs = 180_000;

interface Result {
  readonly metric: Readonly<Record<string, string>>;
  readonly value?: readonly [number, string];
}

export async function request(
  url: string,
  route: string,
  parameters: Readonly<Record<string, string>> = {},
): Promise<readonly Result[]> {
  const signal = AbortSignal.timeout(deadlineMs);
  const response = await fetch(`${url}/api/v1/${route}?${new URLSearchParams(parameters)}`, { signal });
  const { data, error, warnings } = (await response.json()) as {
    readonly data?: Result[] | { readonly result?: Result[]; readonly seriesCountByMetricName?: Result[] };
    readonly error?: string;
    readonly warnings?: readonly string[];
  };
  const result = Array.isArray(data) ? data : (data?.result ?? data?.seriesCountByMetricName ?? []);
  if (warnings === undefined && result.length > 0) return result;
  throw new Error(
    `${parameters['query'] ?? route}: ${error ?? warnings?.join('; ') ?? 'the result is empty'}`,
  );
}

export type Query = (url: string, fleet: Fleet, endMs: number) => Promise<unknown>;

const instant =
  (query: string): Query =>
  (url, _, endMs) =>
    request(url, 'query', { query, time: `${endMs / 1000}` });

const rateOf = (selector: string): string => `rate(${selector}[5m])`;
const quantileOf = (selector: string, labels: string): string =>
  `histogram_quantile(0.99, sum by (${labels}) (${rateOf(`http_request_duration_seconds_bucket${selector}`)}))`;

export const requestRate: Query = instant(`sum by (job) (${rateOf('http_requests_total')})`);

/** An hour of one job, which has a fiftieth of the series. */
const jobDashboard: Query = (url, { jobs }, endMs) => {
  const job = `{job="${jobs[0]?.workload.name}"}`;
  const range = { start: `${endMs / 1000 - 3600}`, end: `${endMs / 1000}`, step: '60' };
  const panels = [
    `sum by (code) (${rateOf(`http_requests_total${job}`)})`,
    `topk(5, sum by (pod) (${rateOf(`http_requests_total${job}`)}))`,
    quantileOf(job, 'handler, le'),
    `max by (pool) (app_buffer_13_bytes${job})`,
  ];
  return Promise.all(panels.map((query) => request(url, 'query_range', { query, ...range })));
};

export const dashboardQueries: Readonly<Record<string, Query>> = {
  "one job's quantile": (url, fleet, endMs) =>
    instant(quantileOf(`{job="${fleet.jobs[1]?.workload.name}"}`, 'le'))(url, fleet, endMs),
  "one job's dashboard": jobDashboard,
  'namespaces of one metric': (url, _, endMs) =>
    request(url, 'label/namespace/values', {
      'match[]': 'http_requests_total',
      start: `${endMs / 1000 - 3600}`,
      end: `${endMs / 1000}`,
    }),
  'rate of a tenth of the series': requestRate,
  'quantile of three tenths': instant(quantileOf('', 'job, le')),
  'count of all series by name': instant('topk(10, count by (__name__) ({__name__=~".+"}))'),
  'status/tsdb': (url) => request(url, 'status/tsdb'),
};
