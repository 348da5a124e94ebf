/**
 * Replication of one shard as a state machine without I/O, clock or randomness; the ShardActor carries out its effects.
 * An owner sends each WAL record to its followers and acknowledges it when the in-sync set has it. A follower that does
 * not respond is first removed from the committed table. One that lags is caught up and added again.
 */
import type { ShardEntry } from '../../../cluster/index.ts';
import { hasShard } from '../../../lib/model/index.ts';
import { tableValidMs } from '../../shards/index.ts';
import { check } from '../invariants.ts';
import {
  addRecord,
  becomeIdle,
  becomeReplicating,
  becomeSyncing,
  close,
  needsSync,
  newFollower,
  onStored,
  release,
  skipBlock,
} from './progress.ts';
import type { Effect, Event, Fence, Follower, Now, PeerStatus, ReplicaState } from './state.ts';
import { diskOf, endWait, isAwaited, isInSync, isUnlisted, noEntry } from './state.ts';

/** A join that does not show in the table by then is proposed again. */
const joinRetryMs = 5_000;
const fenceRetryMs = 20;
/** An in-sync replica that lacks more than the queue is removed if its sync takes longer. */
const behindMsMax = 2_000;
/** A follower of an idle shard may have been given another disk since it last responded. */
const confirmationMsMax = 5_000;

type EventOf<T> = Extract<Event, { type: T }>;

/** Changes `state` in place. Throws AssertionError when an invariant is violated; the state is unusable then. */
export function step(state: ReplicaState, event: Event, now: Now): Effect[] {
  state.now = now;
  state.effects = [];
  if (!('follower' in event)) applyToReplica(state, event);
  else if (!event.follower.isClosed) applyToFollower(state, event);
  return state.effects;
}

function applyToReplica(state: ReplicaState, event: Exclude<Event, { follower: Follower }>): void {
  if (event.type === 'write') onWrite(state, event);
  else if (event.type === 'cluster') onCluster(state, event);
  else if (event.type === 'stop')
    for (const follower of state.followers?.values() ?? []) close(state, follower);
  else if (event.fence !== state.fence) return;
  else if (event.type === 'fenceExpired') endFence(state, event.fence);
  else onFenceProbe(state, event);
}

function applyToFollower(state: ReplicaState, event: Extract<Event, { follower: Follower }>): void {
  const { follower } = event;
  const { progress } = follower;
  if ('stream' in event) {
    if (progress.name !== 'idle' && progress.stream === event.stream) applyToStream(state, event);
  } else if (event.type === 'tick') onTick(state, follower, event);
  else if (event.type === 'proposed') {
    if (!event.joins && follower.leaving !== undefined && follower.leaving.untilMs === undefined)
      follower.leaving = { untilMs: state.now.monotonicMs + tableValidMs };
  } else if (event.type === 'retry') syncIfAwaited(state, follower);
  else if (needsSync(state, follower)) becomeSyncing(state, follower);
  else state.effects.push({ type: 'syncEnded', follower, isDone: false });
}

function applyToStream(state: ReplicaState, event: Extract<Event, { stream: number }>): void {
  const { follower } = event;
  if (event.type === 'stored') onStored(state, event);
  else if (event.type === 'synced') becomeReplicating(state, follower, event.sequence);
  else if (event.type === 'failed') becomeIdle(state, follower);
  else if (follower.progress.name === 'syncing') follower.progress.behindSinceMs ??= state.now.monotonicMs;
}

function syncIfAwaited(state: ReplicaState, follower: Follower): void {
  if (state.cluster.demoted?.includes(follower.node) === true && !isInSync(state, follower)) return;
  if (follower.progress.name === 'idle' && isAwaited(state, follower)) becomeSyncing(state, follower);
}

function onWrite(state: ReplicaState, { id, record }: EventOf<'write'>): void {
  const { followers, fence, now } = state;
  const write = { id, sinceMs: now.monotonicMs, waitsFor: fence === undefined ? 1 : 2 };
  fence?.writes.push(write);
  if (record !== undefined && followers !== undefined) {
    const queued = { sequence: now.sequence, write: id, ...record };
    for (const follower of followers.values()) {
      const { progress } = follower;
      if (
        record.blockRange !== undefined &&
        (progress.name === 'idle' || record.hasBlock?.has(progress.stream) !== true)
      )
        skipBlock(state, follower);
      addRecord(state, follower, queued, write);
    }
  }
  endWait(state, write);
}

function onCluster(state: ReplicaState, { cluster, inheritedEpoch }: EventOf<'cluster'>): void {
  const [before, wasCommitted] = [state.entry, state.cluster.isProvisional !== true];
  const entry = cluster.table.shards[state.shard] ?? noEntry;
  state.cluster = cluster;
  state.entry = entry;
  const isOwner = entry.owner === cluster.self;
  if (isOwner && wasCommitted && cluster.isProvisional !== true) beginFence(state, before);
  if (!isOwner || entry.epoch !== before.epoch) {
    for (const follower of state.followers?.values() ?? []) close(state, follower);
    state.followers = undefined;
  }
  const isInherited = !state.hasOwned && inheritedEpoch === entry.epoch;
  if (isOwner) updateFollowers(state, before, isInherited || !wasCommitted);
  for (const node of isOwner ? entry.inSync : [])
    check(
      state,
      node === cluster.self || state.followers?.has(node) === true,
      'every in-sync replica is followed',
    );
}

/** `isUnsure`: joins may have been proposed before a restart, or before the quorum was lost. */
function updateFollowers(state: ReplicaState, before: ShardEntry, isUnsure: boolean): void {
  const { entry, cluster } = state;
  // Only a commit ends the wait for a joining replica, so without a quorum only those in sync are followed.
  const replicas = cluster.isProvisional === true ? [] : entry.replicas;
  const nodes = new Set([...replicas, ...entry.inSync].filter((node) => node !== cluster.self));
  const followers = state.followers ?? new Map<string, Follower>();
  for (const [node, follower] of followers) {
    if (nodes.has(node)) continue;
    // Without a quorum the follower may have a new owner, so the writes that wait for it fail and must be
    // retried.
    if (cluster.isProvisional !== true) release(state, follower);
    close(state, follower);
    followers.delete(node);
  }
  for (const node of nodes) {
    const known = followers.get(node);
    const follower = known ?? newFollower(state, node);
    followers.set(node, follower);
    if (known === undefined && isInSync(state, follower) && !isUnlisted(state))
      follower.storedThrough = state.now.sequence;
    if (isUnsure) follower.joining = { version: cluster.table.version, atMs: 0, isUnsure };
    if (isInSync(state, follower) || (entry.lastLeave ?? 0) > (follower.joining?.version ?? 0))
      follower.joining = undefined;
    if (!isInSync(state, follower) && follower.disk !== diskOf(state, node)) {
      follower.storedThrough = undefined;
      becomeIdle(state, follower);
    }
    follower.disk = diskOf(state, node);
    if (cluster.demoted?.includes(node) === true && !isInSync(state, follower)) {
      // It is running, so it may still serve queries by the old table.
      if (before.inSync.includes(node)) follower.leaving = { untilMs: state.now.monotonicMs + tableValidMs };
      becomeIdle(state, follower);
    }
    if (!isAwaited(state, follower)) release(state, follower);
    else if (follower.joining?.isUnsure !== true) syncIfAwaited(state, follower);
  }
  state.followers = followers.size > 0 || state.fence !== undefined ? followers : undefined;
  state.hasOwned ||= state.followers !== undefined;
}

/** The node ends such a gap with a handoff. Once in sync it could become the owner, which hands nothing off. */
const hasOpenGap = ({ cluster, shard }: ReplicaState, node: string): boolean =>
  cluster.gaps?.some(
    (gap) => gap.cause === 'unverified' && gap.nodes?.includes(node) && hasShard(gap, shard),
  ) === true;

function onTick(state: ReplicaState, follower: Follower, { isLate, mayJoin }: PeerStatus): void {
  const nowMs = state.now.monotonicMs;
  const { joining, progress, node } = follower;
  if (follower.leaving !== undefined) {
    if (follower.leaving.untilMs === undefined) return;
    if (follower.leaving.untilMs <= nowMs) follower.leaving = undefined;
    if (!isAwaited(state, follower)) release(state, follower);
  }
  const isMember = isInSync(state, follower);
  const { version } = state.cluster.table;
  const isBehind = progress.name === 'syncing' && nowMs - (progress.behindSinceMs ?? nowMs) > behindMsMax;
  if ((isMember || joining !== undefined) && (isLate || isBehind || joining?.isUnsure === true)) {
    if (isMember) follower.leaving = { untilMs: undefined };
    state.effects.push({ type: 'propose', follower, joins: false, version });
    return;
  }
  const confirmedMs =
    progress.name === 'replicating' && follower.queue.length === 0 ? progress.confirmedMs : undefined;
  const isDue = joining === undefined || nowMs - joining.atMs > joinRetryMs;
  if (!mayJoin || confirmedMs === undefined || !isDue || isMember || state.entry.holders.includes(node))
    return;
  // The follower would count as complete with no more than this replica has.
  if (state.cluster.unverified?.has(state.shard) === true || hasOpenGap(state, node)) return;
  if (nowMs - confirmedMs > confirmationMsMax) {
    becomeIdle(state, follower, 0);
    return;
  }
  // From now on writes wait for it, since the join may be committed at any time.
  follower.joining = { version, atMs: nowMs, isUnsure: false };
  state.effects.push({ type: 'propose', follower, joins: true, version });
}

/** Fences the live nodes that were in sync by the previous table and are no longer replicas. */
function beginFence(state: ReplicaState, before: ShardEntry): void {
  const { entry, cluster, effects } = state;
  const isGone = (node: string): boolean => !entry.replicas.includes(node) && !entry.inSync.includes(node);
  const nodes = new Set(before.inSync.filter((node) => isGone(node) && cluster.live.includes(node)));
  if (nodes.size === 0) return;
  for (const node of state.fence?.nodes ?? []) nodes.add(node);
  const fence = { epoch: entry.epoch, nodes, writes: state.fence?.writes ?? [] };
  state.fence = fence;
  effects.push({ type: 'after', delayMs: tableValidMs, event: { type: 'fenceExpired', fence } });
  for (const node of nodes) effects.push({ type: 'fenceProbe', fence, node });
}

/**
 * A node that refuses the owner's frames as stale has applied the new table, so the fence need not wait for
 * it.
 */
function onFenceProbe(state: ReplicaState, { fence, node, delivery }: EventOf<'fenceProbe'>): void {
  const probe = { type: 'fenceProbe', fence, node } as const;
  if (delivery === undefined) state.effects.push(probe);
  else if (delivery !== 'stale') state.effects.push({ type: 'after', delayMs: fenceRetryMs, event: probe });
  else if (fence.nodes.delete(node) && fence.nodes.size === 0) endFence(state, fence);
}

function endFence(state: ReplicaState, { writes }: Fence): void {
  state.fence = undefined;
  if (state.followers?.size === 0) state.followers = undefined;
  for (const write of writes) endWait(state, write);
}
