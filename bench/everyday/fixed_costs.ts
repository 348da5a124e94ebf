/**
 * The CPU time of small queries, which is mostly the cost of a request: Prometheus, one node and three nodes, summed over
 * their processes. They hold an hour of 5,500 series on 220 targets, and a day of 100 of those, at 15 s. No result cache is
 * used, and the results must equal those of the first server.
 *
 * "Early" is the mean of a query's first batch of requests, while V8 compiles its code. "Warm" is the median of the later
 * batches. TORCHRING_BENCH_ROWS chooses among the keys of `requestsAt`.
 */
import type { Figure } from '../figure.ts';
import { bodiesOf, cpuMsOf } from '../peers/loaded.ts';
import { send } from '../peers/measure.ts';
import { prometheus } from '../peers/peer.ts';
import { hasRow, type Server, SideBySide } from '../peers/side_by_side.ts';
import type { TimedRequest } from '../peers/timed_requests.ts';
import { median } from '../tsdb/support/goal.ts';
import { SmallTargets } from '../workload/small_targets.ts';

const intervalMs = 15_000;
const hourMs = 3_600_000;
/** Well inside of the hour by which samples may lag behind the newest. */
const requestSpanMs = hourMs / 2;
const config = 'global: { evaluation_interval: 15s }\n';
const batchesMin = 4;
const batchesMax = 50;
const enoughMs = 15_000;

interface Row extends TimedRequest {
  readonly batchRequests: number;
}

export function requestsAt(endMs: number): Record<string, Row> {
  const end = endMs / 1000;
  const instant = (query: string, results: number, batchRequests: number): Row => ({
    path: 'query',
    parameters: { query, time: end - 120 },
    results,
    batchRequests,
  });
  const panel = 'rate(requests_total{instance=~"host-1:8080|host-2:8080",handler="/v1/handler/0"}[2m])';
  return {
    'two series': {
      path: 'query_range',
      parameters: { query: panel, start: end - 3600, end, step: 15 },
      results: 2,
      batchRequests: 20,
    },
    increase: instant('increase(requests_total[2m:] offset -2m)', 1100, 20),
    'quantile of a day': instant('quantile_over_time(0.99, sum by (job) (requests_total)[24h:])', 10, 3),
    'quantile of new series': instant('quantile_over_time(0.99, sum by (job) (memory_bytes)[24h:])', 10, 3),
  };
}

export default async function* fixedCosts(): AsyncGenerator<Figure> {
  process.env['TORCHRING_QUERY_CACHE_SIZE'] = '0';
  const all = await SideBySide.open();
  try {
    const servers = [
      await all.peer(prometheus, config),
      await all.cluster(1, config),
      await all.cluster(3, config),
    ].filter((server) => server !== undefined);
    const endMs = Math.floor(Date.now() / 60_000) * 60_000;
    await load(servers, endMs);
    for (const [row, request] of Object.entries(requestsAt(endMs)))
      if (hasRow(row)) yield* measure(row, servers, request);
  } finally {
    await all.close();
  }
}

export async function load(servers: readonly Server[], endMs: number): Promise<void> {
  const lastHourMs = endMs - hourMs;
  for (const [targets, seriesPerTarget, startMs, untilMs] of [
    [20, 5, endMs - 25 * hourMs, lastHourMs],
    [220, 25, lastHourMs, endMs],
  ] as const) {
    const set = new SmallTargets({ targets, seriesPerTarget, startMs, intervalMs });
    while (set.nowMs < untilMs)
      for (const body of bodiesOf(set, requestSpanMs / intervalMs))
        await Promise.all(servers.map(({ urls, writePath }) => send(`${urls[0]}${writePath}`, body)));
  }
}

/** The servers take turns, so that a machine whose speed changes does so for all. */
export async function* measure(
  row: string,
  servers: readonly Server[],
  request: Row,
): AsyncGenerator<Figure> {
  const { batchRequests } = request;
  const batches = servers.map((): number[] => []);
  const endMs = performance.now() + enoughMs;
  for (let batch = 0; batch < batchesMin || (batch < batchesMax && performance.now() < endMs); batch++) {
    let expected: string | undefined;
    for (const [i, server] of servers.entries()) {
      const cpuMs = (): number => server.processes.reduce((sum, { pid }) => sum + cpuMsOf(pid), 0);
      const beforeMs = cpuMs();
      let body = '';
      for (let sent = 0; sent < batchRequests; sent++) body = await query(server, request);
      batches[i]?.push((cpuMs() - beforeMs) / batchRequests);
      const result = resultOf(body, request);
      expected ??= result;
      if (result !== expected) throw new Error(`${row}: ${server.name} differs from ${servers[0]?.name}`);
    }
  }
  for (const [i, [early = 0, ...later]] of batches.entries()) {
    yield { figure: `${row}: ${servers[i]?.name}, early`, value: early, unit: 'CPU ms' };
    yield { figure: `${row}: ${servers[i]?.name}, warm`, value: median(later), unit: 'CPU ms' };
  }
}

async function query({ name, urls }: Server, { path, parameters = {} }: TimedRequest): Promise<string> {
  const search = new URLSearchParams();
  for (const [key, value] of Object.entries(parameters)) search.set(key, `${value}`);
  const headers = { 'accept-encoding': 'identity' };
  const response = await fetch(`${urls[0]}/api/v1/${path}?${search}`, { headers });
  const body = await response.text();
  if (!response.ok) throw new Error(`${name}: ${search}: ${response.status} ${body.slice(0, 300)}`);
  return body;
}

/** Without the order of the series, and without the last digits, which depend on the order of additions. */
function resultOf(body: string, { results }: TimedRequest): string {
  const rounded = (_: string, value: unknown): unknown =>
    typeof value === 'string' && Number.isFinite(Number(value)) ? Math.fround(Number(value)) : value;
  const series: unknown[] = JSON.parse(body, rounded).data.result;
  if (series.length !== results) throw new Error(`${series.length} results instead of ${results}`);
  return series
    .map((one) => JSON.stringify(one))
    .sort()
    .join();
}
