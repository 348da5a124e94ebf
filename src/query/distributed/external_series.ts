/** Series from outside the cluster, which a query joins with the cluster's own. */
import { inSlices, type ReadBudget } from '../../lib/base/index.ts';
import { type Labels, type SeriesColumns, seriesPage } from '../../lib/model/index.ts';
import type { SelectRequest, Storage } from '../promql/index.ts';
import type { LookupResult } from './lookup.ts';
import { mergeSeries } from './merge.ts';
import type { LookupRequest } from './payload.ts';

/** The `remote_read` sources, as one query sees them. */
export interface ExternalSeries {
  /** One sorted list per source. A source that fails adds a warning instead. */
  select(request: SelectRequest, signal: AbortSignal): Promise<readonly (readonly SeriesColumns[])[]>;
  readonly warnings: ReadonlySet<string>;
  /** The cluster's series that these replace. */
  readonly hides?: (labels: Labels) => boolean;
}

/** Returns undefined when no source would be read. `reads` is only called if there are sources. */
export type ExternalSources = (
  reads: () => Promise<readonly Pick<SelectRequest, 'matchers' | 'fromMs'>[]>,
) => Promise<ExternalSeries | undefined> | undefined;

/** Where both have a sample for one timestamp, the cluster's value wins. */
export function withExternal(storage: Storage, external: ExternalSeries | undefined): Storage {
  if (external === undefined) return storage;
  return {
    async select(request, signal) {
      // Histogram resets and folds can only be found once the series are joined, which takes all columns.
      const whole = { ...request, unneeded: 0, fold: undefined };
      const [own, others] = await Promise.all([
        storage.select(whole, signal),
        external.select(whole, signal),
      ]);
      const kept = own.filter(({ labels }) => external.hides?.(labels) !== true);
      return inSlices(mergeSeries([kept, ...others]), request.pace);
    },
  };
}

/** Adds the sources' series to the result of a series lookup. */
export async function withExternalLabels(
  found: LookupResult<Labels>,
  sources: ExternalSources | undefined,
  { anyOf, fromMs, toMs, limit = 0 }: LookupRequest,
  { signal, pace, charge }: ReadBudget,
): Promise<LookupResult<Labels> & { readonly externalWarnings?: readonly string[] }> {
  const reads = anyOf.map((matchers) => ({ matchers, fromMs, toMs, stepMs: 0, func: 'series' }));
  const external = await sources?.(async () => reads);
  if (external === undefined) return found;
  const page = seriesPage({ limit: limit && limit + 1, charge });
  await inSlices(page.add(found.values), pace);
  for (const read of reads)
    for (const list of await external.select(read, signal))
      await inSlices(page.add(list.map(({ labels }) => labels)), pace);
  const values = await inSlices(page.sorted(), pace);
  const isCut = limit > 0 && values.length > limit;
  return {
    values: isCut ? values.slice(0, limit) : values,
    warnings: found.warnings,
    isCut: isCut || found.isCut,
    externalWarnings: [...external.warnings],
  };
}
