/** Applies the policy's `blocked_queries`. Workers do this, because a pattern can take long on a long query. */
import type { ReadQuery } from '../../formats/remote/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  AnchoredRegex,
  formatDuration,
  type Matcher,
  metricNameLabel,
  metricNameOf,
} from '../../lib/model/index.ts';
import {
  childrenOf,
  type DurationContext,
  type Expr,
  printExpr,
  resolveDuration,
} from '../../lib/promql/index.ts';
import { type BlockedQuery, blockedQueryCode } from '../../storage/policy/index.ts';
import type { QuerySpec } from './messages.ts';
import type { Queries } from './queries.ts';

const matchesText = ({ pattern, isRegex }: BlockedQuery, texts: readonly string[]): boolean =>
  pattern === '' ||
  texts.some((text) => (isRegex ? AnchoredRegex.compile(pattern).test(text) : text === pattern));

function assertWithin(entries: readonly BlockedQuery[], rangeMs: number, stepMs: number): void {
  for (const { rangeMsMax, stepMsMin, reason } of entries) {
    if ((rangeMsMax > 0 && rangeMs <= rangeMsMax) || (stepMsMin > 0 && stepMs >= stepMsMin)) continue;
    const range = rangeMsMax > 0 ? ` for ranges longer than ${formatDuration(rangeMsMax)}` : '';
    const step = stepMsMin > 0 ? ` with steps shorter than ${formatDuration(stepMsMin)}` : '';
    const message = `the query is blocked by the policy's blocked_queries${range}${step}`;
    throw new CodedError(blockedQueryCode, reason === '' ? message : `${message}: ${reason}`);
  }
}

/** Nested subqueries add up. What a step reads before its own time does not, as in a range query. */
function longestWindowMs(expr: Expr, context: DurationContext, outerMs = 0): number {
  const ownMs = 'range' in expr ? resolveDuration(expr.range, context, 'positive') : 0;
  if (expr.kind === 'matrix') return ownMs;
  const spanMs = outerMs + ownMs;
  return childrenOf(expr).reduce(
    (max, child) => Math.max(max, longestWindowMs(child, context, spanMs)),
    spanMs,
  );
}

/** The range is that of the request, or a window in the query if that is longer, as with `x[90d]`. */
export function assertQueryAllowed(spec: QuerySpec, queries: Pick<Queries, 'parse'>): void {
  const { expr, startMs, endMs, stepMs, instant, blocked = [] } = spec;
  const parsed = queries.parse(expr);
  const texts = [expr, printExpr(parsed)];
  const entries = blocked.filter((entry) => matchesText(entry, texts));
  const context = { stepMs: instant ? 0 : stepMs, rangeMs: endMs - startMs };
  const needsRange = entries.some(({ rangeMsMax }) => rangeMsMax > 0);
  const rangeMs = Math.max(context.rangeMs, needsRange ? longestWindowMs(parsed, context) : 0);
  assertWithin(entries, rangeMs, instant ? Number.POSITIVE_INFINITY : stepMs);
}

export function assertReadAllowed(
  { matchers, fromMs, toMs }: ReadQuery,
  blocked: readonly BlockedQuery[],
): void {
  const formatted = (some: readonly Matcher[]): string =>
    some.length === 0 ? '' : `{${some.map(String).sort()}}`;
  const others = matchers.filter(({ name }) => name !== metricNameLabel);
  const metric = metricNameOf(matchers);
  const texts = [formatted(matchers), ...(metric === undefined ? [] : [metric + formatted(others)])];
  const entries = blocked.filter((entry) => matchesText(entry, texts));
  assertWithin(entries, toMs - fromMs, Number.POSITIVE_INFINITY);
}
