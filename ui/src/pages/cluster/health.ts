/** Derives shard health and the list of problems from /api/v1/cluster. */
import type { Cluster, Member, Shard } from '../../api/types.ts';
import { plural } from '../../lib/format.ts';

export type ReplicaState = 'owner' | 'in sync' | 'catching up' | 'handing off' | 'down';

export interface Problem {
  tone: 'bad' | 'warn';
  title: string;
  detail: string;
}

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

export function shardHealth(shard: Shard, members: Member[]): 'healthy' | 'degraded' | 'incomplete' {
  const isReachable = (id: string) => members.some((member) => member.id === id && isUp(member));
  const current = [shard.owner, ...shard.inSync].filter(isReachable);
  if (current.length === 0 || shard.holders.some((id) => id !== shard.owner && !isReachable(id)))
    return 'incomplete';
  // A draining node's replica counts until its replacement has caught up.
  return new Set(current).size >= shard.replicas.length ? 'healthy' : 'degraded';
}

function memberProblems({ id, state, status }: Member): Problem[] {
  if (state === 'alive' || status === 'drained') return [];
  if (state === 'suspect')
    return [
      {
        tone: 'warn',
        title: `${id} is not responding`,
        detail: 'It will be marked down unless it responds within a few seconds.',
      },
    ];
  return [
    { tone: 'bad', title: `${id} is down`, detail: 'Start it again, or forget it if it will not come back.' },
  ];
}

function shardProblems({ shards, members }: Cluster): Problem[] {
  const { incomplete, degraded } = Object.groupBy(shards, (shard) => shardHealth(shard, members));
  const problems: Problem[] = [];
  if (incomplete)
    problems.push({
      tone: 'bad',
      title: `${plural(incomplete.length, 'shard has', 'shards have')} unreachable data`,
      detail: 'Query results may be incomplete until the nodes that store the data are back.',
    });
  if (degraded)
    problems.push({
      tone: 'warn',
      title: `${plural(degraded.length, 'shard is', 'shards are')} under-replicated`,
      detail: 'Their data is available, but fewer replicas are in sync than configured.',
    });
  return problems;
}

function disagreement(members: Member[], field: 'configHash' | 'version', title: string): Problem[] {
  const groups = [...Map.groupBy(members, (member) => member[field])];
  const detail = groups
    .map(([value, nodes]) => `${nodes.map(({ id }) => id).join(', ')}: ${value}`)
    .join(' · ');
  return groups.length > 1 ? [{ tone: 'warn', title, detail }] : [];
}

function leadershipProblems({ frozen, leader, notifier }: Cluster): Problem[] {
  if (!frozen && leader !== null) return [];
  const detail = `Shard placement and silences cannot change. ${notifier ?? 'No node'} sends notifications.`;
  return [{ tone: 'bad', title: frozen ? 'No quorum' : 'No leader', detail }];
}

/** A problem that several nodes report is listed once. */
function reportedProblems({ problems = [] }: Cluster): Problem[] {
  const distinct = new Map(problems.map((problem) => [problem.message, problem]));
  return [...distinct.values()].map(({ code, severity, message }) => {
    const nodes = problems.filter((other) => other.message === message).map(({ node }) => node);
    const name = code.replaceAll('_', ' ').replace(/^./, (letter) => letter.toUpperCase());
    return {
      tone: severity === 'warning' ? 'warn' : 'bad',
      title: `${name} (${nodes.join(', ')})`,
      detail: message,
    };
  });
}

/** Errors first. */
export function clusterProblems(cluster: Cluster): Problem[] {
  const members = currentMembers(cluster);
  const running = members.filter(isUp);
  return [
    ...leadershipProblems(cluster),
    ...members.flatMap(memberProblems),
    ...shardProblems(cluster),
    ...reportedProblems(cluster),
    ...disagreement(
      running.filter(({ role }) => role !== 'witness'),
      'configHash',
      'Nodes have different configurations',
    ),
    ...disagreement(running, 'version', 'Nodes run different versions'),
  ].sort((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
}
