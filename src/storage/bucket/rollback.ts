/** Detects a Raft state that is older than the bucket, as after all data directories were restored from volume snapshots. */
import { refusal } from './bucket_objects.ts';
import { manifestKey, type Origin, parseName } from './manifest.ts';
import type { BucketParts } from './parts.ts';

/** Without the temporary files of a shared directory. */
export function manifestsIn(keys: readonly string[]): (Origin & { readonly name: string })[] {
  return keys.flatMap((key) => {
    const parsed = parseName(key);
    return parsed !== undefined && key === manifestKey(parsed.name) ? [parsed] : [];
  });
}

/** A manifest one revision ahead may be a failed commit, unless the committed one has been deleted. */
export async function isRolledBack({ objects, raft }: BucketParts): Promise<boolean> {
  const before = await raft.sync();
  if (before.claim?.isOutdated) return true;
  const listed = manifestsIn(await objects.client.list('manifests'));
  const { pointers } = await raft.sync();
  const names = new Set(['', ...listed.map(({ name }) => name)]);
  return listed.some(({ shard, shards, revision }) => {
    const pointer = pointers[shard];
    if (pointer === undefined || shards > pointers.length || revision > pointer.revision + 1) return true;
    return (
      revision > pointer.revision &&
      !names.has(pointer.manifest) &&
      before.pointers[shard]?.manifest === pointer.manifest
    );
  });
}

/** Commits would reuse revisions, and the sweep would then delete the newer blocks. Throws CodedError `bucket_refused`. */
export async function assertNotRolledBack(parts: BucketParts): Promise<void> {
  const { objects, raft, view, settings } = parts;
  const { claim } = await raft.sync();
  if (claim === undefined) throw new Error('the cluster has not claimed the bucket');
  await objects.assertClaim({ ...claim, clusterId: view.clusterId });
  if (!(await isRolledBack(parts))) return;
  // From now on, all nodes warn in their results.
  if (!claim.isOutdated) await raft.change({ type: 'outdated', revision: claim.revision });
  throw refusal(rolledBackText(settings.location));
}

export const rolledBackText = (location: string): string =>
  `${location} has newer blocks than this cluster knows; its data directories are a restored or running copy`;

const checks = new WeakMap<BucketParts, Promise<void>>();

/** The same, until it has succeeded once in this worker. */
export function assertNotRolledBackAtStart(parts: BucketParts): Promise<void> {
  const check = checks.get(parts) ?? assertNotRolledBack(parts);
  checks.set(parts, check);
  check.catch(() => checks.delete(parts));
  return check;
}
