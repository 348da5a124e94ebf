/** Derives the states of members and replicas from /api/v1/cluster. */
import type { Cluster, Member, Shard, Verdict } from '../../api/types.ts';

export type ReplicaState = 'owner' | 'in sync' | 'catching up' | 'handing off' | 'down';

export const toneOf = { ok: 'good', warning: 'warn', error: 'bad' } as const;

export const isUp = ({ state }: Member) => state === 'alive' || state === 'suspect';

export const currentMembers = ({ members }: Cluster) =>
  members
    .filter(({ status }) => status !== 'forgotten')
    .sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));

/** Undefined when the node has nothing to do with the shard. */
export function replicaState(
  { owner, replicas, inSync, holders }: Shard,
  member: Member,
): ReplicaState | undefined {
  if (![owner, ...replicas, ...inSync, ...holders].includes(member.id)) return undefined;
  if (!isUp(member)) return 'down';
  if (member.id === owner) return 'owner';
  if (inSync.includes(member.id)) return 'in sync';
  return replicas.includes(member.id) ? 'catching up' : 'handing off';
}

/** Without a quorum the table is provisional: it lists the reachable replicas only. */
export function shardHealth(
  shard: Shard,
  members: Member[],
  frozen = false,
  replicationFactor = 1,
): 'fully replicated' | 'not replicated' | 'under-replicated' | 'unavailable' {
  const isReachable = (id: string) => members.some((member) => member.id === id && isUp(member));
  const current = [shard.owner, ...shard.inSync].filter(isReachable);
  if (current.length === 0 || shard.holders.some((id) => id !== shard.owner && !isReachable(id)))
    return 'unavailable';
  const nodes = members.filter((one) => isUp(one) && one.role === 'node' && one.status === 'active').length;
  const wanted = Math.max(shard.replicas.length, Math.min(replicationFactor, nodes));
  // A draining node's replica counts until its replacement has caught up.
  if (frozen || new Set(current).size < wanted) return 'under-replicated';
  return wanted > 1 ? 'fully replicated' : 'not replicated';
}

type Problem = Verdict['problems'][number];

/** Joins the problems of one kind and severity, which usually differ only in a node's name or figures. */
export function joinedProblems(problems: Problem[]): (Problem & { reasons: string[]; remedies: string[] })[] {
  const joined = new Map<string, Problem[]>();
  for (const problem of problems) {
    const key = `${problem.code} ${problem.severity}`;
    joined.set(key, [...(joined.get(key) ?? []), problem]);
  }
  return Array.from(joined.values(), (same) => ({
    ...(same[0] as Problem),
    nodes: [...new Set(same.flatMap(({ nodes }) => nodes))],
    remedies: [...new Set(same.map(({ remedy }) => remedy))],
    reasons: same.map(({ scope, nodes, reason }) =>
      same.length > 1 && scope === 'node' ? `${nodes.join(', ')}: ${reason}` : reason,
    ),
  }));
}
