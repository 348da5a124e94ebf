/** The latency and CPU time of one request to each of several servers. */

export interface Server {
  readonly name: string;
  readonly url: string;
  /** CPU time of all threads, to the microsecond. */
  cpuMs(): number;
}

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
