import type { Engine, Expr, QueryRange, SelectRequest, Storage } from '../promql/index.ts';

/** Ends an evaluation that was begun to see what it reads. */
class SeenError extends Error {}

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
