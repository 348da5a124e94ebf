/** `delete_series` in a cluster with release 0.3.0: each live node deletes by itself, and Raft records it for the others. */
import type { ClusterNode } from '../../../cluster/index.ts';
import { type Clock, errorText } from '../../../lib/base/index.ts';
import type { Deletions03 } from '../../../storage/replication/index.ts';
import type { Deletion } from '../../../storage/shards/index.ts';
import { liveNodes, throwFailed } from '../store_actions.ts';

export type Action03 =
  /** Does nothing, but fails where admin operations are disabled. */
  { readonly type: 'check' } | { readonly type: 'delete'; readonly key: string; readonly deletion: Deletion };

export interface Deps03 {
  readonly clock: Clock;
  readonly deletions03: Pick<Deletions03, 'make' | 'record'>;
  /** How long samples are kept. */
  readonly keptMs: () => number;
}

interface Parts extends Deps03 {
  readonly cluster: Pick<ClusterNode, 'members' | 'controlMembers'>;
  /** Returns the live nodes on which the action failed. */
  readonly attempt: (action: Action03) => Promise<readonly string[]>;
}

export async function deleteSeries03(key: string, deletion: Deletion, parts: Parts): Promise<void> {
  const { cluster, attempt, clock, deletions03, keptMs } = parts;
  // Replicas must not diverge because one node refuses.
  throwFailed(await attempt({ type: 'check' }));
  throwFailed(await attempt({ type: 'delete', key, deletion }));
  const live = liveNodes(cluster);
  const down = cluster
    .controlMembers()
    .filter(({ id, role, status }) => role === 'node' && status !== 'forgotten' && !live.includes(id));
  if (down.length === 0) return;
  const nowMs = Math.ceil(clock.nowMs());
  try {
    // Samples stored after this moment are not deleted.
    await deletions03.record(key, { ...deletion, toMs: Math.min(deletion.toMs, nowMs) }, nowMs + keptMs());
  } catch (error) {
    throwFailed([...down.map(({ id }) => `node ${id} is down`), errorText(error)]);
  }
}
