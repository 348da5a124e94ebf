/** Wires the workers' reports about their disks to the cluster, and stores and sends the samples in flight at shutdown. */
import { diskName, diskProps } from '../../actors/index.ts';
import type { ClusterContext } from './context.ts';

const drainDeadlineMs = 7_000;
/** The next owner continues from the stored position, so flushing only spares the receiver some repeats. */
const clusterFlushMs = 2_000;

/** Wired last: storing a scrape needs the other services, so the drain is the first step of a shutdown. */
export function wireDisk({ system, cluster, workers, flags, onStop }: ClusterContext): void {
  system.spawn(diskProps(cluster), diskName);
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
