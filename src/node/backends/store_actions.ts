/** What the admin operations share. */
import type { LocalWorkers } from '../../actors/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import type { DeletionBounds, StoreAction } from '../../storage/shards/index.ts';

export const adminDeadlineMs = 600_000;

/** Runs the action on every worker of this node. Rejects with CodedError `unavailable` while one of them starts. */
export async function actOnStores(workers: LocalWorkers, action: StoreAction): Promise<DeletionBounds[]> {
  if (!workers.isComplete) throw new CodedError('unavailable', 'a worker of this node is starting');
  const responses = workers.running.map((worker) =>
    worker.ask<DeletionBounds | undefined>(
      (replyTo) => ({ type: 'storeAction', action, replyTo }),
      adminDeadlineMs,
    ),
  );
  return (await Promise.all(responses)).flatMap((bounds) => bounds ?? []);
}

export function assertAdminAllowed(isAllowed: boolean): void {
  if (!isAllowed)
    throw new CodedError('unavailable', 'admin APIs disabled; start the node with --web.enable-admin-api');
}

export function liveNodes(cluster: Pick<ClusterNode, 'members'>): string[] {
  return cluster
    .members()
    .filter(({ state }) => state === 'alive' || state === 'suspect')
    .map(({ meta }) => meta.id);
}

/** Returns the nodes on which `run` failed, with the reasons. */
export async function failuresOn(
  nodes: readonly string[],
  run: (id: string) => Promise<unknown>,
): Promise<string[]> {
  const failed: string[] = [];
  await Promise.all(
    nodes.map((id) =>
      run(id).catch((error: unknown) => {
        // An invalid request fails the same way on every node.
        if (error instanceof CodedError && error.code === 'bad_data') throw error;
        failed.push(`node ${id}: ${errorText(error)}`);
      }),
    ),
  );
  return failed;
}

export function throwFailed(failed: readonly string[], what = 'failed on some nodes'): void {
  if (failed.length > 0) throw new CodedError('unavailable', `${what}: ${failed.join('; ')}`);
}
