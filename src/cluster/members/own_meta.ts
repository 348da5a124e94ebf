/** The metadata that a node announces when it starts. */

import type { RaftGroup } from '../consensus/raft_group.ts';
import type { MemberMeta } from '../gossip/types.ts';
import type { ClusterOptions } from '../options.ts';
import { protocolMax, protocolMin } from '../wire/protocol.ts';

export function ownMeta(
  options: ClusterOptions,
  { node }: Pick<RaftGroup, 'node'>,
  rest: Pick<MemberMeta, 'advertiseAddress' | 'startedAtMs' | 'hasUnlistedData' | 'lacksState'>,
): MemberMeta {
  const { nodeId, httpAddress, alertmanagerAddress, zone, version, configHash, expect, role } = options;
  return {
    id: nodeId,
    raftId: node.selfId,
    httpAddress,
    alertmanagerAddress,
    zone,
    version,
    configHash,
    groupId: node.groupId ?? '',
    voter: node.isVoter,
    expect,
    role,
    protocolMin,
    protocolMax,
    ...(options.holdsVersion === true && { holdsVersion: true }),
    ...(options.hasStores === true && !node.hadTableAtStart && { storedShards: options.shards }),
    // They open when there are other nodes.
    streamPorts: [],
    ...rest,
  };
}
