import { type ApiResponse, difference } from '../../../test/compatibility/peers/compare.ts';
import { type Comparison, deadlineMs, type Program } from './programs.ts';
import type { Writes } from './writes.ts';

export const quantileQuery = 'histogram_quantile(0.99, sum by (job) (rate(x[2m])))';

/**
 * Runs a query of 51 steps over the last five sixths of the samples, and returns its CPU seconds. Throws if the result is empty,
 * has warnings, or differs from that of the first program.
 */
export async function checkedQuery(
  program: Program,
  comparison: Comparison,
  query: string,
  { firstMs, lastMs }: Pick<Writes, 'firstMs' | 'lastMs'>,
): Promise<number> {
  const step = Math.ceil((lastMs - firstMs) / 60_000);
  const end = lastMs / 1000;
  const parameters = new URLSearchParams({
    query,
    start: `${end - 50 * step}`,
    end: `${end}`,
    step: `${step}`,
  });
  const beforeMs = program.cpuMs();
  const signal = AbortSignal.timeout(deadlineMs);
  const text = await (await fetch(`${program.url}/api/v1/query_range?${parameters}`, { signal })).text();
  const cpuMs = program.cpuMs() - beforeMs;
  const response = JSON.parse(text) as ApiResponse & { data?: { result: unknown[] } };
  if (!response.data?.result.length || response.warnings !== undefined)
    throw new Error(`${program.name}: ${query}: ${response.warnings ?? text.slice(0, 300)}`);
  comparison.check(program, query, response, (a, b) => difference(a, b, { tolerance: 1e-9, ordered: false }));
  return cpuMs / 1000;
}

/** The value of a query with one series. Throws if it has none. */
export async function numberAt({ name, url }: Program, query: string, timeMs: number): Promise<number> {
  const parameters = new URLSearchParams({ query, time: `${timeMs / 1000}` });
  const response = await fetch(`${url}/api/v1/query?${parameters}`, {
    signal: AbortSignal.timeout(deadlineMs),
  });
  const body = (await response.json()) as { data?: { result: { value: [number, string] }[] } };
  const value = body.data?.result[0]?.value[1];
  if (value === undefined) throw new Error(`${name}: ${query}: ${JSON.stringify(body)}`);
  return Number(value);
}

export async function assertExemplars({ name, url }: Program): Promise<void> {
  const parameters = new URLSearchParams({ query: '{instance="pod-0", path="/0"}' });
  const signal = AbortSignal.timeout(deadlineMs);
  const text = await (await fetch(`${url}/api/v1/query_exemplars?${parameters}`, { signal })).text();
  if (!text.includes('trace_id')) throw new Error(`${name} has no exemplars: ${text.slice(0, 300)}`);
}
