/**
 * Until the cluster version is 0.5, a follower has no stamps. Every in-sync replica therefore notes where its own WAL was shortly
 * before another left the in-sync set, so that as owner it can send the records since then instead of the whole shard.
 */
import type { Follower, ReplicaState } from '../machine/state.ts';
import { diskOf, isUnlisted } from '../machine/state.ts';
import type { WalPositions } from './wal_positions_state.ts';

/** A record that a node never confirmed may be this much older than the table that removed the node. */
const marginMs = 30_000;

/** The record up to which the follower has everything; undefined if that is unknown. */
export function positionOf(state: ReplicaState, { node, storedThrough }: Follower): number | undefined {
  if (storedThrough !== undefined) return storedThrough;
  const absence = state.positions?.absent.get(node);
  // A node that returns with another disk has nothing.
  return absence?.disk === diskOf(state, node) ? absence.sequence : undefined;
}

export function samplePosition({ positions, now }: ReplicaState): void {
  if (positions === undefined || now.isStamping) return;
  const samples = [...positions.samples, now];
  const first = samples.findLastIndex(({ monotonicMs }) => now.monotonicMs - monotonicMs >= marginMs);
  positions.samples = samples.slice(Math.max(0, first));
}

/** Applies a new table, before the followers do. */
export function updatePositions(state: ReplicaState): void {
  const { entry, now } = state;
  if (!entry.inSync.includes(state.cluster.self)) {
    // From now on this replica receives records out of their acknowledged order.
    state.positions = undefined;
    return;
  }
  if (now.isStamping) {
    forgetReturned(state);
    return;
  }
  state.positions ??= { samples: [now], inSync: new Map(), absent: new Map() };
  const { inSync, absent } = state.positions;
  for (const [node, disk] of inSync)
    if (!entry.inSync.includes(node)) noteLeft(state, state.positions, node, disk);
  // A table from before a partition lists the node as in sync, but the node lacks everything since the
  // partition began.
  for (const node of isUnlisted(state) ? entry.inSync : []) {
    if (inSync.has(node) || absent.has(node)) continue;
    absent.set(node, { sequence: undefined, disk: diskOf(state, node), backSinceMs: undefined });
  }
  state.positions.inSync = new Map(
    entry.inSync.map((node) => [node, inSync.get(node) ?? diskOf(state, node)]),
  );
  for (const [node, absence] of absent) {
    // A node that the table no longer lists may delete its data.
    if (![entry.replicas, entry.inSync, entry.holders].some((nodes) => nodes.includes(node)))
      absent.delete(node);
    const isBack = entry.inSync.includes(node) && !isUnlisted(state);
    absence.backSinceMs = isBack ? (absence.backSinceMs ?? now.monotonicMs) : undefined;
  }
}

/** With stamps, a position is needed only until its node is in sync again. */
function forgetReturned({ positions, entry }: ReplicaState): void {
  for (const node of positions?.absent.keys() ?? [])
    if (entry.inSync.includes(node) || ![...entry.replicas, ...entry.holders].includes(node))
      positions?.absent.delete(node);
}

function noteLeft(
  state: ReplicaState,
  { samples: [oldest], absent }: WalPositions,
  node: string,
  disk: number,
): void {
  const nowMs = state.now.monotonicMs;
  const before = absent.get(node);
  if (before !== undefined && nowMs - (before.backSinceMs ?? nowMs) < marginMs) return;
  absent.delete(node);
  // Before the first record nothing can have been missed.
  if (oldest === undefined || (oldest.sequence > 0 && nowMs - oldest.monotonicMs < marginMs)) return;
  const sequence = Math.min(oldest.sequence, state.followers?.get(node)?.storedThrough ?? Infinity);
  absent.set(node, { sequence, disk, backSinceMs: undefined });
}
