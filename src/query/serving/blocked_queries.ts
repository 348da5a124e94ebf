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
import { printExpr } from '../../lib/promql/index.ts';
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

/** The range is that of the request, or what a single step reads if that is longer, as with `x[90d]`. */
export async function assertQueryAllowed(
  spec: QuerySpec,
  queries: Pick<Queries, 'parse' | 'plannedReads'>,
): Promise<void> {
  const { expr, startMs, endMs, stepMs, instant, blocked = [] } = spec;
  const texts = [expr, printExpr(queries.parse(expr))];
  const entries = blocked.filter((entry) => matchesText(entry, texts));
  const needsRange = entries.some(({ rangeMsMax }) => rangeMsMax > 0);
  const reads = needsRange ? await queries.plannedReads({ ...spec, startMs: endMs }) : [];
  const rangeMs = reads.reduce((max, { fromMs, toMs }) => Math.max(max, toMs - fromMs), endMs - startMs);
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
