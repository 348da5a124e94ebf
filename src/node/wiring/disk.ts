/** Wires the workers' reports about their disks to the cluster, and stores and sends the samples in flight at shutdown. */
import { diskName, diskProps } from '../../actors/index.ts';
import { type ClusterNode, diskMarkKey, markDisk } from '../../cluster/index.ts';
import type { ClusterContext } from './context.ts';

const drainDeadlineMs = 7_000;
/** The next owner continues from the stored position, so flushing only spares the receiver some repeats. */
const clusterFlushMs = 2_000;

/** Wired last: storing a scrape needs the other services, so the drain is the first step of a shutdown. */
export function wireDisk({ system, cluster, workers, flags, onStop }: ClusterContext): void {
  system.spawn(diskProps(cluster), diskName);
  onStop(keepDiskMarked(cluster));
  onStop(async () => {
    await Promise.allSettled(
      workers.running.map((worker) =>
        worker.ask<void>((replyTo) => ({ type: 'drainScrapes', replyTo }), drainDeadlineMs),
      ),
    );
    const hasOthers = cluster
      .members()
      .some(({ meta, state }) => state === 'alive' && meta.id !== cluster.nodeId);
    const flushMs = hasOthers
      ? Math.min(clusterFlushMs, flags.remoteFlushDeadlineMs)
      : flags.remoteFlushDeadlineMs;
    if (flushMs === 0) return;
    await Promise.allSettled(
      workers.running.map((worker) =>
        worker.ask<void>((replyTo) => ({ type: 'flushRemoteWrite', replyTo }), flushMs),
      ),
    );
  });
}

/** A proposal that fails is repeated at the next change of the table, the members or the leader. */
function keepDiskMarked(cluster: ClusterNode): () => void {
  const { nodeId } = cluster;
  let isProposing = false;
  const done = (): void => {
    isProposing = false;
  };
  const check = (): void => {
    if (isProposing || cluster.isFrozen || cluster.table() === undefined) return;
    if (cluster.keyed('feature').get(diskMarkKey(nodeId)) !== undefined) return;
    isProposing = true;
    // Hooks run while Raft applies entries, which must finish first.
    Promise.resolve(markDisk(nodeId))
      .then((command) => cluster.propose(command))
      .then(done, done);
  };
  return cluster.subscribe({ onTable: check, onMembers: check, onLeader: check });
}
