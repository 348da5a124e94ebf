/** Wires the workers' reports about their disks to the cluster, and stores the scrapes in flight at shutdown. */
import { diskName, diskProps } from '../../actors/index.ts';
import type { ClusterContext } from './context.ts';

const drainDeadlineMs = 7_000;

/** Wired last: storing a scrape needs the other services, so the drain is the first step of a shutdown. */
export function wireDisk({ system, cluster, workers, onStop }: ClusterContext): void {
  system.spawn(diskProps(cluster), diskName);
  onStop(async () => {
    await Promise.allSettled(
      workers.running.map((worker) =>
        worker.ask<void>((replyTo) => ({ type: 'drainScrapes', replyTo }), drainDeadlineMs),
      ),
    );
  });
}
