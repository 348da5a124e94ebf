/**
 * The one place where a caller's scope is enforced on series. Every read of a shard goes through here, so queries,
 * statistics, limits and error messages never see another series.
 */

import { endsStep, inSlices, type Steps } from '../../lib/base/index.ts';
import {
  compileScope,
  LabelsIndex,
  type Matcher,
  matchesAll,
  type SeriesColumns,
  type SeriesScope,
  sortByLabels,
} from '../../lib/model/index.ts';
import type { SelectRequest, Storage } from '../promql/index.ts';
import type { ExternalSeries, ExternalSources } from './external_series.ts';
import type { LocalShards } from './local_shards.ts';
import { type LookupRequest, matcherSets } from './payload.ts';
import type { OpenShards } from './replicas.ts';

/** A compiled `SeriesScope`, with at least one selector. */
export type Selectors = readonly (readonly Matcher[])[];

export const withinScope = (matchers: readonly Matcher[], scope: Selectors): Matcher[][] =>
  scope.map((selector) => [...matchers, ...selector]);

/** A series may pass several selectors. */
function* distinct(lists: readonly (readonly SeriesColumns[])[]): Steps<SeriesColumns[]> {
  const seen = new LabelsIndex();
  const series: SeriesColumns[] = [];
  for (const list of lists) {
    for (const [i, one] of list.entries()) {
      if (seen.add(one.labels) === series.length) series.push(one);
      if (endsStep(i)) yield;
    }
  }
  return yield* sortByLabels(series, ({ labels }) => labels);
}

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
      return found.length === 1 ? (found[0] ?? []) : inSlices(distinct(found), request.pace);
    },
    parts: (plan) =>
      (inner.parts?.({ ...plan, selections: plan.selections.flatMap(setsOf) }) ?? []).map(wrap),
    async split(plan) {
      const reads = plan.reads.flatMap((read) =>
        setsOf(read.matchers).map((matchers) => ({ ...read, matchers })),
      );
      return ((await inner.split?.({ ...plan, reads })) ?? []).map(wrap);
    },
  });
  return wrap(storage);
}

export function scopedShards(
  shards: LocalShards & Partial<Pick<OpenShards, 'unreadable'>>,
  scope: Selectors,
): LocalShards & OpenShards {
  const scoped = (request: LookupRequest): LookupRequest => ({
    ...request,
    anyOf: matcherSets(request).flatMap((matchers) => withinScope(matchers, scope)),
  });
  return {
    ...scopedStorage(shards, scope),
    pastChanges: shards.pastChanges,
    get unreadable() {
      return shards.unreadable;
    },
    series: (request, budget) => shards.series(scoped(request), budget),
    labels: (name, request, budget) => shards.labels(name, scoped(request), budget),
    exemplars: (request, budget) => shards.exemplars(scoped(request), budget),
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
