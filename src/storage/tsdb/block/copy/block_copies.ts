/**
 * Copies a shard's blocks for another replica, and checks whether the shard already has a block that another
 * replica offers.
 */

import type { Pace } from '../../../../lib/base/index.ts';
import type { Block } from '../block.ts';
import { mergedStream } from '../compaction/compaction.ts';
import { isDamage } from '../errors.ts';
import type { BlockDigests } from '../format/block_digests.ts';
import { type BlockHeader, compareBlocks } from '../format/block_header.ts';
import { covers, type Tombstone } from '../format/tombstone.ts';
import { shareIn } from '../index/series_sets.ts';
import { importedEpoch } from '../limits.ts';
import { type BlockCopy, copyOfStored, isHeadOf } from './block_copy.ts';
import { readHead, withDigests } from './block_head.ts';
import { copiesOfSeries } from './memory_block.ts';

interface CopiedSet {
  readonly copies: BlockCopies;
  readonly digests: BlockDigests;
  readonly deletions: readonly Tombstone[];
  hasDeletions(header: BlockHeader): boolean;
  countDamage(error: unknown): void;
  countingDamage<T>(items: AsyncIterable<T>): AsyncGenerator<T>;
  streamingLocal<T>(
    read: (blocks: readonly Block[], tombstones: readonly Tombstone[], pace: Pace) => AsyncIterable<T>,
  ): AsyncGenerator<T>;
}

export class BlockCopies {
  /**
   * The number of the shard's last deletion. It is updated in the same synchronous step as the tombstones.
   */
  lastDeletion = 0;
  /** Blocks that are about to be dropped because the bucket has their samples. No sender may rely on them. */
  leaving: readonly BlockHeader[] = [];
  readonly #set: CopiedSet;

  constructor(set: CopiedSet) {
    this.#set = set;
  }

  /**
   * Yields the wanted blocks that are not in `copied`, and adds them to it. A block with a pending deletion
   * is re-encoded without the deleted samples.
   */
  except(copied: Set<BlockHeader>, isWanted = (_: BlockHeader): boolean => true): AsyncGenerator<BlockCopy> {
    const set = this.#set;
    const counted = (error: unknown): never => {
      set.countDamage(error);
      throw error;
    };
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
          const copy = await copyOfStored(block);
          const { file } = copy;
          yield {
            ...copy,
            lastDeletion,
            pieces: () => set.countingDamage(copy.pieces()),
            file: file && { verify: () => file.verify().catch(counted) },
            // Without them the receiver computes its own.
            headWithDigests: async () =>
              withDigests(readHead(copy.head), await set.digests.stored(block).catch(() => undefined)),
          };
        }
        // If a deletion arrived meanwhile, the copy still has its samples, so the block must be sent again.
        if (set.deletions.every((one) => deletions.includes(one) || !covers(one, header))) copied.add(header);
      },
    );
  }

  /**
   * Whether the shard has a block identical to the one with this header. An unreadable block does not count,
   * nor one with a pending deletion that the sender is known to have applied.
   */
  async has(head: Uint8Array): Promise<boolean> {
    const { startMs, epoch } = readHead(head);
    // If the deletion has no number, the sender may not have applied it yet.
    const mayLackDeletion = this.lastDeletion === 0 && epoch !== importedEpoch;
    const set = this.#set;
    const mayBeSame = (header: BlockHeader): boolean =>
      header.startMs === startMs && !this.leaving.includes(header);
    const compared = this.#each(mayBeSame, async function* (block, pace) {
      // After a split, the shard has only some of the series in the file.
      if (block.share !== undefined) return;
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

  /** Reads the blocks in time order. `isWanted` is called for each block just before it would be read. */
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
