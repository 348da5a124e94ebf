/** Passes what the workers report about their disks on to the cluster. One per node, in the control thread. */

import type { ClusterNode } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { type ActorProps, settle } from '../../lib/runtime/index.ts';
import type { DiskMessage } from '../../storage/replication/index.ts';

export const diskName = 'disk';

type Cluster = Pick<ClusterNode, 'nodeId' | 'propose' | 'table' | 'isProvisional' | 'diskState'>;

export function diskProps(cluster: Cluster): ActorProps<DiskMessage> {
  const refusingWorkers = new Set<number>();
  const receive = (message: DiskMessage): void => {
    if (message.type === 'dataLost') {
      settle(reportLoss(cluster, message.shards, message.splits), message.replyTo);
      return;
    }
    if (message.isWritable) refusingWorkers.delete(message.worker);
    else refusingWorkers.add(message.worker);
    cluster.diskState.setStoresWritable(refusingWorkers.size === 0);
    message.replyTo.ok(undefined);
  };
  return { kind: 'disk', create: () => ({ receive }) };
}

/** To the cluster, damage is the same as a power loss: the node has valid samples, but perhaps not all of them. */
async function reportLoss(cluster: Cluster, shards: readonly number[], splits: number): Promise<number> {
  const { nodeId } = cluster;
  await cluster.propose({ kind: 'shardsDamaged', nodeId, shards, splits });
  const table = cluster.table();
  if (table === undefined || cluster.isProvisional)
    throw new CodedError('unavailable', 'there is no committed shard table');
  return table.version;
}
