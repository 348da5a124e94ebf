/**
 * Explains a query: its operator tree, the parts that are pushed down, and after a run each operator's output and
 * duration.
 */

import { childrenOf, type Expr, type RemoteExpr, walk } from '../../lib/promql/index.ts';
import type { DistributedPlan } from './distribute/distribute.ts';
import { seriesOfEvery } from './distribute/every_series.ts';
import type { QueryProfile } from './eval/profile.ts';

/** Deeper operators are replaced by a "..." line. */
const depthMax = 100;
const linesMax = 2_000;
const textMax = 120;

/**
 * One line per operator, quoted from `text`, with its operands indented below it. With a profile, also each
 * operator's series, samples and ms (its own ms in parentheses), and for pushed-down subtrees the work of all workers
 * added up.
 */
export function explain(
  { expr, notPushed }: Pick<DistributedPlan, 'expr' | 'notPushed'>,
  text: string,
  profile?: QueryProfile,
): string {
  const reasons = new Map(notPushed.map(({ span, reason }) => [span.start, reason]));
  const lines: string[] = [];
  const visit = (node: Expr, depth: number): void => {
    if (lines.length > linesMax) return;
    const indent = '  '.repeat(depth);
    if (depth > depthMax || lines.length === linesMax) {
      if (depth === depthMax + 1 || lines.length === linesMax) lines.push(`${indent}...`);
      return;
    }
    if (node.kind === 'paren') {
      visit(node.expr, depth);
      return;
    }
    if (node.kind === 'remote' && node.isBroadcast === true) {
      lines.push(`${indent}broadcast`);
      visit(pushedOf(node), depth + 1);
      return;
    }
    const shown = node.kind === 'remote' ? pushedOf(node) : node;
    const parts = [`${indent}${shown.kind} ${shortened(text.slice(shown.span.start, shown.span.end))}`];
    const reason = shown.kind === 'aggregate' ? reasons.get(shown.span.start) : undefined;
    if (node.kind === 'remote') parts.push('[pushed down]');
    else if (reason !== undefined) parts.push(`[not pushed down: ${reason}]`);
    if (profile !== undefined) parts.push(...told(node, profile));
    lines.push(parts.join('  '));
    for (const child of childrenOf(shown)) visit(child, depth + 1);
  };
  visit(expr, 0);
  return lines.join('\n');
}

/** A fragment's expression as written in the query. */
function pushedOf({ fragment: { expr } }: RemoteExpr): Expr {
  return seriesOfEvery(expr) ?? expr;
}

function shortened(text: string): string {
  const shown = text.slice(0, textMax).replaceAll(/\s+/g, ' ');
  return text.length <= textMax ? shown : `${shown}...`;
}

function told(node: Expr, profile: QueryProfile): string[] {
  const [run, read] = [profile.of(node), profile.readOf(node)];
  const { runs, series, samples } = run.runs > 0 ? run : read;
  if (runs === 0) return [];
  const operandsMs = childrenOf(node).reduce((sum, child) => sum + timeOf(child, profile), 0);
  const ownMs = Math.max(0, run.totalMs - operandsMs) + read.totalMs;
  // All reads run at the same time, so an operator waits for the slowest below it.
  let readMs = 0;
  walk(node, (below) => {
    readMs = Math.max(readMs, profile.readOf(below).totalMs);
  });
  const local = `series=${series} samples=${samples} ms=${(run.totalMs + readMs).toFixed(1)} (${ownMs.toFixed(1)})`;
  const there = node.kind === 'remote' ? profile.elsewhere(node.fragment.id) : undefined;
  if (there === undefined) return [local];
  return [
    local,
    `remote: series=${there.series} samples=${there.totalSamples} ms=${there.workMs.toFixed(1)}`,
  ];
}

/** An operator's time, or that of its operands if it is not timed itself, like a range selector. */
function timeOf(node: Expr, profile: QueryProfile): number {
  const { runs, totalMs } = profile.of(node);
  if (runs > 0) return totalMs;
  return childrenOf(node).reduce((sum, child) => sum + timeOf(child, profile), 0);
}
