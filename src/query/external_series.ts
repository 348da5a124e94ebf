/** Series from outside the cluster, which a query joins with the cluster's own. */
import type { SeriesColumns } from '../model/index.ts';
import type { SelectRequest, Storage } from '../promql/index.ts';
import { mergeSeries } from './merge.ts';

/** The `remote_read` sources, as one query sees them. */
export interface ExternalSeries {
  /** One sorted list per source. A source that fails adds a warning instead. */
  select(request: SelectRequest, signal: AbortSignal): Promise<readonly (readonly SeriesColumns[])[]>;
  readonly warnings: ReadonlySet<string>;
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
      // Histogram resets can only be found once the series are joined, which takes all columns.
      const whole = { ...request, unneeded: 0 };
      const [own, others] = await Promise.all([
        storage.select(whole, signal),
        external.select(whole, signal),
      ]);
      return mergeSeries([own, ...others]);
    },
  };
}
