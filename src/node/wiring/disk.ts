/** Wires the workers' reports about their disks to the cluster, and stores and sends the samples in flight at shutdown. */
import { flushRemoteWriteCall } from '../../actors/index.ts';
import { type ClusterNode, diskMarkKey, markDisk } from '../../cluster/index.ts';
import { type Clock, CodedError, repeat } from '../../lib/base/index.ts';
import { gapId, withGap } from '../../lib/model/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import {
  acceptGapCall,
  addLossCall,
  commitGapCall,
  dataLostCall,
  syncStoresCall,
  writableCall,
} from '../../storage/shards/index.ts';
import type { ClusterContext } from './context.ts';
import { drainScrapes } from './drain.ts';

/** The limit for all nodes together, so each node of a large cluster writes its mark less often. */
const marksPerMinuteMax = 10;
/** The next owner continues from the stored position, so flushing only spares the receiver some repeats. */
const clusterFlushMs = 2_000;

/** Wired last: storing a scrape needs the other services, so the drain is the first step of a shutdown. */
export function wireDisk(context: ClusterContext, gaps: GapKeeper): void {
  const { calls, cluster, workers, flags, clock, onStop } = context;
  // The cluster treats disk damage like a power loss: the node's samples are valid, but may be incomplete.
  calls.handle(dataLostCall, async (lost) => {
    await cluster.raft.propose({ kind: 'shardsDamaged', nodeId: cluster.nodeId, ...lost });
    const table = cluster.shards.table();
    if (table === undefined || cluster.shards.isProvisional)
      throw new CodedError('unavailable', 'there is no committed shard table');
    return table.version;
  });
  calls.handle(commitGapCall, (gap) => gaps.change((known) => withGap(known, gap)));
  calls.handle(addLossCall, (gap) => gaps.addLoss(gap));
  calls.handle(acceptGapCall, (id) => gaps.change((known) => known.filter((gap) => gapId(gap) !== id)));
  const workerStates = new Map<number, string>();
  let isSplitStalled = false;
  calls.handle(writableCall, ({ worker, state }) => {
    const states = new Set(workerStates.set(worker, state).values());
    const wasSplitStalled = isSplitStalled;
    isSplitStalled = states.has('splitStalled') && !states.has('refusing');
    if (isSplitStalled !== wasSplitStalled) cluster.members.announce({ isSplitStalled });
    cluster.diskState.setStoresWritable(!isSplitStalled && !states.has('refusing'));
  });
  onStop(keepDiskMarked(cluster, clock));
  onStop(async (budget) => {
    const startMs = clock.monotonicMs();
    await drainScrapes(context);
    budget.inFlightMs -= clock.monotonicMs() - startMs;
    const hasOthers = cluster.members
      .all()
      .some(({ meta, state }) => state === 'alive' && meta.id !== cluster.nodeId);
    const flushMs = hasOthers
      ? Math.min(clusterFlushMs, flags.remoteFlushDeadlineMs)
      : flags.remoteFlushDeadlineMs;
    if (flushMs === 0) return;
    // A slow receiver may outlast the service manager's stop timeout, and a reboot may follow the kill.
    const syncs = await Promise.allSettled(workers.each(syncStoresCall, undefined, flushMs));
    if (workers.isComplete && syncs.every(({ status }) => status === 'fulfilled')) context.onSynced?.();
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
    if (isProposing || marksDue === 0 || cluster.raft.lacksQuorum || cluster.shards.table() === undefined)
      return;
    // A node that is alone has no other log to compare its own with.
    const isAlone = cluster.members.committed().length <= 1;
    if (isAlone && cluster.raft.keyed('feature').get(diskMarkKey(nodeId)) !== undefined) return;
    const mark = cluster.shards.logMark;
    if (mark === undefined) return;
    isProposing = true;
    // Hooks run while Raft applies entries, which must finish first.
    Promise.resolve(markDisk(nodeId, isAlone ? undefined : mark))
      .then((command) => cluster.raft.propose(command))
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
    if (++minutes * marksPerMinuteMax < cluster.members.committed().length) return;
    minutes = 0;
    marksDue ||= 1;
    check();
  });
  const unsubscribe = cluster.events.subscribe({ onTable: check, onMembers: check, onLeader: check });
  return () => {
    timer.cancel();
    unsubscribe();
  };
}
