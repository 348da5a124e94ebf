/** The Raft entries that list the groups that are full, and those that are near their limit. */
import type { QuotaReport } from '../../actors/index.ts';
import { neverMs, putJson, readJson } from '../../alerts/state/index.ts';
import type { Consensus, EntryUpdate } from '../../cluster/index.ts';
import { limitId, type MatcherSpec, MatchType, type SeriesLimit } from '../../lib/model/index.ts';
import { churnPrefix } from '../../storage/tsdb/index.ts';
import { groupLists, groupsToList } from './allowances.ts';

type List = keyof typeof groupLists;

export interface NearGroup {
  /** The limit's selector, and a matcher for each `per` label. */
  readonly selector: readonly MatcherSpec[];
  readonly maxSeries: number;
  /** The group is near its bound on new series, and not on active ones. */
  readonly isChurn: boolean;
}

export function listedGroups(raft: Consensus, list: List): readonly string[] {
  const entry = raft.keyed('policy').get(`${list}-groups`);
  return entry === undefined ? [] : readJson<string[]>(entry);
}

export function listUpdates(raft: Consensus, reports: readonly QuotaReport[]): EntryUpdate[] {
  return (['full', 'near'] as const).flatMap((list) => {
    const before = listedGroups(raft, list);
    const keys = groupsToList(groupLists[list], reports, before);
    return JSON.stringify(keys) === JSON.stringify(before)
      ? []
      : putJson('policy', `${list}-groups`, keys, neverMs);
  });
}

export function nearGroups(raft: Consensus, limits: readonly SeriesLimit[] = []): NearGroup[] {
  const byId = new Map(
    limits.toSorted((a, b) => b.maxSeries - a.maxSeries).map((one) => [limitId(one), one]),
  );
  return listedGroups(raft, 'near').flatMap((key) => {
    const isChurn = key.startsWith(churnPrefix);
    const [id = '', ...values] = key.slice(isChurn ? churnPrefix.length : 0).split('\0');
    const limit = byId.get(id);
    if (limit === undefined) return [];
    const own = limit.per.map((name, at) => ({ type: MatchType.Equal, name, value: values[at] ?? '' }));
    return { selector: [...limit.match, ...own], maxSeries: limit.maxSeries, isChurn };
  });
}
