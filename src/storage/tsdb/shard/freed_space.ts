/**
 * Gives the space of deleted keys back. LevelDB does so only when it compacts their key range, which for old WAL records and
 * blocks may be never. Three bytes of WAL per sample would stay, beside less than one in blocks.
 */
import type { BlockHeader } from '../block/block_header.ts';
import { blockKeyRange, KeyKind } from '../block/keys.ts';
import { compactedBlockRangeMs } from '../block/limits.ts';
import type { KeyRange, StoreEngine } from '../engine.ts';
import { joinedRanges } from '../joined_ranges.ts';
import { kindRange, WalKeyKind } from '../wal/keys.ts';

export class FreedSpace {
  #ranges: KeyRange[] = [];

  /** Records of the shard's WAL were deleted. */
  noteWal(shard: number): void {
    this.#ranges.push(kindRange(shard, WalKeyKind.Snapshot), kindRange(shard, WalKeyKind.Record));
  }

  /** While blocks are still written to the engine, it soon compacts the range of a flushed one by itself. */
  noteBlock(shard: number, header: BlockHeader, isMigrating: boolean): void {
    if (header.file !== undefined || (!isMigrating && header.lengthMs < compactedBlockRangeMs)) return;
    this.#ranges.push(
      blockKeyRange(shard, KeyKind.Index, header),
      blockKeyRange(shard, KeyKind.Page, header),
    );
  }

  /** Rejects as the engine does. */
  async reclaim(engine: StoreEngine, closing: AbortSignal): Promise<void> {
    const sorted = this.#ranges.sort((a, b) => Buffer.compare(a.from, b.from));
    this.#ranges = [];
    const distinct = sorted.filter(
      ({ from }, i) => i === 0 || Buffer.compare(from, (sorted[i - 1] as KeyRange).from) !== 0,
    );
    for await (const range of joinedRanges(distinct, engine)) {
      if (closing.aborted) return;
      await engine.compact(range);
    }
  }
}
