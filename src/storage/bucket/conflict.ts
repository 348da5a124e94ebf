/**
 * Detects that a copy of this cluster has written to the bucket: a clone of its data directories, or the cluster itself before
 * it was restored from volume snapshots. Both have the same claim, but each Raft group knows only its own drafts.
 */

import { type BucketClaim, draftsMax } from '../../cluster/index.ts';
import type { BucketState } from '../shards/index.ts';
import { conflictText, refusal } from './bucket_objects.ts';
import { isClaimed } from './bucket_state.ts';
import type { ParsedName } from './manifest.ts';
import type { BucketParts } from './parts.ts';

const checkIntervalMs = 3_600_000;
const rejoinMs = 20_000;

/**
 * Whether a manifest of that shard, or of any, is a copy's. No pointer passes such a manifest, so earlier revisions need no
 * check. `before` must precede the call.
 */
export async function hasConflict(
  { objects, raft }: BucketParts,
  before: BucketState,
  onlyShard?: number,
): Promise<boolean> {
  const listed = await objects.listManifests(onlyShard);
  const { claim, pointers, drafts } = await raft.sync();
  const names = new Set(['', ...listed.map(({ name }) => name)]);
  const isForeign = ({ name, shard, shards, revision }: ParsedName): boolean => {
    const pointer = pointers[shard];
    if (pointer === undefined || shards > pointers.length) return true;
    const own = drafts[shard]?.filter((draft) => draft.revision === revision) ?? [];
    const isOwn = own.length >= draftsMax || own.some((draft) => draft.name === name);
    // A draft from before the copy was made is known to both groups, and the other one may have committed it.
    if (revision <= pointer.revision) return !isOwn && own.some((draft) => draft.name === pointer.manifest);
    const wasDeleted = !names.has(pointer.manifest) && before.pointers[shard]?.manifest === pointer.manifest;
    return !isOwn || (wasDeleted && onlyShard === undefined);
  };
  return claim?.hasConflict === true || listed.some(isForeign);
}

/** Members that a recovery gave up can return with a quorum of their own, shortly before they find the recovered group. */
function rejoins({ view }: BucketParts, generation: number): Promise<boolean> {
  const missesMember = view.table.shards.some(({ replicas }) => replicas.some((id) => !view.isLive(id)));
  return view.until(() => view.state.bucket?.generation === generation, missesMember ? rejoinMs : 0);
}

/** Records a conflict in the Raft group and in the bucket, which stops both clusters. Throws CodedError `bucket_refused`. */
export async function assertSoleWriter(
  parts: BucketParts,
  before: BucketState,
  onlyShard?: number,
): Promise<void> {
  const { objects, raft, view, settings } = parts;
  if (!isClaimed(before)) throw new Error('the cluster has not claimed the bucket');
  const own = { ...(before.claim as BucketClaim), clusterId: view.clusterId };
  // Unlike a listing, this fails within seconds if the bucket hangs.
  if (onlyShard === undefined) await objects.requireClaim();
  const isFound = await hasConflict(parts, before, onlyShard);
  // After the listing, so that the manifests of a new claim are no conflict.
  const stored = await objects.requireClaim();
  const isRecoveredCopy = stored.clusterId === own.clusterId && stored.generation > own.generation;
  if (!isRecoveredCopy) {
    objects.assertSameClaim(stored, own);
    if (!isFound && !stored.hasConflict) return;
  }
  if (isRecoveredCopy && !own.hasConflict && (await rejoins(parts, stored.generation)))
    return assertSoleWriter(parts, await raft.sync(), onlyShard);
  const now = await (own.hasConflict
    ? raft.sync()
    : raft.change({ type: 'conflict', revision: own.revision }));
  if (!now.claim?.hasConflict || !isClaimed(now)) throw new Error('the claim has changed meanwhile');
  if (!stored.hasConflict) await objects.writeClaim({ ...stored, hasConflict: true });
  throw refusal(conflictText(settings.location));
}

const checkedMs = new WeakMap<BucketParts, number>();

/** Checks the claim, and all shards unless this worker has done so within the last hour. */
export async function assertMayWrite(parts: BucketParts, state: BucketState): Promise<void> {
  const { objects, view, clock } = parts;
  const stored = await objects.requireClaim();
  const nowMs = clock.monotonicMs();
  if (
    stored.generation === state.generation &&
    !stored.hasConflict &&
    nowMs < (checkedMs.get(parts) ?? -Infinity) + checkIntervalMs
  )
    return objects.assertSameClaim(stored, { ...(state.claim as BucketClaim), clusterId: view.clusterId });
  await assertSoleWriter(parts, state);
  checkedMs.set(parts, nowMs);
}
