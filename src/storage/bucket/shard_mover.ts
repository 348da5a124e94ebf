/** One replica's part in moving blocks: it drops the files that the bucket makes redundant, and as the owner commits changes. */
import type { BucketState } from '../shards/index.ts';
import type { Block, ShardReader } from '../tsdb/index.ts';
import { isClaimed, isUnanimous } from './bucket_state.ts';
import { hasOneLocation } from './locations.ts';
import type { ManifestEntry } from './manifest.ts';
import { OwnerStep } from './owner_step.ts';
import type { BucketParts } from './parts.ts';
import type { ShardManifests } from './shard_manifests.ts';

/** Without another change, the owner looks this often for work that time has made due. */
const lookMs = 60_000;

export class ShardMover {
  /** Small deletions are applied to long blocks at once, until none is left. */
  appliesAllDeletions = false;
  readonly #parts: BucketParts;
  readonly #manifests: ShardManifests;
  readonly #store: ShardReader;
  /** Local blocks whose samples a committed manifest has, with the claim's revision. Later ones have them too, until a recall. */
  readonly #redundant = new WeakMap<Block, number | undefined>();
  /** Local blocks with samples that the bucket lacks, and what they were compared with. */
  readonly #needed = new WeakMap<Block, string>();
  /** The circumstances in which the owner last had nothing to do. */
  #idleKey = '';

  constructor(parts: BucketParts, manifests: ShardManifests, store: ShardReader) {
    this.#parts = parts;
    this.#manifests = manifests;
    this.#store = store;
  }

  /** Resolves with whether there may be more to do. */
  async step(): Promise<boolean> {
    await this.#release();
    return this.#parts.view.owns(this.#store.shard) && this.#change();
  }

  /** Undefined unless the store reflects the committed manifest and all known deletions, and all members use one location. */
  #current(): { readonly state: BucketState; readonly entries: readonly ManifestEntry[] } | undefined {
    const { view, hosted } = this.#parts;
    const { shard, lastDeletion } = this.#store;
    const [state, entries] = [view.state.bucket, this.#manifests.entriesOf(shard)];
    if (state === undefined || entries === undefined || !view.hasQuorum || !isClaimed(state))
      return undefined;
    if (!hasOneLocation(this.#parts, state)) return undefined;
    const isDivided =
      hosted.store(shard) === this.#store && state.pointers.length === view.table.shards.length;
    this.#manifests.follow(shard);
    return isDivided && this.#manifests.isCurrent(shard) && lastDeletion >= view.deletions.last
      ? { state, entries }
      : undefined;
  }

  #dueBlocks(state: BucketState): Block[] {
    return state.claim?.isRecalling || !isUnanimous(state)
      ? []
      : this.#store.bucket.olderThan(this.#parts.settings.afterMs);
  }

  async #release(): Promise<void> {
    const { state, entries = [] } = this.#current() ?? {};
    if (state === undefined) return;
    const { view, raft } = this.#parts;
    const { shard, bucket } = this.#store;
    const lastDeletion = view.deletions.last;
    const leaving: Block[] = [];
    for (const block of this.#dueBlocks(state))
      if (this.#redundant.get(block) === state.claim?.revision || (await this.#isInBucket(block, entries)))
        leaving.push(block);
    if (leaving.length === 0) return;
    await this.#manifests.save(shard);
    await bucket.release(leaving, async () => {
      const now = await raft.sync();
      if (
        !isClaimed(now) ||
        now.claim?.revision !== state.claim?.revision ||
        now.lastDeletion !== lastDeletion
      )
        return false;
      for (const block of leaving) this.#redundant.set(block, state.claim?.revision);
      return now.pointers[shard]?.revision === state.pointers[shard]?.revision;
    });
  }

  async #isInBucket(block: Block, entries: readonly ManifestEntry[]): Promise<boolean> {
    const { objects, view } = this.#parts;
    const { bucket } = this.#store;
    const ids = bucket.list.overlapping(block).map(({ inBucket }) => inBucket?.id ?? '');
    const key = [...ids, bucket.history.stage.idWithin(block.header), view.deletions.last].join();
    if (ids.length === 0 || this.#needed.get(block) === key || ids.some((id) => objects.isBlocked(id)))
      return false;
    if (!(await bucket.isRedundant(block))) {
      this.#needed.set(block, key);
      return false;
    }
    // The owner has read back every byte. This shows that the objects are still there, and that this node can read them.
    for (const entry of entries)
      if (ids.includes(entry.id)) await objects.fetchRange(entry, entry.checksums.length - 1);
    return true;
  }

  async #change(): Promise<boolean> {
    const { state, entries = [] } = this.#current() ?? {};
    if (state === undefined) return false;
    const { view, clock, log } = this.#parts;
    const { shard, bucket } = this.#store;
    const local = this.#dueBlocks(state).filter(
      (block) => bucket.isFinal(block) && this.#redundant.get(block) !== state.claim?.revision,
    );
    const { appliesAllDeletions } = this;
    const key = [
      state.pointers[shard]?.revision,
      view.deletions.last,
      bucket.history.stage.id,
      Math.floor(clock.monotonicMs() / lookMs),
    ].join();
    if (key === this.#idleKey && local.length === 0 && !appliesAllDeletions) return false;
    const step = new OwnerStep(this.#parts, state, this.#store, entries);
    const changed = await step.run(local, appliesAllDeletions);
    if (changed === undefined && step.uploaded.length === 0) {
      this.#idleKey = key;
      if (appliesAllDeletions) this.appliesAllDeletions = false;
      return false;
    }
    const manifest = await step.revision.commit(changed ?? entries);
    if (manifest === undefined) return false;
    this.#manifests.take(shard, manifest);
    for (const block of step.uploaded) this.#redundant.set(block, state.claim?.revision);
    log.debug(
      { shard, manifest: manifest.name, uploaded: step.uploaded.length },
      'Committed a bucket manifest',
    );
    await this.#release();
    return true;
  }
}
