/** Decides which range queries can be cached: a step must depend neither on the query's range nor on later samples. */
import { type DurationNode, type Expr, walk } from '../../../lib/promql/index.ts';

const ofTheRange: ReadonlySet<string> = new Set(['start', 'end', 'range']);

const isPlain = (duration: DurationNode | undefined): boolean =>
  duration === undefined || (duration.kind === 'seconds' && duration.seconds >= 0);

export function isCacheable(expr: Expr): boolean {
  let isLasting = true;
  walk(expr, (node) => {
    if (node.kind === 'vector') {
      if (node.at !== undefined || node.extension !== undefined || !isPlain(node.offset)) isLasting = false;
    } else if (node.kind === 'matrix') {
      if (!isPlain(node.range)) isLasting = false;
    } else if (node.kind === 'subquery') {
      const isAligned = isPlain(node.range) && isPlain(node.step) && isPlain(node.offset);
      if (node.at !== undefined || !isAligned) isLasting = false;
    } else if (node.kind === 'call' && ofTheRange.has(node.func)) isLasting = false;
  });
  return isLasting;
}
