/** The cluster state that is sent to the shard workers. */

import {
  type ClusterParts,
  type MemberMeta,
  memberHasVersion,
  type ShardTable,
  unreachableFrom,
} from '../../cluster/index.ts';
import { agreedRetention, historyInForce, policyInForce } from '../../services/limits/index.ts';
import type { ClusterState, StreamListeners } from '../../storage/shards/index.ts';
import { largestOfOthers } from '../config/settings_agreement.ts';

export type KnownCluster = ClusterParts<'members' | 'nodeId' | 'raft' | 'shards' | 'health'>;

/** The live members and their shards, with the `table` that the workers must use. */
export function clusterState(cluster: KnownCluster, table: ShardTable): ClusterState {
  const members = cluster.members.all();
  const self = cluster.nodeId;
  const lacksQuorum = cluster.raft.lacksQuorum;
  const { isProvisional } = cluster.shards;
  // A member without state serves nothing until there is a quorum.
  const serves = ({ id, lacksState }: MemberMeta): boolean =>
    !lacksQuorum || lacksState !== true || id === self;
  const live = members.filter(
    ({ state, meta }) => (state === 'alive' || state === 'suspect') && serves(meta),
  );
  const unlisted = members.filter((one) => cluster.members.hasUnlistedData(one) && one.state !== 'forgotten');
  return {
    self,
    table,
    lacksQuorum,
    isProvisional,
    clusterId: members.find(({ meta }) => meta.id === self)?.meta.groupId ?? '',
    live: live.map(({ meta }) => meta.id),
    demoted: cluster.health.excluded,
    unreachable: unreachableFrom(self, cluster.health.records),
    full: live.filter(({ meta }) => meta.isDiskFull).map(({ meta }) => meta.id),
    refusing: live.filter(({ meta }) => meta.isDiskFull && !meta.isSplitStalled).map(({ meta }) => meta.id),
    isFollowerMemoryLow: live.some(
      ({ meta: { id, isMemoryLow } }) =>
        isMemoryLow &&
        id !== self &&
        table.shards.some(({ owner, inSync }) => owner === self && inSync.includes(id)),
    ),
    unlisted: unlisted.map(({ meta }) => meta.id),
    policy: policyInForce(cluster.raft)?.policy,
    history: historyInForce(cluster.raft),
    copies: largestOfOthers(cluster, 'copies'),
    othersRetentionMs: largestOfOthers(cluster, 'retentionMs'),
    agreedRetentionMs: agreedRetention(cluster.raft)?.timeMs ?? 0,
    disks: new Map(members.map(({ meta: { id } }) => [id, cluster.members.diskOf(id)])),
    listeners: new Map(members.map(({ meta }) => [meta.id, listenersOf(meta)])),
    hasOlderMembers:
      !cluster.members.hasVersion('0.11') && members.some(({ meta }) => !memberHasVersion(meta, '0.11')),
  };
}

/** A peer may advertise an invalid address, in which case it has no reachable workers. */
const listenersOf = (meta: MemberMeta): StreamListeners => ({
  host: meta.advertiseAddress.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1'),
  ports: meta.streamPorts,
});
