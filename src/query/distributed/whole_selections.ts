/**
 * Decides which selections may be evaluated on their nodes, or shard by shard. Every series must be whole in one
 * shard, which does not hold for a job's samples from before a change of its placement rules.
 */

import type { Matcher } from '../../lib/model/index.ts';
import type { Engine, Expr, QueryRange, SelectRequest, Storage } from '../promql/index.ts';
import type { SeriesPlacement } from './replicas.ts';

type Mixed = SeriesPlacement['mixed'];

/** Ends an evaluation that was begun to see what it reads. */
class SeenError extends Error {}

/** Whether all series that pass the matchers lie whole in one shard each, as far as the query reads them. */
export type LiesWhole = (matchers: readonly Matcher[]) => boolean;

/** `options` and `range` are those of the query. Never rejects: the evaluation reports errors in the query. */
export async function wholeSelections(
  engine: Engine,
  expr: Expr,
  range: QueryRange & { readonly instant: boolean },
  mixed: Mixed,
  options: Parameters<Engine['evaluate']>[4],
): Promise<LiesWhole> {
  if (mixed.length === 0) return () => true;
  const mixedReads = new Set<string>();
  for (const { matchers, fromMs } of await plannedReads(engine, expr, range, options)) {
    if (mixed.some((job) => fromMs <= job.mixedUntilMs && maySelect(matchers, job.job)))
      mixedReads.add(textOf(matchers));
  }
  return (matchers) => !mixedReads.has(textOf(matchers));
}

/** What a query would read. Never rejects. */
export async function plannedReads(
  engine: Engine,
  expr: Expr,
  range: QueryRange & { readonly instant: boolean },
  options: Parameters<Engine['evaluate']>[4],
): Promise<SelectRequest[]> {
  const reads: SelectRequest[] = [];
  const storage: Storage = {
    select: (request) => {
      reads.push(request);
      return Promise.reject(new SeenError());
    },
  };
  // All selections of a query begin before any of them ends.
  await engine
    .evaluate(expr, range, { storage }, new AbortController().signal, options)
    .catch(() => undefined);
  return reads;
}

const textOf = (matchers: readonly Matcher[]): string => matchers.map((one) => one.toString()).join();

function maySelect(matchers: readonly Matcher[], job: string): boolean {
  return matchers.every((matcher) => matcher.name !== 'job' || matcher.matches(job));
}
