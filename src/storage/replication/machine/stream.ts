/** The stream of WAL records to one follower, and its catch-up. A write that waits for a record waits for all before it. */

import { check } from '../invariants.ts';
import type { Delivery } from '../peer_link.ts';
import type { CatchUp, CatchUpResult, Follower, ReplicaState, Sent, SentRecord, Write } from './state.ts';
import { diskOf, endWait, isInSync, type LoggedRecord } from './state.ts';
import { missedSince } from './wal_positions.ts';

/** Pause before a record is sent again that the follower could not store. */
const resendMs = 200;
/** A record that fails more often probably names a series that has left the owner's head. */
const attemptsMax = 5;
const appendedBytesMax = 8 << 20;

export function openStream(state: ReplicaState, node: string, isComplete: boolean): Follower {
  const follower: Follower = {
    ...{ node, shard: state.shard, epoch: state.entry.epoch, disk: diskOf(state, node), isClosed: false },
    ...{ stream: state.lastStream, isBegun: false, records: [], inFlight: 0 },
    ...{ isComplete, catchUp: undefined, unknownStreams: 0, joining: undefined, leavingUntilMs: undefined },
  };
  if (!isPaused(state, follower)) beginStream(state, follower);
  return follower;
}

/** The WAL has what the follower missed. New records have to follow those, since in-order samples cost it least. */
function isPaused(state: ReplicaState, { isComplete, catchUp, node }: Follower): boolean {
  return !isComplete && catchUp?.phase !== 'copy' && missedSince(state, node) !== undefined;
}

function beginStream(state: ReplicaState, follower: Follower): void {
  follower.stream = ++state.lastStream;
  follower.isBegun = true;
  send(state, follower, undefined);
}

function send(state: ReplicaState, follower: Follower, record: SentRecord | undefined): void {
  if (record !== undefined) record.status = 'sent';
  follower.inFlight++;
  state.effects.push({ type: 'send', follower, stream: follower.stream, record });
}

export function sendRecord(
  state: ReplicaState,
  follower: Follower,
  { bytes, sequence, lastDeletion }: LoggedRecord,
  write: Write | undefined,
  mayWait: boolean,
): void {
  const record: SentRecord = { bytes, sequence, lastDeletion, write, mayWait, status: 'held', attempts: 0 };
  const { records, catchUp } = follower;
  if (write !== undefined) write.waitsFor++;
  if (!isPaused(state, follower)) {
    records.push(record);
    send(state, follower, record);
    return;
  }
  follower.isBegun = false;
  // The write waits until the follower is removed or has caught up, whichever is sooner.
  if (write !== undefined) records.push(record);
  if (catchUp === undefined) return;
  catchUp.appendedBytes += bytes.length;
  if (catchUp.appendedBytes > appendedBytesMax) catchUp.appended = undefined;
  catchUp.appended?.push(record);
}

export function onDelivered(state: ReplicaState, sent: Sent, delivery: Delivery): void {
  const { follower, stream, record } = sent;
  if (delivery === 'unknownStream') resend(state, sent, true);
  else if (delivery === 'ok' || delivery === 'lost') {
    check(state, --follower.inFlight >= 0, 'each frame is delivered once');
    if (delivery === 'ok') markStored(state, follower, record);
    else markLost(state, follower, record);
  } else
    state.effects.push({
      type: 'after',
      delayMs: resendMs,
      event: { type: 'resend', follower, stream, record },
    });
}

/**
 * A stream begins again only when the follower says that it `isUnknown`, as it does after a beginning that failed. A follower
 * that is merely slow would be slowed further by the definitions of all series.
 */
export function resend(state: ReplicaState, { follower, stream, record }: Sent, isUnknown = false): void {
  follower.inFlight--;
  if (record === undefined) return;
  if (++record.attempts > attemptsMax) {
    markLost(state, follower, record);
    return;
  }
  if (isUnknown && stream === follower.stream) beginStream(state, follower);
  send(state, follower, record);
}

function markStored(state: ReplicaState, { records }: Follower, record: SentRecord | undefined): void {
  if (record !== undefined) record.status = 'stored';
  let count = 0;
  for (; records[count]?.status === 'stored'; count++) {
    const write = records[count]?.write;
    if (write !== undefined) endWait(state, write);
  }
  if (count > 0) records.splice(0, count);
}

/** A write keeps waiting for the record. One that no write waits for is left to the catch-up. */
function markLost(state: ReplicaState, follower: Follower, record: SentRecord | undefined): void {
  markIncomplete(follower);
  if (record?.write === undefined) markStored(state, follower, record);
  else record.status = 'held';
}

export function markIncomplete(follower: Follower): void {
  follower.isComplete = false;
  if (follower.catchUp !== undefined) follower.catchUp.isSpoiled = true;
}

/** Writes no longer wait for the follower. */
export function release(state: ReplicaState, follower: Follower): void {
  check(state, !isInSync(state, follower), 'a write waits for every in-sync replica');
  for (const { write } of follower.records.splice(0)) if (write !== undefined) endWait(state, write);
}

/** The writes that still wait for the follower fail. */
export function close(state: ReplicaState, follower: Follower): void {
  follower.isClosed = true;
  for (const { write } of follower.records.splice(0))
    if (write !== undefined) state.effects.push({ type: 'reject', id: write.id });
}

/** A follower with a pending handoff completes that first. */
export function needsCatchUp(state: ReplicaState, follower: Follower): boolean {
  const isOut = !isInSync(state, follower) && follower.joining === undefined;
  return isOut && !follower.isComplete && !state.entry.holders.includes(follower.node);
}

/** From the WAL if the follower's position is known, else by a full copy. */
export function startCatchUp(state: ReplicaState, follower: Follower): void {
  check(state, follower.catchUp === undefined, 'a follower gets one catch-up at a time');
  const sequence = missedSince(state, follower.node);
  if (!needsCatchUp(state, follower)) endCatchUp(state, follower, undefined);
  // Right after its start it may not accept frames yet, and defining all series for nothing would be expensive.
  else if (sequence !== undefined) enterPhase(state, follower, 'probe', sequence);
  else enterPhase(state, follower, 'copy', 0);
}

function enterPhase(
  state: ReplicaState,
  follower: Follower,
  phase: CatchUp['phase'],
  sequence: number,
): void {
  const isSpoiled = phase === 'wal' && follower.catchUp?.isSpoiled === true;
  if (follower.catchUp?.phase === 'probe' || (phase === 'copy' && !follower.isBegun))
    beginStream(state, follower);
  follower.catchUp = { phase, sequence, appended: [], appendedBytes: 0, isSpoiled };
  state.effects.push({ type: 'catchUp', follower, catchUp: follower.catchUp });
}

export function onCatchUpResult(state: ReplicaState, follower: Follower, result: CatchUpResult): void {
  const { catchUp, node } = follower;
  check(state, catchUp !== undefined, 'a catch-up result belongs to a catch-up');
  const absent = state.positions?.absent;
  if (catchUp.phase === 'wal')
    follower.unknownStreams = result === 'unknownStream' ? follower.unknownStreams + 1 : 0;
  if (typeof result === 'object') {
    const absence = absent?.get(node);
    if (absence !== undefined) absence.sequence = result.throughSequence;
    if (result.isAtEnd && catchUp.appended !== undefined) endCatchUp(state, follower, catchUp);
    else enterPhase(state, follower, 'wal', result.throughSequence);
  } else if (result === 'gone' || follower.unknownStreams > attemptsMax) {
    follower.unknownStreams = 0;
    absent?.delete(node);
    enterPhase(state, follower, 'copy', 0);
  } else if (result === 'ok' && catchUp.phase === 'probe')
    enterPhase(state, follower, 'wal', catchUp.sequence);
  else endCatchUp(state, follower, result === 'ok' ? catchUp : undefined);
}

function endCatchUp(state: ReplicaState, follower: Follower, done: CatchUp | undefined): void {
  follower.catchUp = undefined;
  const isCaughtUp = done?.isSpoiled === false;
  if (isCaughtUp) {
    follower.isComplete = true;
    follower.isBegun = true;
    for (const record of done.appended ?? []) sendRecord(state, follower, record, undefined, false);
    for (const record of follower.records) if (record.status === 'held') send(state, follower, record);
  }
  state.effects.push({ type: 'catchUpEnded', follower, by: isCaughtUp ? done.phase : undefined });
}
