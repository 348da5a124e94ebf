/**
 * The one place where a caller's scope is enforced on series. Every read of a shard goes through here, so queries,
 * statistics, limits and error messages never see another series.
 */
import {
  compareBytes,
  compileScope,
  type Labels,
  type Matcher,
  matchesAll,
  type SeriesColumns,
  type SeriesScope,
} from '../../lib/model/index.ts';
import type { SelectRequest, Storage } from '../promql/index.ts';
import type { ExternalSeries, ExternalSources } from './external_series.ts';
import type { LocalShards } from './local_shards.ts';
import type { OpenShards } from './replicas.ts';

/** A compiled `SeriesScope`, with at least one selector. */
export type Selectors = readonly (readonly Matcher[])[];

export const withinScope = (matchers: readonly Matcher[], scope: Selectors): Matcher[][] =>
  scope.map((selector) => [...matchers, ...selector]);

/** A series may pass several selectors. */
function distinct<T>(lists: readonly (readonly T[])[], labelsOf: (item: T) => Labels): T[] {
  const byKey = new Map(lists.flat().map((item) => [labelsOf(item).key(), item]));
  return [...byKey.values()].sort((a, b) => labelsOf(a).compare(labelsOf(b)));
}

const first = <T>(sorted: T[], limit: number): T[] => (limit > 0 ? sorted.slice(0, limit) : sorted);

function scopedStorage(storage: Storage, scope: Selectors): Storage {
  // Stores cache their matches by the identity of the list, which all parts of a selection share.
  const known = new WeakMap<readonly Matcher[], Matcher[][]>();
  const setsOf = (matchers: readonly Matcher[]): Matcher[][] => {
    if (!known.has(matchers)) known.set(matchers, withinScope(matchers, scope));
    return known.get(matchers) ?? [];
  };
  const wrap = (inner: Storage): Storage => ({
    async select(request: SelectRequest, signal: AbortSignal): Promise<readonly SeriesColumns[]> {
      const sets = setsOf(request.matchers);
      const found = await Promise.all(sets.map((matchers) => inner.select({ ...request, matchers }, signal)));
      return found.length === 1 ? (found[0] ?? []) : distinct(found, ({ labels }) => labels);
    },
    parts(matchers, spanMs) {
      const [only, second] = setsOf(matchers);
      return (inner.parts?.(second === undefined ? (only ?? matchers) : matchers, spanMs) ?? []).map(wrap);
    },
  });
  return wrap(storage);
}

export function scopedShards(
  shards: LocalShards & Partial<Pick<OpenShards, 'unreadable'>>,
  scope: Selectors,
): LocalShards & OpenShards {
  const each = <T>(matchers: readonly Matcher[], read: (set: Matcher[]) => Promise<T[]>): Promise<T[][]> =>
    Promise.all(withinScope(matchers, scope).map(read));
  const strings = (lists: string[][], limit: number): string[] => {
    const values = [...new Set(lists.flat())];
    return limit > 0 ? first(values.sort(compareBytes), limit) : values;
  };
  return {
    ...scopedStorage(shards, scope),
    pastChanges: shards.pastChanges,
    get unreadable() {
      return shards.unreadable;
    },
    async series(matchers, fromMs, toMs, limit) {
      const found = await each(matchers, (set) => shards.series(set, fromMs, toMs, limit));
      return first(
        distinct(found, (labels) => labels),
        limit,
      );
    },
    labelNames: async (matchers, fromMs, toMs, limit) =>
      strings(await each(matchers, (set) => shards.labelNames(set, fromMs, toMs, limit)), limit),
    labelValues: async (name, matchers, fromMs, toMs, limit) =>
      strings(await each(matchers, (set) => shards.labelValues(name, set, fromMs, toMs, limit)), limit),
    exemplars: (anyOf, fromMs, toMs) =>
      shards.exemplars(
        anyOf.flatMap((matchers) => withinScope(matchers, scope)),
        fromMs,
        toMs,
      ),
  };
}

/** The same for `remote_read` sources. */
export function scopedSources(
  sources: ExternalSources | undefined,
  scope: SeriesScope | undefined,
): ExternalSources | undefined {
  if (sources === undefined || scope === undefined) return sources;
  return async (reads) => {
    const external = await sources(reads);
    return external && scopedExternal(external, compileScope(scope));
  };
}

/** The results are checked too, because another server may not apply every matcher. */
function scopedExternal(external: ExternalSeries, scope: Selectors): ExternalSeries {
  return {
    warnings: external.warnings,
    async select(request, signal) {
      const lists = await Promise.all(
        scope.map(async (selector) => {
          const found = await external.select(
            { ...request, matchers: [...request.matchers, ...selector] },
            signal,
          );
          return found.map((list) => list.filter(({ labels }) => matchesAll(selector, labels)));
        }),
      );
      return lists.flat();
    },
  };
}
