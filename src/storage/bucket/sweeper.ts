/**
 * Deletes the objects that no manifest references. A sweep uses the manifest pointers as of the time it was
 * planned: an unreferenced object at or below its shard's revision can never be committed. The delay before
 * deleting lets running queries finish, and lets a copy of the cluster report the conflict.
 */

import type { BucketClaim } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { BucketState } from '../shards/index.ts';
import { DamagedObjectError } from './bucket_objects.ts';
import { bucketError } from './client.ts';
import { assertSoleWriter } from './conflict.ts';
import { obsoleteRecords } from './deletion_records.ts';
import { deletionsFolder, parseName } from './manifest.ts';
import type { BucketParts } from './parts.ts';

const deletesAtOnce = 8;

type Pointers = NonNullable<BucketState['sweep']>['pointers'];

const revisionsOf = (pointers: Pointers): number => pointers.reduce((sum, { revision }) => sum + revision, 0);

/** Makes no request unless a pointer has changed since the last sweep. The state must have a claim. */
export async function sweepIfDue(parts: BucketParts, current: BucketState): Promise<void> {
  const { raft, clock, settings, objects } = parts;
  const { swept, pointers, sweep: planned } = current;
  if (swept >= revisionsOf(pointers) || pointers.every(({ manifest }) => manifest === '')) return;
  const plan = async (): Promise<void> =>
    void (await raft.change({ type: 'planSweep', atMs: clock.nowMs() }));
  // A plan that is far in the future was made with a wrong clock.
  if (planned === undefined || planned.atMs > clock.nowMs() + settings.deleteDelayMs) return plan();
  if (clock.nowMs() < planned.atMs + settings.deleteDelayMs) return;
  const state = await raft.sync();
  if (state.sweep?.atMs !== planned.atMs) return;
  try {
    await sweep(parts, state, planned.pointers);
  } catch (error) {
    // A later manifest may have replaced the damaged one.
    if (planned.pointers.some(({ manifest }) => objects.damaged.has(manifest))) await plan();
    throw error;
  }
  await raft.change({ type: 'swept', swept: revisionsOf(planned.pointers) });
}

async function sweep(parts: BucketParts, state: BucketState, pointers: Pointers): Promise<void> {
  const { objects } = parts;
  await assertSoleWriter(parts, state);
  const used = new Set(pointers.flatMap(({ manifest }) => manifest || []));
  for (const name of [...used]) for (const { id } of (await objects.readManifest(name)).entries) used.add(id);
  const isGarbage = (key: string): boolean => {
    const parsed = parseName(key);
    if (parsed === undefined || used.has(parsed.name) || parsed.shards > pointers.length) return false;
    return parsed.shards < pointers.length || parsed.revision <= (pointers[parsed.shard]?.revision ?? 0);
  };
  // Manifests go first, so that a new claim finds none whose blocks are gone.
  const deleteGarbage = async (folder: string): Promise<string[]> =>
    deleteListed(parts, state, folder, (await objects.client.list(folder)).filter(isGarbage));
  for (const name of new Set(
    (await deleteGarbage('manifests')).flatMap((key) => parseName(key)?.name ?? []),
  )) {
    const manifest = await objects.readManifest(name).catch((error: unknown) => {
      if (!(error instanceof DamagedObjectError)) throw error;
    });
    for (const { id } of manifest?.entries ?? []) used.add(id);
  }
  await deleteGarbage('blocks');
  await sweepDeletionRecords(parts, state);
}

export async function sweepDeletionRecords(parts: BucketParts, state: BucketState): Promise<void> {
  await deleteListed(parts, state, deletionsFolder, await obsoleteRecords(parts));
}

/** Resolves with the keys that could not be deleted. */
async function deleteListed(
  parts: BucketParts,
  { claim }: BucketState,
  folder: string,
  keys: readonly string[],
): Promise<string[]> {
  const { objects, view, log } = parts;
  const own = { ...(claim as BucketClaim), clusterId: view.clusterId };
  const isClaimKept = (): Promise<boolean> =>
    objects.assertClaim(own).then(
      () => true,
      (error: unknown) =>
        error instanceof CodedError && error.code === 'bucket_refused' ? false : Promise.reject(error),
    );
  const left: string[] = [];
  const deleteOne = async (key: string): Promise<void> => {
    // Other keys are never reused, but that of an earlier Raft group's deletion record can be.
    const isUnused = async (): Promise<boolean> =>
      (folder !== deletionsFolder || (await obsoleteRecords(parts)).includes(key)) && isClaimKept();
    if (!(await objects.leftovers.delete(key, isUnused))) left.push(key);
  };
  for (let at = 0; at < keys.length; at += deletesAtOnce) {
    // Checked after the listing, so no listed object is from a cluster that took over. Stops on a conflict.
    await objects.assertClaim(own);
    await Promise.all(keys.slice(at, at + deletesAtOnce).map(deleteOne));
    if (objects.client.outage !== undefined) throw bucketError(objects.client.outage);
  }
  if (keys.length > left.length)
    log.info({ folder, objects: keys.length - left.length }, 'Deleted unused objects from the bucket');
  return left;
}
