/** One change of a shard's manifest, from the state that it is based on to its commit. */

import type { BucketPointer } from '../../cluster/index.ts';
import type { BucketState } from '../shards/index.ts';
import { refusal } from './bucket_objects.ts';
import { longestRetentionMs } from './bucket_state.ts';
import { assertMayWrite, assertSoleWriter } from './conflict.ts';
import { locationMismatch } from './locations.ts';
import { type Manifest, type ManifestEntry, newName, type Origin, pointerTo } from './manifest.ts';
import type { BucketParts } from './parts.ts';

/** How long the cluster keeps blocks in the bucket; 0: no limit. */
export const keptMs = ({ hosted }: BucketParts, state: BucketState): number =>
  longestRetentionMs(state, hosted.directories[0]?.history.bucketRetentionMs ?? 0);

/** The same once any grace period has ended. */
export const configuredMs = ({ hosted }: BucketParts, state: BucketState): number =>
  longestRetentionMs(state, hosted.directories[0]?.history.configuredMs ?? 0);

export function newManifest(
  parts: BucketParts,
  state: BucketState,
  origin: Origin,
  entries: readonly ManifestEntry[],
): Manifest {
  const { clusterId, table } = parts.view;
  return {
    name: newName(origin, parts.random),
    clusterId,
    splits: table.splits?.filter(({ from }) => from < origin.shards) ?? [],
    placedJobs: table.placement?.jobs.map(({ job }) => job) ?? [],
    retentionMs: configuredMs(parts, state),
    entries,
  };
}

/** Throws CodedError `bucket_refused`. */
export function assertOneLocation(parts: BucketParts, state: BucketState): void {
  const mismatch = locationMismatch(parts, state);
  if (mismatch !== undefined) throw refusal(mismatch);
}

/** The draft precedes the object, so a listed manifest without one is a conflict. */
export async function writeDraft(
  { raft, objects }: BucketParts,
  { shard, revision }: Origin,
  manifest: Manifest,
): Promise<void> {
  await raft.change({ type: 'draft', shard, draft: { name: manifest.name, revision } });
  await objects.writeManifest(manifest);
}

export class Revision {
  readonly origin: Origin;
  readonly #parts: BucketParts;
  readonly #state: BucketState;
  readonly #epoch: number;
  #begun: Promise<void> | undefined;

  /** To be created before anything is read, so that a later move or split voids the commit. The state must have a claim. */
  constructor(parts: BucketParts, state: BucketState, shard: number) {
    const { shards } = parts.view.table;
    this.#parts = parts;
    this.#state = state;
    this.#epoch = shards[shard]?.epoch ?? -1;
    this.origin = {
      shard,
      shards: shards.length,
      revision: (state.pointers[shard] as BucketPointer).revision + 1,
    };
  }

  /** Precedes every write, so that none goes to another cluster's bucket or an unmounted directory. */
  begin(): Promise<void> {
    this.#begun ??= assertMayWrite(this.#parts, this.#state);
    return this.#begun;
  }

  /** Undefined if the shard has changed meanwhile. After a rejection, the commit may still take effect. */
  async commit(entries: readonly ManifestEntry[]): Promise<Manifest | undefined> {
    const { raft, view } = this.#parts;
    const { shard, shards } = this.origin;
    const manifest = newManifest(this.#parts, this.#state, this.origin, entries);
    await this.begin();
    // A member may have got another location during a long upload.
    if (locationMismatch(this.#parts, view.state.bucket ?? this.#state) !== undefined) return undefined;
    await writeDraft(this.#parts, this.origin, manifest);
    // A new claim or a copy also writes first and lists then: either it finds this manifest, or it is noticed here.
    await assertSoleWriter(this.#parts, this.#state, shard);
    const { pointers } = await raft.change({
      type: 'pointer',
      shard,
      epoch: this.#epoch,
      pointer: pointerTo(manifest, shards),
    });
    return pointers[shard]?.manifest === manifest.name ? manifest : undefined;
  }
}
