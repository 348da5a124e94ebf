/**
 * The first step of a clean stop: the node announces it, and keeps scraping and accepting writes until the leader has
 * made other in-sync replicas the owners of its shards.
 */

import { type ClusterParts, isLiving } from '../../cluster/index.ts';
import type { Clock, Logger } from '../../lib/base/index.ts';

interface Deps {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A new table takes about 0.6 s. The stop of a healthy cluster's node must fit into the 10 s after which container runtimes kill a process. */
const deadlineMs = 2_000;

/** Never rejects: a shard that has not moved in time does so when the node has left. */
export async function releaseOwnership({ cluster, clock, log }: Deps): Promise<void> {
  const { nodeId } = cluster;
  const canOwn = (id: string): boolean => {
    const member = cluster.members.get(id);
    return id !== nodeId && member !== undefined && isLiving(member.state) && member.meta.isStopping !== true;
  };
  const isDone = (): boolean =>
    cluster.raft.lacksQuorum ||
    cluster.shards.table()?.shards.some(({ owner, inSync }) => owner === nodeId && inSync.some(canOwn)) !==
      true;
  cluster.members.announce({ isStopping: true });
  const { promise, resolve } = Promise.withResolvers<void>();
  const check = (): void => {
    if (isDone()) resolve();
  };
  const timer = clock.after(deadlineMs, resolve);
  const unsubscribe = cluster.events.subscribe({ onTable: check, onMembers: check, onFrozen: check });
  await promise;
  timer.cancel();
  unsubscribe();
  if (!isDone()) log.info('Stopping before all shards have a new owner; some scrapes may be late');
}
