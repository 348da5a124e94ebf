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
  if (await isRolledBack(parts))
    throw refusal(
      `${parts.settings.location} has newer blocks than this cluster knows; its data directories are a restored or running copy`,
    );
}

const checks = new WeakMap<BucketParts, Promise<void>>();

/** The same, until it has succeeded once in this worker. */
export function assertNotRolledBackAtStart(parts: BucketParts): Promise<void> {
  const check = checks.get(parts) ?? assertNotRolledBack(parts);
  checks.set(parts, check);
  check.catch(() => checks.delete(parts));
  return check;
}
