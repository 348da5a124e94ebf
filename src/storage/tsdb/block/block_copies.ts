/** Gives a shard's blocks to another replica, and tells whether it has one of another's. */

import type { Pace } from '../../../lib/base/index.ts';
import type { Block } from './block.ts';
import { type BlockCopy, copyOfBlock, isHeadOf, readHead, withDigests } from './block_copy.ts';
import type { BlockDigests } from './block_digests.ts';
import { type BlockHeader, compareBlocks } from './block_header.ts';
import { mergedStream } from './compaction.ts';
import { isDamage } from './errors.ts';
import { importedEpoch } from './limits.ts';
import { copiesOfSeries } from './memory_block.ts';
import { shareIn } from './series_sets.ts';
import { covers, type Tombstone } from './tombstone.ts';

interface CopiedSet {
  readonly copies: BlockCopies;
  readonly digests: BlockDigests;
  readonly deletions: readonly Tombstone[];
  hasDeletions(header: BlockHeader): boolean;
  countingDamage<T>(items: AsyncIterable<T>): AsyncGenerator<T>;
  streamingLocal<T>(
    read: (blocks: readonly Block[], tombstones: readonly Tombstone[], pace: Pace) => AsyncIterable<T>,
  ): AsyncGenerator<T>;
}

export class BlockCopies {
  /** The shard's; it changes in the same step as the tombstones. */
  lastDeletion = 0;
  /** Blocks that are about to be dropped because the bucket has their samples. No sender may rely on them. */
  leaving: readonly BlockHeader[] = [];
  readonly #set: CopiedSet;

  constructor(set: CopiedSet) {
    this.#set = set;
  }

  /**
   * The wanted blocks that `copied` has not; puts them into `copied`. One with a pending deletion is encoded again without the
   * deleted samples.
   */
  except(copied: Set<BlockHeader>, isWanted = (_: BlockHeader): boolean => true): AsyncGenerator<BlockCopy> {
    const set = this.#set;
    return this.#each(
      (header) => !copied.has(header) && isWanted(header),
      async function* (block, pace) {
        const { header } = block;
        await spareIfUntouched(block, set.deletions, pace);
        const { deletions } = set;
        const { lastDeletion } = set.copies;
        if (set.hasDeletions(header) || block.share !== undefined)
          for await (const copy of copiesOfSeries(header, mergedStream([block], deletions, pace), pace))
            yield { ...copy, lastDeletion };
        else {
          const copy = await copyOfBlock(block);
          yield {
            ...copy,
            lastDeletion,
            pieces: () => set.countingDamage(copy.pieces()),
            // Without them the receiver computes its own.
            headWithDigests: async () =>
              withDigests(copy.head, await set.digests.stored(block).catch(() => undefined)),
          };
        }
        // What was deleted since is in the copy, so the block comes again.
        if (set.deletions.every((one) => deletions.includes(one) || !covers(one, header))) copied.add(header);
      },
    );
  }

  /** Whether there is the same block as a copied one. One that is unreadable or has a tombstone is not. */
  async has(head: Uint8Array): Promise<boolean> {
    const { startMs, epoch } = readHead(head);
    // If the deletion has no number, the sender may not have applied it yet.
    const mayLackDeletion = this.lastDeletion === 0 && epoch !== importedEpoch;
    const set = this.#set;
    const mayBeSame = (header: BlockHeader): boolean =>
      header.startMs === startMs && !this.leaving.includes(header);
    const compared = this.#each(mayBeSame, async function* (block, pace) {
      await spareIfUntouched(block, set.deletions, pace);
      if (mayLackDeletion || !set.hasDeletions(block.header)) yield await isHeadOf(head, block);
    });
    try {
      for await (const isSame of compared) if (isSame) return true;
    } catch (error) {
      if (!isDamage(error)) throw error;
    }
    return false;
  }

  /** Takes the blocks in time order, and asks about each when its turn comes. */
  #each<T>(
    isWanted: (header: BlockHeader) => boolean,
    read: (block: Block, pace: Pace) => AsyncIterable<T>,
  ): AsyncGenerator<T> {
    return this.#set.streamingLocal(async function* (blocks, _, pace) {
      for (const block of blocks.toSorted((a, b) => compareBlocks(a.header, b.header)))
        if (isWanted(block.header)) yield* read(block, pace);
    });
  }
}

/** A new tombstone covers all blocks of its range, and those without a matching series need not be sent again. */
async function spareIfUntouched(block: Block, tombstones: readonly Tombstone[], pace: Pace): Promise<void> {
  for (const one of tombstones)
    if (covers(one, block.header) && (await shareIn(block, one, pace)) === 0) one.spared.add(block.header);
}
