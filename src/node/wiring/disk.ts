/** Wires the workers' reports about their disks to the cluster, and stores and sends the samples in flight at shutdown. */
import { diskName, diskProps, drainScrapesCall, flushRemoteWriteCall } from '../../actors/index.ts';
import { type ClusterNode, diskMarkKey, markDisk } from '../../cluster/index.ts';
import { type Clock, repeat } from '../../lib/base/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import type { ClusterContext } from './context.ts';

/** The limit for all nodes together, so each node of a large cluster writes its mark less often. */
const marksPerMinuteMax = 10;
/** The next owner continues from the stored position, so flushing only spares the receiver some repeats. */
const clusterFlushMs = 2_000;

/** Wired last: storing a scrape needs the other services, so the drain is the first step of a shutdown. */
export function wireDisk(context: ClusterContext, gaps: GapKeeper): void {
  const { system, cluster, workers, flags, clock, onStop } = context;
  system.spawn(diskProps(cluster, gaps), diskName);
  onStop(keepDiskMarked(cluster, clock));
  onStop(async () => {
    await Promise.allSettled(workers.each(drainScrapesCall, undefined));
    const hasOthers = cluster
      .members()
      .some(({ meta, state }) => state === 'alive' && meta.id !== cluster.nodeId);
    const flushMs = hasOthers
      ? Math.min(clusterFlushMs, flags.remoteFlushDeadlineMs)
      : flags.remoteFlushDeadlineMs;
    if (flushMs === 0) return;
    await Promise.allSettled(workers.each(flushRemoteWriteCall, undefined, flushMs));
  });
}

/**
 * Commits the disk mark at the start and then periodically. A failed proposal is repeated at the next change
 * of the table, the members or the leader.
 */
function keepDiskMarked(cluster: ClusterNode, clock: Clock): () => void {
  const { nodeId } = cluster;
  // Two marks are due at the start: the first may only repeat the log index from before the start, while the
  // second exceeds it.
  let marksDue = 2;
  let isProposing = false;
  const check = (): void => {
    if (isProposing || marksDue === 0 || cluster.isFrozen || cluster.table() === undefined) return;
    // A node that is alone has no other log to compare its own with.
    const isAlone = cluster.controlMembers().length <= 1;
    if (isAlone && cluster.keyed('feature').get(diskMarkKey(nodeId)) !== undefined) return;
    const mark = cluster.logMark;
    if (mark === undefined) return;
    isProposing = true;
    // Hooks run while Raft applies entries, which must finish first.
    Promise.resolve(markDisk(nodeId, isAlone ? undefined : mark))
      .then((command) => cluster.propose(command))
      .then(
        () => {
          isProposing = false;
          marksDue--;
          check();
        },
        () => {
          isProposing = false;
        },
      );
  };
  let minutes = 0;
  const timer = repeat(clock, 60_000, () => {
    if (++minutes * marksPerMinuteMax < cluster.controlMembers().length) return;
    minutes = 0;
    marksDue ||= 1;
    check();
  });
  const unsubscribe = cluster.subscribe({ onTable: check, onMembers: check, onLeader: check });
  return () => {
    timer.cancel();
    unsubscribe();
  };
}
