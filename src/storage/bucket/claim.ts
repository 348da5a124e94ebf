/**
 * Claims a bucket and commits the newest manifests in it: at first use, after `cluster recover`, and to adopt the bucket of a
 * lost cluster. A manifest is written on top of a committed one, so those of a shard's highest revision have all its samples,
 * whichever of them was committed.
 */

import { type BucketPointer, emptyPointer } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { formatDuration, type Split } from '../../lib/model/index.ts';
import type { BucketState } from '../shards/index.ts';
import { conflictText, refusal } from './bucket_objects.ts';
import { hasBlocks, isClaimed } from './bucket_state.ts';
import { hasConflict } from './conflict.ts';
import { type DeletionRecord, isInRaft, readDeletionRecords, withDeletions } from './deletion_records.ts';
import {
  claimKey,
  type Manifest,
  type ManifestEntry,
  manifestKey,
  parseName,
  pointerTo,
  revisionOf,
} from './manifest.ts';
import type { BucketParts } from './parts.ts';
import { assertOneLocation, configuredMs, newManifest, writeDraft } from './revision.ts';
import { sweepDeletionRecords } from './sweeper.ts';

interface Found {
  /** The longest history of splits, the cluster's or the bucket's. */
  readonly splits: readonly Split[];
  /** By shard. */
  readonly manifests: readonly (readonly Manifest[])[];
  readonly entries: readonly (readonly ManifestEntry[])[];
  /** The recorded deletions that this Raft group does not have. */
  readonly deletions: readonly DeletionRecord[];
}

const changedError = (): CodedError =>
  new CodedError('unavailable', 'the cluster changed while the bucket was claimed; try again');

/** An empty bucket may be exchanged for another. */
export const needsClaim = ({ settings }: BucketParts, state: BucketState): boolean =>
  !isClaimed(state) || (state.claim?.location !== settings.location && !hasBlocks(state));

/** Throws CodedError `bucket_refused` unless the bucket is unused or this cluster's. */
export async function claimBucket(
  parts: BucketParts,
  isNeeded: (state: BucketState) => boolean,
): Promise<void> {
  const { objects, raft, view, settings } = parts;
  const state = await raft.sync();
  if (!isNeeded(state)) return;
  const wasUsed = hasBlocks(state) || state.claim?.location === settings.location;
  const stored = await (wasUsed ? objects.requireClaim() : objects.readClaim());
  if (stored === undefined) {
    if ((await objects.client.list('manifests')).some((key) => parseName(key) !== undefined))
      throw refusal(`${settings.location} has blocks of a cluster, but no ${claimKey}`);
  } else if (stored.clusterId !== view.clusterId)
    throw refusal(`${settings.location} belongs to the cluster with ID ${stored.clusterId}`);
  else if (stored.generation > state.generation)
    throw refusal(`${settings.location} belongs to a Raft group that was recovered from this one`);
  else if (stored.hasConflict && !isClaimed(state)) throw refusal(conflictText(settings.location));
  // A higher number is that of an adoption, which was interrupted or is still running.
  await claimWithBlocks(parts, state, Math.max((state.claim?.number ?? 0) + 1, stored?.number ?? 0), false);
}

/** Resolves with what each shard gets. Throws CodedError `bucket_refused` if history would be lost. */
export async function adoptBucket(
  parts: BucketParts,
  isConfirmed: boolean,
): Promise<{ readonly pointers: readonly BucketPointer[]; readonly notes: readonly string[] }> {
  const { objects, raft, view, settings } = parts;
  const state = await raft.sync();
  // A lost claim counts as an outage, and is restored here.
  objects.client.outage = undefined;
  const stored = await objects.readClaim();
  const isOwn =
    stored?.clusterId === view.clusterId &&
    stored.number === state.claim?.number &&
    stored.generation === state.generation;
  if (isOwn && isClaimed(state) && !stored.hasConflict && !(await hasConflict(parts, state)))
    throw refusal(`${settings.location} already belongs to this cluster`);
  const found = await findManifests(parts, state, true);
  const { manifests } = found;
  await assertNoneLacksManifest(parts, manifests);
  const retentionMs = configuredMs(parts, state);
  const longer = manifests
    .flat()
    .find((one) => one.entries.length > 0 && (one.retentionMs || Infinity) > (retentionMs || Infinity));
  if (longer !== undefined && longer.clusterId !== view.clusterId) {
    const former =
      longer.retentionMs === 0 ? 'without a time limit' : `for ${formatDuration(longer.retentionMs)}`;
    throw refusal(
      `the blocks were kept ${former}, and this cluster would delete them after ${formatDuration(retentionMs)}; start it with the former retention and policy, which you can shorten later`,
    );
  }
  const notes = notesOn(parts, found);
  // The number has to differ from that of a copy which has adopted the bucket before.
  const number = Math.max(state.claim?.number ?? 0, stored?.number ?? 0) + 1;
  const pointers = isConfirmed
    ? await claimWithBlocks(parts, state, number, true)
    : found.entries.map((entries) => pointerTo({ name: '', entries }, manifests.length));
  return { pointers, notes };
}

function notesOn({ view }: BucketParts, { manifests, deletions }: Found): string[] {
  const notes = deletions
    .filter(({ clusterId }) => clusterId === view.clusterId)
    .map(({ selectors, fromMs, toMs }) => {
      const [from, to] = [fromMs, toMs].map((ms) => new Date(Math.max(0, ms)).toISOString());
      return `This cluster lacks the deletion of ${selectors.join(', ')} from ${from} to ${to}, which was made after its data directories were copied. Repeat it if it should apply.`;
    });
  const { length } = view.table.shards;
  if (manifests.length > length)
    notes.push(`Adoption repeats the former cluster's splits, from ${length} to ${manifests.length} shards.`);
  return notes;
}

/** Such a shard would be adopted as empty, and its blocks deleted as garbage. */
async function assertNoneLacksManifest(
  { objects }: BucketParts,
  manifests: Found['manifests'],
): Promise<void> {
  if (manifests.every(({ length }) => length > 0)) return;
  for (const { shard } of (await objects.client.list('blocks')).flatMap((key) => parseName(key) ?? []))
    if (!manifests[shard]?.length)
      throw refusal(
        `shard ${shard} has blocks but no manifest; restore manifests/${shard}/, or move blocks/${shard}-* away to adopt the rest`,
      );
}

async function claimWithBlocks(
  parts: BucketParts,
  before: BucketState,
  number: number,
  isAdoption: boolean,
): Promise<readonly BucketPointer[]> {
  const { objects, raft, view, settings, log } = parts;
  assertOneLocation(parts, before);
  const { revision = 0, isRecalling = false } = before.claim ?? {};
  const claim = {
    revision: revision + 1,
    number,
    generation: before.generation,
    location: settings.location,
    isRecalling,
  };
  await objects.writeClaim({ ...claim, clusterId: view.clusterId });
  const { splits, manifests, entries } = await findManifests(parts, before, isAdoption);
  const state = await raft.sync();
  // Another worker has completed the same claim.
  if (isClaimed(state) && state.claim?.number === number) return state.pointers;
  if (state.claim?.revision !== before.claim?.revision || state.generation !== before.generation)
    throw changedError();
  for (const split of splits.slice(view.table.splits?.length ?? 0))
    await raft.sync({ kind: 'split', ...split });
  const placedJobs = [...new Set(manifests.flat().flatMap((one) => one.placedJobs))];
  const pointers: BucketPointer[] = [];
  for (const [shard, some] of manifests.entries()) {
    const committed = before.pointers[shard % before.pointers.length]?.revision ?? 0;
    const origin = {
      shard,
      shards: manifests.length,
      revision: Math.max(committed, ...some.map(({ name }) => revisionOf(name))) + 1,
    };
    const manifest = {
      ...newManifest(parts, state, origin, entries[shard] ?? []),
      splits,
      placedJobs,
    };
    if (some.length > 0) await writeDraft(parts, origin, manifest);
    pointers.push(
      some.length > 0 ? pointerTo(manifest, origin.shards) : { ...emptyPointer, revision: origin.revision },
    );
  }
  const isForeign =
    manifests.flat().some(({ clusterId }) => clusterId !== view.clusterId) || before.claim === undefined;
  const mixedJobs = placedJobs.filter(
    (job) => isForeign || !view.table.placement?.jobs.some((one) => one.job === job),
  );
  await objects.assertClaim({ ...claim, clusterId: view.clusterId });
  const after = await raft.change({ type: 'claim', claim, pointers, mixedJobs });
  if (after.claim?.number !== claim.number) throw changedError();
  log.info(
    { location: settings.location, blocks: pointers.reduce((sum, { blocks }) => sum + blocks, 0) },
    'Claimed the bucket',
  );
  // A later claim must not apply a copy's deletions. After a failure, the next sweep removes them.
  await sweepDeletionRecords(parts, after).catch(() => undefined);
  return after.pointers;
}

/** An adoption also keeps the committed manifests as they are: the newer ones may be those of a copy that has removed samples. */
async function findManifests(parts: BucketParts, state: BucketState, isAdoption: boolean): Promise<Found> {
  const { objects, view, settings } = parts;
  const { table } = view;
  const listed = await objects.listManifests();
  const deletions = (await readDeletionRecords(parts)).filter(
    ({ clusterId, number }) => clusterId !== view.clusterId || !isInRaft(parts, number),
  );
  const entries: ManifestEntry[][] = [];
  const count = listed.reduce((most, { shards }) => Math.max(most, shards), table.shards.length);
  const read = new Map<string, Manifest>();
  const manifests: Manifest[][] = [];
  for (let shard = 0; shard < count; shard++) {
    // Until a half commits, its manifest is its parent's.
    const own = listed.filter((one) => one.shard === shard % one.shards);
    const highest = Math.max(0, ...own.map(({ revision }) => revision));
    const pointer = state.pointers[shard % state.pointers.length] ?? emptyPointer;
    const hasCommitted = own.some(({ name }) => name === pointer.manifest);
    const kept = isAdoption ? pointer.manifest : '';
    const newest = own.filter(({ name, revision }) =>
      hasCommitted && pointer.revision >= highest
        ? name === pointer.manifest
        : revision === highest || name === kept,
    );
    for (const { name } of newest) if (!read.has(name)) read.set(name, await objects.readManifest(name));
    const some = newest.map(({ name }) => read.get(name) as Manifest);
    const isSuperseded =
      highest > pointer.revision && some.every(({ clusterId }) => clusterId === view.clusterId);
    if (pointer.blocks > 0 && !hasCommitted && !isSuperseded)
      throw refusal(
        `${settings.location} lacks ${manifestKey(pointer.manifest)}, which lists this cluster's blocks of shard ${shard}; check the mount and the prefix`,
      );
    manifests.push(some);
    const all = [...entriesOf(parts, state, some, deletions), ...(read.get(kept)?.entries ?? [])];
    entries.push([...new Map(all.map((entry) => [entry.id, entry])).values()]);
  }
  return { manifests, entries, deletions, splits: commonSplits(table, [...read.values()]) };
}

/** The splits decide which half has a series, so one history has to continue the other. */
function commonSplits(table: BucketParts['view']['table'], manifests: readonly Manifest[]): readonly Split[] {
  let longest = table.splits ?? [];
  for (const { name, splits } of manifests) {
    const first = splits[0]?.from ?? parseName(name)?.shards;
    const isSame = splits
      .slice(0, longest.length)
      .every((split, i) => JSON.stringify(split.rules) === JSON.stringify(longest[i]?.rules));
    if (!isSame || first !== (longest[0]?.from ?? table.shards.length))
      throw refusal(
        `the blocks were written for other shards; adopt them with a new cluster that has empty data directories and --cluster.shards=${first}`,
      );
    if (splits.length > longest.length) longest = splits;
  }
  return longest;
}

/** Orders the entries so that the last version of each block is the one that reflects the most deletions. */
function entriesOf(
  { view }: BucketParts,
  state: BucketState,
  manifests: readonly Manifest[],
  deletions: readonly DeletionRecord[],
): ManifestEntry[] {
  return manifests
    .flatMap(({ clusterId, entries }) => entries.map((entry) => ({ clusterId, entry })))
    .sort((a, b) => a.entry.lastDeletion - b.entry.lastDeletion)
    .map(({ clusterId, entry }) => ({
      ...withDeletions(
        entry,
        deletions.filter((one) => one.clusterId === clusterId),
      ),
      // Another cluster's numbers mean nothing in this one.
      lastDeletion: clusterId === view.clusterId ? entry.lastDeletion : state.lastDeletion,
    }));
}
