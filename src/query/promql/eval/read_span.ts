/** How long a time range an expression reads, so that a storage can choose how many series to read at a time. */
import { resolveDuration } from '../parse/durations.ts';
import { type Expr, walk } from '../parse/tree.ts';
import type { QueryTimes } from './grid.ts';

/** Exact for one selector, but for the lookback. Throws ExecutionError as evaluating the ranges would. */
export function readSpanMs(expr: Expr, times: QueryTimes): number {
  let spanMs = times.endMs - times.startMs;
  walk(expr, (node) => {
    if (node.kind === 'matrix' || node.kind === 'subquery')
      spanMs += resolveDuration(node.range, times, 'positive');
  });
  return spanMs;
}
