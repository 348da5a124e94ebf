/** The transitions of a follower's progress, and the records and writes that wait for it. */

import { check } from '../invariants.ts';
import type { Follower, QueuedRecord, ReplicaState, Sent, Write } from './state.ts';
import { diskOf, endWait, isAwaited, isInSync } from './state.ts';

/** Pause before the next sync of a follower that writes wait for. */
const retryMs = 200;
/** Limit on the records queued during a sync. Older ones are read from the WAL. */
const queuedBytesMax = 8 << 20;

export function newFollower(state: ReplicaState, node: string): Follower {
  return {
    node,
    shard: state.shard,
    epoch: state.entry.epoch,
    disk: diskOf(state, node),
    isClosed: false,
    progress: { name: 'idle' },
    queue: [],
    queuedBytes: 0,
    queuedAfter: state.now.sequence,
    writes: [],
    lastWrite: 0,
    storedThrough: undefined,
    joining: undefined,
    leaving: undefined,
  };
}

/** Whether the follower has confirmed that it has everything but the records in flight. */
export const isCaughtUp = ({ progress }: Follower): boolean =>
  progress.name === 'replicating' && progress.confirmedMs !== undefined;

/**
 * Whether the follower is waiting for a catch-up slot. A follower with a pending handoff completes that
 * first.
 */
export const needsSync = (state: ReplicaState, follower: Follower): boolean =>
  follower.progress.name === 'idle' &&
  !isAwaited(state, follower) &&
  !state.entry.holders.includes(follower.node);

export function becomeSyncing(state: ReplicaState, follower: Follower): void {
  check(state, follower.progress.name === 'idle', 'a follower gets one sync at a time');
  const stream = ++state.lastStream;
  follower.progress = { name: 'syncing', stream, behindSinceMs: undefined };
  state.effects.push({ type: 'sync', follower, stream });
}

/** The sync has sent everything up to `sequence`. The queue has the rest. */
export function becomeReplicating(state: ReplicaState, follower: Follower, sequence: number): void {
  const { progress } = follower;
  check(state, progress.name === 'syncing', 'only a sync attaches a follower');
  check(state, sequence >= follower.queuedAfter, 'live records follow a sync without a gap');
  const { stream } = progress;
  follower.progress = { name: 'replicating', stream, confirmedMs: undefined };
  const records = follower.queue.filter((record) => !record.isLogged || record.sequence > sequence);
  send(state, follower, stream, records, true);
  state.effects.push({ type: 'syncEnded', follower, isDone: true });
}

/** Called after any failure. The next sync finds out which records have arrived. */
export function becomeIdle(state: ReplicaState, follower: Follower, pauseMs: number = retryMs): void {
  const { name } = follower.progress;
  if (name === 'syncing') state.effects.push({ type: 'syncEnded', follower, isDone: false });
  follower.progress = { name: 'idle' };
  trim(state, follower);
  if (name === 'idle' || !isAwaited(state, follower)) return;
  if (pauseMs === 0) becomeSyncing(state, follower);
  else state.effects.push({ type: 'after', delayMs: pauseMs, event: { type: 'retry', follower } });
}

function send(
  { effects, now }: ReplicaState,
  follower: Follower,
  stream: number,
  records: readonly QueuedRecord[],
  isFirst: boolean,
): void {
  const throughWrite = follower.lastWrite;
  effects.push({
    type: 'send',
    follower,
    stream,
    throughWrite,
    throughSequence: now.sequence,
    records,
    isFirst,
  });
}

export function addRecord(state: ReplicaState, follower: Follower, record: QueuedRecord, write: Write): void {
  follower.lastWrite = write.id;
  if (isAwaited(state, follower)) {
    write.waitsFor++;
    follower.writes.push(write);
  }
  if (record.isLogged && record.sequence <= follower.queuedAfter) return;
  follower.queue.push(record);
  follower.queuedBytes += record.bytes.length;
  const { progress } = follower;
  if (progress.name !== 'replicating') trim(state, follower);
  else send(state, follower, progress.stream, [record], false);
}

/**
 * The WAL's last record refers to a block that the follower was not sent, so only a sync can deliver that
 * record.
 */
export function skipBlock(state: ReplicaState, follower: Follower): void {
  follower.queuedAfter = state.now.sequence;
  if (follower.progress.name === 'replicating') becomeIdle(state, follower, 0);
}

export function onStored(state: ReplicaState, { follower, throughWrite, throughSequence }: Sent): void {
  const { progress, queue, writes } = follower;
  check(state, progress.name === 'replicating', 'only live records are confirmed');
  progress.confirmedMs = state.now.monotonicMs;
  follower.storedThrough = throughSequence;
  while ((queue[0]?.write ?? Infinity) <= throughWrite) dropOldest(follower);
  while ((writes[0]?.id ?? Infinity) <= throughWrite) endWait(state, writes.shift() as Write);
}

/** The queue of an awaited follower is bounded by the writes that wait. */
function trim(state: ReplicaState, follower: Follower): void {
  const { progress, queue } = follower;
  if (progress.name === 'replicating' || isAwaited(state, follower)) return;
  const bytesMax = progress.name === 'syncing' ? queuedBytesMax : -1;
  while (queue.length > 0 && follower.queuedBytes > bytesMax) dropOldest(follower);
}

function dropOldest(follower: Follower): void {
  const { bytes, sequence } = follower.queue.shift() as QueuedRecord;
  follower.queuedBytes -= bytes.length;
  follower.queuedAfter = Math.max(follower.queuedAfter, sequence);
}

/** Writes no longer wait for the follower. */
export function release(state: ReplicaState, follower: Follower): void {
  check(state, !isInSync(state, follower), 'a write waits for every in-sync replica');
  for (const write of follower.writes.splice(0)) endWait(state, write);
  trim(state, follower);
}

/** The writes that still wait for the follower fail. */
export function close(state: ReplicaState, follower: Follower): void {
  follower.isClosed = true;
  for (const { id } of follower.writes.splice(0)) state.effects.push({ type: 'reject', id });
}
