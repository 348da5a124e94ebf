/** Grafana's built-in variables, such as `$__rate_interval`, in a query that was copied from there. */
import { useQueryClient } from '@tanstack/react-query';
import { builtIns, interpolate } from '../../../../src/server/dashboards/index.ts';
import { get } from '../../api/client.ts';
import type { TimeGrid } from './panel_state.ts';

export const hasBuiltIns = (expr: string) => /(\$\{?|\[\[)__/.test(expr);

/** For a rule, which has no graph. Intervals get their smallest values. */
export const ruleGrid: TimeGrid = { start: 0, end: 3_600, step: 0 };

/** Returns a function that replaces the variables with their values for a grid. */
export function useBuiltIns(): (expr: string, grid: TimeGrid) => Promise<string> {
  const client = useQueryClient();
  return async (expr, { start, end, step }) => {
    if (!hasBuiltIns(expr)) return expr;
    const { data } = await client.fetchQuery({
      queryKey: ['scrape interval'],
      queryFn: () => get<{ scrapeIntervalMs: number }>('dashboards', {}),
      staleTime: 60_000,
    });
    const period = { startMs: start * 1000, endMs: end * 1000, stepMs: step * 1000 };
    return interpolate(expr, builtIns({ ...period, scrapeIntervalMs: data.scrapeIntervalMs }));
  };
}
