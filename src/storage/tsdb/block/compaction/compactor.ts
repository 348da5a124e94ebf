/** Finds what a shard's next compaction rewrites. It reads indexes to learn which blocks a deletion or the policy changes. */

import type { Pace } from '../../../../lib/base/index.ts';
import type { History } from '../../retention/history.ts';
import { Stage } from '../../retention/stage.ts';
import type { Block } from '../block.ts';
import { isDamage } from '../errors.ts';
import { covers, type Tombstone } from '../format/tombstone.ts';
import { shareIn } from '../index/series_sets.ts';
import { compactedBlockRangeMs, isLong, longBlockChangeMin } from '../limits.ts';
import type { BucketBlocks } from '../read/bucket_blocks.ts';
import { planCompaction } from './compaction_plan.ts';

/** How long compaction leaves blocks alone that it could not read. */
const blockedMs = 3_600_000;

export class Compactor {
  /** Small deletions are applied to long blocks too, until none is left. */
  appliesAllDeletions = false;
  readonly #history: History | undefined;
  /** Blocks that compaction could not read, and when it tries again. */
  readonly #blockedUntilMs = new WeakMap<Block, number>();
  /** By a tombstone's `spared`: the share of each block that it takes. */
  readonly #shares = new WeakMap<object, WeakMap<Block, number>>();

  readonly #bucket: BucketBlocks;
  /** Blocks that existed when no compaction was due. */
  readonly settled: WeakSet<Block> = new WeakSet();

  constructor(history: History | undefined, bucket: BucketBlocks) {
    this.#bucket = bucket;
    this.#history = history;
  }

  /** Empty when nothing is due. */
  async next(
    blocks: readonly Block[],
    tombstones: readonly Tombstone[],
    nowMs: number,
    pace: Pace,
  ): Promise<Block[]> {
    if (tombstones.length === 0) this.appliesAllDeletions = false;
    const isBlocked = (block: Block): boolean => (this.#blockedUntilMs.get(block) ?? nowMs) > nowMs;
    const dirty = new Set(blocks.filter(({ share }) => share !== undefined));
    if (tombstones.length > 0 || this.#history?.hasRules === true) {
      for (const block of blocks)
        if (!isBlocked(block) && (await this.#isDirty(block, tombstones, pace).catch(dirtyIfDamaged)))
          dirty.add(block);
    }
    const heldMs = nowMs - blocks.reduce((oldest, { header }) => Math.min(oldest, header.startMs), nowMs);
    const group = planCompaction(blocks, {
      nowMs,
      isBlocked,
      isDirty: (block) => dirty.has(block),
      lengthMaxMs: (endMs) => this.#history?.lengthMaxMs(nowMs - endMs, heldMs) ?? compactedBlockRangeMs,
    });
    if (group.length === 0) for (const block of blocks) this.settled.add(block);
    return group;
  }

  /** Summaries of the local samples alone would hide those in the bucket, so the policy waits until both are merged. */
  stageFor(group: readonly Block[]): Stage {
    return group.some((block) => this.#bucket.mayOverlap(block))
      ? Stage.none
      : (this.#history?.stage ?? Stage.none);
  }

  noteUnreadable(group: readonly Block[], nowMs: number): void {
    for (const block of group) this.#blockedUntilMs.set(block, nowMs + blockedMs);
  }

  async #isDirty(block: Block, tombstones: readonly Tombstone[], pace: Pace): Promise<boolean> {
    const { header } = block;
    // Reads then skip the blocks in which an entry matches no series.
    for (const expiry of this.#history?.expiries(header.minTimeMs) ?? [])
      await this.#shareOf(block, { ...expiry, toMs: Number.POSITIVE_INFINITY }, pace);
    const shares: number[] = [];
    for (const one of tombstones) if (covers(one, header)) shares.push(await this.#shareOf(block, one, pace));
    const deletions = shares.filter((share) => share > 0);
    const isWorthwhile =
      deletions.length >= longBlockChangeMin.changes ||
      deletions.reduce((sum, share) => sum + share, 0) >= longBlockChangeMin.share;
    if (deletions.length > 0 && (!isLong(header) || this.appliesAllDeletions || isWorthwhile)) return true;
    return this.stageFor([block]).changes(block, pace);
  }

  async #shareOf(block: Block, tombstone: Tombstone, pace: Pace): Promise<number> {
    const known = this.#shares.get(tombstone.spared) ?? new WeakMap<Block, number>();
    this.#shares.set(tombstone.spared, known);
    const share = known.get(block) ?? (await shareIn(block, tombstone, pace));
    known.set(block, share);
    if (share === 0) tombstone.spared.add(block.header);
    return share;
  }
}

/** The compaction then fails, and reports the damage. */
function dirtyIfDamaged(error: unknown): boolean {
  if (!isDamage(error)) throw error;
  return true;
}
