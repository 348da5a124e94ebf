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
