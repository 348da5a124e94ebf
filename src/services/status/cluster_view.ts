/** The cluster as one node knows it, in the shape of `/api/v1/cluster`. */

import {
  type ClusterParts,
  committedSettings,
  dataNodes,
  largestSetting,
  type Member,
  maintenanceKey,
  startingMembers,
} from '../../cluster/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import { unsettledMs } from '../../lib/model/index.ts';
import type { ClusterLayout, ClusterMemberView } from '../../server/api/index.ts';
import { movementsOf } from './movements.ts';

export type KnownCluster = ClusterParts<'members' | 'nodeId' | 'raft' | 'shards' | 'health'>;

export function clusterView(
  name: string,
  cluster: KnownCluster,
  notifier: string | undefined,
  clock: Clock,
): ClusterLayout {
  const table = cluster.shards.table();
  const shards = table?.shards ?? [];
  const owned = new Map<string, number>();
  for (const { owner } of shards) owned.set(owner, (owned.get(owner) ?? 0) + 1);
  const known = cluster.members.all().filter(({ state }) => state !== 'forgotten');
  const { demoted, excluded } = cluster.health;
  const settings = committedSettings(cluster.members.committed(), (key) =>
    cluster.raft.keyed('feature').get(key),
  );
  const starting = startingMembers(known);
  const members = known.map((member): ClusterMemberView => {
    const { id, startedAtMs } = member.meta;
    const until = maintenanceUntil(cluster, id, clock);
    const isStarting = (starting.get(id) ?? 0) > clock.monotonicMs();
    return {
      ...memberView(member, clock),
      status: cluster.members.statusOf(id),
      shards: owned.get(id) ?? 0,
      // If the start announcements have lapsed, the node failed to start. It is shown as dead rather than
      // stopped.
      ...(starting.has(id) && !isStarting && { state: 'dead' }),
      ...(isStarting && { isStarting, since: new Date(startedAtMs).toISOString() }),
      ...(demoted.includes(id) && { isDemoted: true }),
      ...(until !== undefined && { maintenanceUntil: until }),
      ...(cluster.members.hasUnlistedData(member) && { hasUnlistedData: true }),
    };
  });
  return {
    name,
    self: cluster.nodeId,
    leader: cluster.raft.leader() ?? null,
    frozen: cluster.raft.lacksQuorum,
    notifier: notifier ?? null,
    version: table?.version ?? 0,
    replicationFactor: largestSetting(settings.values(), 'copies'),
    members: members.sort((a, b) => (a.id < b.id ? -1 : 1)),
    controlGroup: controlGroup(cluster),
    shards: shards.map((entry, shard) => {
      const { owner, epoch, replicas, inSync } = entry;
      return { shard, owner, epoch, holders: dataNodes(entry), replicas, inSync };
    }),
    movements: movementsOf(
      shards,
      known.filter(
        ({ meta }) => !excluded.includes(meta.id) && (!cluster.raft.lacksQuorum || meta.lacksState !== true),
      ),
    ),
    placement: (table?.placement?.jobs ?? []).map(({ job, labels, mixedUntilMs }) => {
      const isSettled = mixedUntilMs !== unsettledMs;
      const mixedUntil = isSettled && mixedUntilMs > 0 ? new Date(mixedUntilMs).toISOString() : null;
      return { job, labels, settled: isSettled, mixedUntil };
    }),
  };
}

/** RFC 3339; undefined unless the node is under maintenance. */
export function maintenanceUntil(cluster: KnownCluster, nodeId: string, clock: Clock): string | undefined {
  const untilMs = cluster.raft.keyed('feature').get(maintenanceKey(nodeId))?.expiresAtMs ?? 0;
  return untilMs > clock.nowMs() ? new Date(untilMs).toISOString() : undefined;
}

function memberView(
  { meta, state, sinceMs }: Member,
  clock: Clock,
): Omit<ClusterMemberView, 'status' | 'shards'> {
  // A live node's gossip record changes often, so its start time is used instead.
  const since = state === 'alive' ? meta.startedAtMs : clock.nowMs() - (clock.monotonicMs() - sinceMs);
  return {
    id: meta.id,
    state,
    since: new Date(since).toISOString(),
    role: meta.role,
    zone: meta.zone,
    address: meta.advertiseAddress,
    httpAddress: meta.httpAddress,
    version: meta.version,
    configHash: meta.configHash,
  };
}

function controlGroup(cluster: KnownCluster): ClusterLayout['controlGroup'] {
  const group = cluster.raft.group();
  if (group === undefined) return null;
  return { id: group.groupId, term: cluster.raft.term(), voters: [...group.voters].sort() };
}
