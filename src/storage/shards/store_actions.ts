/**
 * A worker's part of the admin endpoints: deleting series, reclaiming their space, and copying the stores.
 */
import { isBucketError } from '../tsdb/index.ts';
import type { ClusterView } from './cluster_view.ts';
import { missedDeletionError } from './errors.ts';
import type { HostedShards } from './hosted_shards.ts';
import { type Deletion, rangesOf } from './known_deletions.ts';
import type { DeletionBounds, StoreAction } from './messages.ts';

/** Rejects with QueryError on an invalid selector, or with a store's error. */
export async function actOnStores(
  hosted: HostedShards,
  view: ClusterView,
  action: StoreAction,
): Promise<DeletionBounds | undefined> {
  if (view.isSplitting) await view.awaitSplits();
  if (action.type === 'prepareDeletion') return prepareDeletion(hosted, action.deletion, action.nowMs);
  if (action.type === 'awaitDeletion') await awaitDeletion(hosted, view, action.number);
  else if (action.type === 'delete') await hosted.deletions03.run(action, () => deleteHere(hosted, action));
  else if (action.type === 'cleanTombstones') await hosted.maintain(true);
  else await hosted.copyTo(action.path);
  return undefined;
}

async function prepareDeletion(
  hosted: HostedShards,
  deletion: Deletion,
  nowMs: number,
): Promise<DeletionBounds> {
  const ranges = rangesOf(deletion);
  let [newestMs, lastDeletion] = [nowMs, 0];
  for (const store of hosted.hosted.flatMap((shard) => hosted.store(shard) ?? [])) {
    store.assertRoomForDeletion();
    lastDeletion = Math.max(lastDeletion, store.lastDeletion);
    const toMs = Math.min(deletion.toMs, store.stats().maxTimeMs);
    for (const { matchers } of ranges)
      if (toMs > newestMs && (await store.series(matchers, newestMs + 1, toMs, 1)).length > 0)
        newestMs = toMs;
  }
  return { newestMs, lastDeletion };
}

async function awaitDeletion(hosted: HostedShards, view: ClusterView, number: number): Promise<void> {
  // A worker serves nothing before its first table, which brings the deletions.
  if (!(await view.learnsOfDeletion(number)) && view.table.version > 0) throw missedDeletionError(view.self);
  await Promise.all(hosted.hosted.map((shard) => hosted.change(shard, { type: 'awaitDeletions' })));
}

async function deleteHere(hosted: HostedShards, deletion: Deletion): Promise<void> {
  const ranges = rangesOf(deletion);
  for (const shard of hosted.hosted) {
    hosted.store(shard)?.assertRoomForDeletion();
    for (const range of ranges) await hosted.change(shard, { type: 'delete', ...range });
  }
}

/**
 * Damage may have undone a deletion that has no second copy, and the handoff would spread the deleted samples to the intact
 * replicas. Only for shards that another replica has in full: it restores what was written to a deleted range afterwards.
 */
export async function repeatDeletions(
  hosted: HostedShards,
  view: ClusterView,
  shards: ReadonlySet<number>,
): Promise<void> {
  for (const { integrity, shards: own } of hosted.damage.stores) {
    const unnumbered = (await integrity.files.readNote('deletions')) ?? [];
    // Damage to a block or to the WAL's tail undoes no deletion: a block holds no tombstone, and a lost tail
    // also loses the deletion number.
    const mayBeUndone = integrity.incidents.some(
      ({ losses = [], findings }) =>
        losses.some(({ state }) => state === 'detected') &&
        findings.some(({ kind }) => kind !== 'block' && kind !== 'tail'),
    );
    for (const store of own.flatMap((shard) => (shards.has(shard) && hosted.store(shard)) || [])) {
      const copied = await store.scan.lastCopiedDeletion();
      const deletions = [
        ...(copied === undefined ? unnumbered.flatMap(rangesOf) : []),
        ...(mayBeUndone ? view.deletions.after(copied ?? 0) : []),
      ];
      for (const { matchers, fromMs, toMs } of deletions) {
        // The repair must not wait for the bucket.
        const found = await store
          .series(matchers, fromMs, toMs, 1)
          .catch((error: unknown) => (isBucketError(error) ? undefined : Promise.reject(error)));
        if (found?.length === 0) continue;
        await hosted.change(store.shard, { type: 'delete', matchers, fromMs, toMs });
        // Compact now: until a block is rewritten, it counts as equal to the other replica's and is not
        // copied.
        await hosted.change(store.shard, { type: 'compact' });
      }
    }
  }
}
