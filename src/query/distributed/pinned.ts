/**
 * Selectors that name a target: with equality matchers on both job and instance, all matching series are in that
 * target's shard, so no other shard is read.
 */
import { type Assignment, type Matcher, MatchType, type ShardsAt } from '../../lib/model/index.ts';
import type { Replicas } from './replicas.ts';

/** The only shard with series that pass all of the matchers; undefined when it can't be told. */
function shardOf(matchers: readonly Matcher[], replicas: Replicas): number | undefined {
  const equalTo = (name: string): string | undefined =>
    matchers.find((matcher) => matcher.name === name && matcher.type === MatchType.Equal)?.value;
  const job = equalTo('job');
  const instance = equalTo('instance');
  // Without an instance, other labels determine the shard.
  if (job === undefined || instance === undefined || instance === '') return undefined;
  return replicas.shardOfTarget?.(job, instance);
}

/** The shards that these selections need. Undefined means all, as when there are no selections. */
export function pinnedShards(
  selections: readonly (readonly Matcher[])[],
  replicas: Replicas,
): ReadonlySet<number> | undefined {
  if (selections.length === 0) return undefined;
  const shards = new Set<number>();
  for (const matchers of selections) {
    const shard = shardOf(matchers, replicas);
    if (shard === undefined) return undefined;
    shards.add(shard);
  }
  return shards;
}

/** Restricts an assignment to these shards. */
export function narrowed(assignment: Assignment, shards: ReadonlySet<number> | undefined): Assignment {
  if (shards === undefined) return assignment;
  const of = <T extends ShardsAt>(sets: readonly T[]): T[] =>
    sets.flatMap((at) => {
      const kept = at.shards.filter((shard) => shards.has(shard));
      return kept.length === 0 ? [] : [{ ...at, shards: kept }];
    });
  const { whole, scattered, missing } = assignment;
  return { ...assignment, whole: of(whole), scattered: of(scattered), missing: of(missing) };
}
