/** The owner's next change of a shard's manifest: retention, deletions, uploads, rewrites or a recall. */
import { summarizedGapMsMax } from '../../lib/model/index.ts';
import { type BucketState, rangesOf } from '../shards/index.ts';
import {
  type Block,
  BlockError,
  blockErrorCodes,
  compactedBlockRangeMs,
  type ShardReader,
  Stage,
} from '../tsdb/index.ts';
import { isUnanimous, longestRetentionMs } from './bucket_state.ts';
import { type ManifestEntry, newName } from './manifest.ts';
import type { BucketParts } from './parts.ts';
import { keptMs, Revision } from './revision.ts';

/** A step ends with the block that reaches one of these. */
const stepMax = { blocks: 32, bytes: 256 << 20 } as const;
/** Small changes of a long block wait until it is this old, so that many cost one rewrite. */
const rewriteIntervalMs = 86_400_000;

export class OwnerStep {
  readonly revision: Revision;
  /** The local blocks whose samples the new entries have. */
  readonly uploaded: Block[] = [];
  readonly #parts: BucketParts;
  readonly #state: BucketState;
  readonly #store: ShardReader;
  readonly #before: readonly ManifestEntry[];
  readonly #entries: Map<Block, ManifestEntry>;
  readonly #added: ManifestEntry[] = [];
  readonly #stage: Stage;

  /** The store must be showing `entries`. */
  constructor(parts: BucketParts, state: BucketState, store: ShardReader, entries: readonly ManifestEntry[]) {
    this.revision = new Revision(parts, state, store.shard);
    this.#parts = parts;
    this.#state = state;
    this.#store = store;
    this.#before = entries;
    this.#entries = new Map(entries.map((entry, i) => [store.bucket.list.blocks[i] as Block, entry]));
    // With retention by selector, the stage applies this node's retention time, which may be too short.
    const { stage, hiddenAgeMs, nodeRetentionMs } = store.bucket.history;
    const isAgreed =
      hiddenAgeMs === undefined ||
      (isUnanimous(state) && longestRetentionMs(state, nodeRetentionMs) === nodeRetentionMs);
    this.#stage = isAgreed ? stage : Stage.none;
  }

  /** The entries to commit; undefined if nothing is due. `local` are the blocks to upload. */
  async run(
    local: readonly Block[],
    appliesAllDeletions: boolean,
  ): Promise<readonly ManifestEntry[] | undefined> {
    this.#expire();
    if (this.#state.claim?.isRecalling) await this.#recall();
    else {
      await this.#noteDeletions();
      // A deletion gets into the manifest first, since rewriting may take hours.
      if (this.#changed() === undefined) await this.#writeDue(local, appliesAllDeletions);
    }
    return this.#changed();
  }

  #changed(): readonly ManifestEntry[] | undefined {
    const after = [...this.#entries.values(), ...this.#added];
    return after.length === this.#before.length && after.every((entry, i) => entry === this.#before[i])
      ? undefined
      : after;
  }

  readonly #isBlocked = ({ inBucket }: Block): boolean => this.#parts.objects.isBlocked(inBucket?.id ?? '');

  get #readable(): [Block, ManifestEntry][] {
    return [...this.#entries].filter(([block]) => !this.#isBlocked(block));
  }

  #expire(): void {
    const retentionMs = keptMs(this.#parts, this.#state);
    if (retentionMs === 0 || !isUnanimous(this.#state)) return;
    const floorMs = this.#store.bucket.deletionMs - retentionMs;
    for (const block of this.#entries.keys()) if (block.endMs <= floorMs) this.#entries.delete(block);
  }

  async #noteDeletions(): Promise<void> {
    const known = this.#parts.view.deletions;
    for (const [block, entry] of this.#readable) {
      const unseen = known
        .entriesAfter(entry.lastDeletion)
        .filter(({ fromMs, toMs }) => block.overlaps(fromMs, toMs));
      if (unseen.length === 0) continue;
      const deletions = [...entry.deletions];
      for (const { selectors, fromMs, toMs } of unseen) {
        const deletion = { selectors, fromMs, toMs };
        const found = await Promise.all(
          rangesOf(deletion).map((range) => this.#store.bucket.hasAnyOf(block, range)),
        );
        if (found.includes(true)) deletions.push(deletion);
      }
      this.#entries.set(block, { ...entry, deletions, lastDeletion: known.last });
    }
  }

  async #writeDue(local: readonly Block[], appliesAllDeletions: boolean): Promise<void> {
    const { bucket } = this.#store;
    const dirty = await this.#dirtyBlocks(appliesAllDeletions);
    for (const block of local) if (await bucket.isChangedBy(this.#stage, block)) dirty.add(block);
    const all = [...this.#entries.keys(), ...local];
    const group = bucket.plan(all, this.#parts.settings.afterMs, {
      isDirty: (block) => dirty.has(block),
      isBlocked: this.#isBlocked,
    });
    // Rewriting years of history must not keep new blocks on the local disk.
    const apart = local.filter((block) => !dirty.has(block) && bucket.list.overlapping(block).length === 0);
    if (apart.length > 0 && !group.some((block) => local.includes(block)))
      return this.#forSome(apart, (block) => this.#write([block], this.#stage));
    if (group.length > 0) return this.#write(group, this.#stage);
    // The policy is applied only to all blocks of a time range together.
    await this.#forSome(local, (block) => this.#write([block], dirty.has(block) ? Stage.none : this.#stage));
  }

  /** Also records which blocks the stage leaves unchanged, so that their indexes are read once. */
  async #dirtyBlocks(appliesAllDeletions: boolean): Promise<Set<Block>> {
    const { bucket } = this.#store;
    const dirty = new Set<Block>();
    for (const [block, entry] of this.#readable) {
      const mayWait =
        !appliesAllDeletions &&
        block.header.lengthMs > compactedBlockRangeMs &&
        Math.abs(this.#parts.clock.nowMs() - entry.writtenMs) < rewriteIntervalMs;
      const hasChanges =
        entry.deletions.length > 0 ||
        bucket.list.overlapping(block).some(({ header }) => header.lengthMs <= block.header.lengthMs);
      const stage = this.#stage.idWithin(block.header);
      if (
        block.share !== undefined ||
        (hasChanges && !mayWait) ||
        (await bucket.isChangedBy(this.#stage, block))
      )
        dirty.add(block);
      else if (stage !== 0 && stage !== entry.stage) this.#entries.set(block, { ...entry, stage });
    }
    return dirty;
  }

  async #write(group: readonly Block[], stage: Stage): Promise<void> {
    const { objects, random, clock } = this.#parts;
    const { origin } = this.revision;
    await this.revision.begin();
    const lastDeletion = this.#lastDeletion();
    const [file, written] = await objects.upload(newName(origin, random), (append) =>
      this.#store.bucket.write(group, stage, append),
    );
    for (const block of group) if (!this.#entries.delete(block)) this.uploaded.push(block);
    if (written === undefined) return;
    const { startMs, minTimeMs, maxTimeMs, resolutionMs } = written.header;
    const reachMs = resolutionMs === undefined ? 0 : resolutionMs + summarizedGapMsMax;
    this.#added.push({
      ...file,
      startMs,
      fromMs: minTimeMs - reachMs,
      toMs: maxTimeMs + reachMs,
      sequence: Math.max(0, ...[...this.#before, ...this.#added].map(({ sequence }) => sequence)) + 1,
      shards: origin.shards,
      stage: stage.idWithin(written.header),
      writtenMs: Math.floor(clock.nowMs()),
      lastDeletion,
      deletions: [],
      header: written.encoded,
    });
  }

  async #recall(): Promise<void> {
    const { shard, bucket } = this.#store;
    const { replicas = [] } = this.#parts.view.table.shards[shard] ?? {};
    if (
      replicas.some((id) => this.#state.nodes.get(id)?.isDiskLow || this.#state.nodes.get(id)?.hasSizeLimit)
    )
      return;
    return this.#forSome(
      this.#readable.map(([block]) => block),
      async (block) => {
        const lastDeletion = this.#lastDeletion();
        await bucket.recall(block, (copy) => {
          this.#lastDeletion();
          return this.#parts.hosted.change(shard, { type: 'addBlock', copy: { ...copy, lastDeletion } });
        });
        this.#entries.delete(block);
      },
    );
  }

  /** A failure after the first block ends the step, so that the work so far is committed. */
  async #forSome(blocks: readonly Block[], move: (block: Block) => Promise<void>): Promise<void> {
    let bytes = 0;
    for (const block of blocks.slice(0, stepMax.blocks)) {
      try {
        await move(block);
      } catch (error) {
        if (bytes === 0) throw error;
        return;
      }
      bytes += block.bytes;
      if (bytes >= stepMax.bytes) return;
    }
  }

  /** The last deletion that a read which begins in this turn applies. Throws if the step is out of date. */
  #lastDeletion(): number {
    const { view, hosted } = this.#parts;
    const { shard, revision } = this.revision.origin;
    const isCurrent =
      hosted.store(shard) === this.#store &&
      view.owns(shard) &&
      view.hasQuorum &&
      view.state.bucket?.pointers[shard]?.revision === revision - 1;
    if (isCurrent && this.#store.lastDeletion >= view.deletions.last) return view.deletions.last;
    throw new BlockError(blockErrorCodes.replaced, `shard ${shard} has changed meanwhile`);
  }
}
