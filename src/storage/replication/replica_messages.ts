import type { ActorRef, ReplyTo } from '../../lib/runtime/index.ts';
import type { ShardMessage } from '../shards/index.ts';
import type { FrameStatus, ReplicaFrame } from './frames.ts';
import type { Event, ReplicaState } from './machine/state.ts';
import type { Probe, ProbeResult } from './sync/probe.ts';

export type ReplicaMessage =
  | ShardMessage
  /** From the shard's owner, or a handoff to it. */
  | { readonly type: 'frames'; readonly frames: ReplicaFrame[]; readonly replyTo: ReplyTo<FrameStatus> }
  | { readonly type: 'probe'; readonly probe: Probe; readonly replyTo: ReplyTo<ProbeResult> }
  /** Without an event, it only makes the actor look at the cluster view. */
  | { readonly type: 'event'; readonly event?: Event }
  | { readonly type: 'deletionsApplied'; readonly error?: Error }
  | { readonly type: 'failed'; readonly error: unknown };

/** A running actor. Only the actor changes its state. */
export interface RunningReplica {
  readonly state: ReplicaState;
  readonly actor: ActorRef<ReplicaMessage>;
}

export interface LiveReplica extends RunningReplica {
  /** Stores the owner's next records without a turn of the actor. Undefined if the frames have to go through its mailbox. */
  follow(frames: readonly ReplicaFrame[]): Promise<FrameStatus> | undefined;
}
