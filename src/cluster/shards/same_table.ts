/**
 * Without a quorum, members can have different tables, as after an absence or with a restored disk. Each would then take
 * some shards for the other's, and nobody would scrape their targets.
 */
import type { Member } from '../gossip/types.ts';

/**
 * The members with the most common table, so that as many as possible share the work. The newer table wins a tie.
 * A member that has yet to name its table is kept, because it most likely has that one.
 */
export function withSameTable(members: readonly Member[]): readonly Member[] {
  const versionOf = ({ meta }: Member): number => meta.frozenTableVersion ?? 0;
  const named = members.map(versionOf).filter((version) => version > 0);
  const count = (version: number): number => named.filter((other) => other === version).length;
  const [chosen] = [...new Set(named)].sort((a, b) => count(b) - count(a) || b - a);
  return members.filter((member) => versionOf(member) === 0 || versionOf(member) === chosen);
}
