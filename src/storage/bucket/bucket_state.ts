/** What the Raft group knows of the bucket: the control thread's call that serves it, and what workers derive from it. */
import {
  type BucketChange,
  bucketEntries,
  type ClusterParts,
  type ControlCommand,
  generationOf,
  lastDeletionNumber,
} from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  type CallHandlers,
  callThread,
  type LocalCall,
  localCall,
  type Thread,
} from '../../lib/calls/index.ts';
import type { BucketState } from '../shards/index.ts';

const raftDeadlineMs = 10_000;

/** Returns a state that reflects the command, and all that was committed before the call. */
const syncCall: LocalCall<ControlCommand | undefined, BucketState> = localCall('syncBucket');

export function bucketState(cluster: ClusterParts<'members' | 'raft'>): BucketState {
  const members = cluster.members
    .committed()
    .filter(({ role, status }) => role === 'node' && (status === 'active' || status === 'draining'))
    .map(({ id }) => id);
  const living = cluster.members.all().filter(({ state }) => state === 'alive');
  return {
    ...bucketEntries(cluster.raft.keyed('bucket'), members),
    members,
    starts: new Map(living.map(({ meta }) => [meta.id, meta.startedAtMs])),
    generation: generationOf(cluster.raft.term()),
    lastDeletion: lastDeletionNumber(cluster.raft.keyed('deletion')),
  };
}

export function handleBucketSync(calls: CallHandlers, cluster: ClusterParts<'members' | 'raft'>): void {
  calls.handle(syncCall, async (command) => {
    if (command !== undefined) await cluster.raft.propose(command, raftDeadlineMs);
    else if (!(await cluster.raft.catchUp(raftDeadlineMs)))
      throw new CodedError('unavailable', 'the cluster has no quorum');
    return bucketState(cluster);
  });
}

/** A worker's side. A change may have had no effect: the returned state tells. */
export class BucketRaft {
  readonly #control: Thread;

  constructor(control: Thread) {
    this.#control = control;
  }

  sync(command?: ControlCommand): Promise<BucketState> {
    return callThread(this.#control, syncCall, command, { deadlineMs: 2 * raftDeadlineMs });
  }

  change(change: BucketChange): Promise<BucketState> {
    return this.sync({ kind: 'updateBucket', change });
  }
}

/** False after `cluster recover`, until the pointers that it may have lost are restored from the bucket. */
export const isClaimed = ({ claim, generation }: BucketState): boolean => claim?.generation === generation;

export const hasBlocks = ({ pointers }: BucketState): boolean => pointers.some(({ blocks }) => blocks > 0);

/** Whether every member with data has a bucket, and so has made its retention known. */
export const isUnanimous = ({ members, nodes }: BucketState): boolean => members.every((id) => nodes.has(id));

export const shortestAfterMs = ({ nodes }: BucketState, ownMs: number): number =>
  Math.min(ownMs, ...Array.from(nodes.values(), ({ afterMs }) => afterMs));

/** The longest of `ownMs` and the members' retention times; 0: no limit. The bucket has the only copy. */
export function longestRetentionMs({ nodes }: BucketState, ownMs: number): number {
  const all = [ownMs, ...Array.from(nodes.values(), ({ retentionMs }) => retentionMs)];
  return all.includes(0) ? 0 : Math.max(...all);
}
