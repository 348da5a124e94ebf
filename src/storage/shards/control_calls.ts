/** A worker's calls to the control thread. Those that report to the Raft group fail unless they are committed. */
import type { MessagePort } from 'node:worker_threads';
import { type CallMessage, type LocalCall, localCall } from '../../lib/calls/index.ts';
import type { Backdating, KnownGap, Split } from '../../lib/model/index.ts';

export type ControlMessage =
  | CallMessage
  /** The worker's stores have applied these splits, of which its last table lacked some. */
  | { readonly type: 'storedSplits'; readonly splits: readonly Split[] }
  /** To be committed when there is a quorum. */
  | { readonly type: 'gapFound'; readonly gap: KnownGap };

/** `splits` is the number of splits that `shards` reflect. */
type Shards = { readonly shards: readonly number[]; readonly splits: number };
type Epochs = { readonly shards: readonly number[]; readonly epochs: readonly number[] };
type Connection = { readonly nodeId: string; readonly shard: number; readonly port: MessagePort };
type Listener = { readonly stores: readonly number[]; readonly port: number };

export interface SyncChange extends Epochs {
  readonly nodeId: string;
  readonly isInSync: boolean;
  /** Set for the removal of an in-sync replica, which the leader may refuse: whether a third node responds in time. */
  readonly reachesOthers?: boolean | undefined;
  /** The version of the table on which the proposal is based. */
  readonly version: number;
}

const [short, long] = [{ deadlineMs: 10_000 }, { deadlineMs: 60_000 }];
/** Connects the port to the worker that has the shard on `nodeId`, which may be this node. */
export const connectCall: LocalCall<Connection, void> = localCall('connect', long);
/** Returns if that node's control thread responds. */
export const pingCall: LocalCall<string, unknown> = localCall('ping', long);
/** The worker with these stores listens on this port. */
export const listenerOpenedCall: LocalCall<Listener, void> = localCall('listenerOpened', long);
/** Persists that the node stores data for an owner without a quorum. */
export const noteUnlistedCall: LocalCall<Backdating | undefined, void> = localCall('noteUnlisted');
/** Persists that the node stores clients' samples as an owner without a quorum. */
export const noteBackdatingCall: LocalCall<Backdating, void> = localCall('noteBackdating', short);
/** There is data of these shards here that the table does not list. None of it is older than `fromMs`. */
export const foundDataCall: LocalCall<Shards & { fromMs: number }, void> = localCall('foundData', long);
/** The owners in these epochs have all data of these shards. Each shard is one Raft proposal. */
export const handedOverCall: LocalCall<Epochs, void> = localCall('handedOver', long);
/** A replica of these shards has caught up with their owner in these epochs, or has timed out. */
export const changeInSyncCall: LocalCall<SyncChange, void> = localCall('changeInSync', short);
/** Returns when the rate limit allows sending these bytes of a shard, which has `copies` replicas, to a new one. */
export const mayMoveCall: LocalCall<{ bytes: number; copies: number }, void> = localCall('mayMove');
/** Returns whether this node may start to receive the shard for the sake of balance. Otherwise its owner asks again. */
export const takeTurnCall: LocalCall<number, boolean> = localCall('takeTurn', short);
/** A message of that transfer has been handled. */
export const noteTurnCall: LocalCall<{ shard: number; isLast: boolean }, void> = localCall('noteTurn', short);
/** Returns the version of a table that no longer relies on this node's data alone, where another replica exists. */
export const dataLostCall: LocalCall<Shards, number> = localCall('dataLost', short);
/** The owner has sent this replica of a shard, out of `of`, everything that it lacked. */
export const syncedCall: LocalCall<{ shard: number; of: number }, void> = localCall('synced', short);
export const commitGapCall: LocalCall<KnownGap, void> = localCall('commitGap', { deadlineMs: 15_000 });
/** Returns when the gap would survive a crash. It is committed once there is a quorum. */
export const addLossCall: LocalCall<KnownGap, void> = localCall('addLoss', long);
export const acceptGapCall: LocalCall<string, void> = localCall('acceptGap', short);
export const writableCall: LocalCall<
  { worker: number; state: 'writable' | 'refusing' | 'splitStalled' },
  void
> = localCall('writable');
