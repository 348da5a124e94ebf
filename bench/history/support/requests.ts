/** The requests that are measured over the history, and the check of their results. */
import type { PeerProcess } from '../../peers/process.ts';
import type { TimedRequest } from '../../peers/timed_requests.ts';
import { dayMs, type History, meanRate, seriesPerInstance } from './blocks.ts';

export const labelValues = 'label values without a range';
export const oneSeries = 'one series without job';

/** At noon, so that each step's hour lies within the life of the pods. */
function dailyOver({ startMs, endMs }: History, query: string): TimedRequest {
  return {
    path: 'query_range',
    parameters: { query, start: (startMs + dayMs / 2) / 1000, end: endMs / 1000, step: dayMs / 1000 },
    results: 1,
  };
}

/** Requests like `oneSeries` and `labelValues`, for other instances and other labels. */
export function warmUpsOf(history: History): TimedRequest[] {
  return Array.from({ length: Math.min(30, history.instances - 1) }, (_, i) => [
    dailyOver(history, `requests_total{instance="host-${i + 1}",path="/0"}`),
    { path: `label/${['job', 'path', '__name__'][i % 3]}/values` },
  ]).flat();
}

export function requestsOf(history: History): Record<string, TimedRequest> {
  const { instances, startMs, endMs } = history;
  const daily = (query: string): TimedRequest => dailyOver(history, query);
  return {
    'sum(rate)': daily('sum(rate(requests_total[1h]))'),
    'sum(rate) of pods': daily('sum(rate(pod_requests_total[1h]))'),
    [oneSeries]: daily('requests_total{instance="host-0",path="/0"}'),
    'series of one metric': {
      path: 'series',
      parameters: { 'match[]': 'requests_total', start: startMs / 1000, end: endMs / 1000 },
      results: instances * seriesPerInstance,
    },
    [labelValues]: {
      path: 'label/instance/values',
      results: instances * (1 + (endMs - startMs) / dayMs),
    },
  };
}

/** No program may be fast by leaving out days or series. */
export async function checkRates(
  { url }: PeerProcess,
  request: TimedRequest,
  history: History,
): Promise<void> {
  const parameters = Object.entries(request.parameters ?? {}).map(([name, value]) => [name, `${value}`]);
  const response = await fetch(
    `${url}/api/v1/${request.path}?${new URLSearchParams(Object.fromEntries(parameters))}`,
  );
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  const points: [number, string][] = JSON.parse(await response.text()).data.result[0].values;
  const series = history.instances * seriesPerInstance;
  const tolerance = 1.5 / Math.sqrt(series);
  const right = points.filter(([, rate]) => Math.abs(Number(rate) / (series * meanRate) - 1) < tolerance);
  const days = (history.endMs - history.startMs) / dayMs;
  if (right.length !== days)
    throw new Error(`${url} returned the right rate for ${right.length} of ${days} days`);
}
