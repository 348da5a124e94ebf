/**
 * The groups that were removed recently, as one entry of the Raft state per batch. It is committed no later than the
 * removal, so that the next leader can mark their series stale if this one stops first.
 */
import type { Consensus, EntryUpdate } from '../../cluster/index.ts';
import { lastRemovedIds } from './compat/last_removals.ts';

const space = 'pushRemoval';
/** By then queries no longer return the series anyway. */
const expiryMs = 3_600_000;

export function removedGroupIds(raft: Consensus): string[] {
  const entries = [...raft.keyed(space).entries()];
  const ids = entries.flatMap(({ payload }): string[] => JSON.parse(Buffer.from(payload).toString()));
  return ids.concat(lastRemovedIds(raft));
}

export function recordRemovals(groupIds: readonly string[], nowMs: number): EntryUpdate {
  const payload = new Uint8Array(Buffer.from(JSON.stringify(groupIds)));
  return { space, put: { key: `${nowMs}/${groupIds[0]}`, payload, expiresAtMs: nowMs + expiryMs } };
}
