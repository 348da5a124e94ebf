/** The latency and CPU time of one request to each of several servers, as figures beside each other. */
import type { Figure } from '../figure.ts';
import { median } from '../tsdb/support/goal.ts';
import type { Server } from './loaded.ts';

export interface TimedRequest {
  /** Below `/api/v1/`. */
  readonly path: string;
  readonly parameters?: Readonly<Record<string, string | number>>;
  /** How many series or values the response must have, so that nobody is fast by returning nothing. */
  readonly results?: number;
}

export interface Timing {
  readonly ms: number;
  readonly cpuMs: number;
}

const warmUps = 3;
const runsMin = 5;
const runsMax = 15;
const enoughMs = 15_000;

/** One timing for each server. */
export async function timeOnce(servers: readonly Server[], request: TimedRequest): Promise<Timing[]> {
  const parameters = Object.entries(request.parameters ?? {}).map(([name, value]): [string, string] => [
    name,
    String(value),
  ]);
  const timings: Timing[] = [];
  for (const server of servers) {
    const url = `${server.url}/api/v1/${request.path}?${new URLSearchParams(parameters)}`;
    const cpuBeforeMs = server.cpuMs();
    const startMs = performance.now();
    const response = await fetch(url, { headers: { 'accept-encoding': 'identity' } });
    const body = await response.text();
    timings.push({ ms: performance.now() - startMs, cpuMs: server.cpuMs() - cpuBeforeMs });
    if (!response.ok) throw new Error(`${server.name}: ${url}: ${response.status} ${body.slice(0, 300)}`);
    const { data } = JSON.parse(body) as { data: unknown[] | { result?: unknown[] } };
    const results = Array.isArray(data) ? data.length : data.result?.length;
    if (request.results !== undefined && results !== request.results)
      throw new Error(`${server.name}: ${url}: ${results} results instead of ${request.results}`);
  }
  return timings;
}

/** The servers take turns, so that a machine whose speed changes does so for all. */
export async function timeWarm(servers: readonly Server[], request: TimedRequest): Promise<Timing[][]> {
  for (let run = 0; run < warmUps; run++) await timeOnce(servers, request);
  const runs: Timing[][] = [];
  const endMs = performance.now() + enoughMs;
  while (runs.length < runsMin || (runs.length < runsMax && performance.now() < endMs))
    runs.push(await timeOnce(servers, request));
  return runs;
}

/** The medians of the first server beside those of each other. */
export function* figuresOf(
  what: string,
  servers: readonly Server[],
  runs: readonly Timing[][],
): Generator<Figure> {
  for (const [key, figure] of [
    ['ms', what],
    ['cpuMs', `${what}, CPU`],
  ] as const) {
    const [value = 0, ...others] = servers.map(
      (_, i) => Math.round(median(runs.map((run) => (run[i] as Timing)[key])) * 10) / 10,
    );
    if (others.length === 0) yield { figure, value, unit: 'ms' };
    for (const [i, peerValue] of others.entries())
      yield { figure, value, unit: 'ms', peer: (servers[i + 1] as Server).name, peerValue };
  }
}
