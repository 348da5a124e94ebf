/** Forwards the workers' disk and gap reports to the cluster. One per node, in the control thread. */

import type { ClusterNode } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { gapId, type KnownGap, withGap } from '../../lib/model/index.ts';
import { type ActorProps, settle } from '../../lib/runtime/index.ts';
import type { DiskMessage } from '../../storage/replication/index.ts';

export const diskName = 'disk';

type Cluster = Pick<ClusterNode, 'nodeId' | 'propose' | 'table' | 'isProvisional' | 'diskState'>;

interface Gaps {
  add(gap: KnownGap): void;
  change(change: (gaps: readonly KnownGap[]) => readonly KnownGap[]): Promise<void>;
}

export function diskProps(cluster: Cluster, gaps: Gaps): ActorProps<DiskMessage> {
  const refusingWorkers = new Set<number>();
  const receive = (message: DiskMessage): void => {
    switch (message.type) {
      case 'dataLost':
        settle(reportLoss(cluster, message.shards, message.splits), message.replyTo);
        break;
      case 'gapFound':
        gaps.add(message.gap);
        break;
      case 'commitGap':
        settle(
          gaps.change((known) => withGap(known, message.gap)),
          message.replyTo,
        );
        break;
      case 'acceptGap':
        settle(
          gaps.change((known) => known.filter((gap) => gapId(gap) !== message.id)),
          message.replyTo,
        );
        break;
      case 'writable':
        if (message.isWritable) refusingWorkers.delete(message.worker);
        else refusingWorkers.add(message.worker);
        cluster.diskState.setStoresWritable(refusingWorkers.size === 0);
        message.replyTo.ok(undefined);
    }
  };
  return { kind: 'disk', create: () => ({ receive }) };
}

/** The cluster treats disk damage like a power loss: the node's samples are valid, but may be incomplete. */
async function reportLoss(cluster: Cluster, shards: readonly number[], splits: number): Promise<number> {
  const { nodeId } = cluster;
  await cluster.propose({ kind: 'shardsDamaged', nodeId, shards, splits });
  const table = cluster.table();
  if (table === undefined || cluster.isProvisional)
    throw new CodedError('unavailable', 'there is no committed shard table');
  return table.version;
}
