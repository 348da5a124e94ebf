/**
 * Frees the space of blocks and WAL records that were deleted from the main database, where releases before 0.4.0 kept them.
 * LevelDB does so only when it compacts their key range, which may be never.
 */
import type { BlockHeader } from '../block/format/block_header.ts';
import { blockKeyRange, KeyKind } from '../block/format/keys.ts';
import type { KeyRange, StoreEngine } from '../engine.ts';
import { kindRange, WalKeyKind } from '../wal/keys.ts';
import { joinedRanges } from './joined_ranges.ts';

/** A WAL range that takes less of the main database is not worth a compaction. */
const walBytesMin = 32 << 10;

export class FreedSpace {
  readonly #truncated = new Set<number>();
  #ranges: KeyRange[] = [];

  /** Records of the shard's WAL were deleted. */
  noteWal(shard: number): void {
    this.#truncated.add(shard);
  }

  noteBlock(shard: number, header: BlockHeader): void {
    if (header.file !== undefined) return;
    this.#ranges.push(
      blockKeyRange(shard, KeyKind.Index, header),
      blockKeyRange(shard, KeyKind.Page, header),
    );
  }

  /** Rejects as the engine does. */
  async reclaim(engine: StoreEngine, closing: AbortSignal): Promise<void> {
    const shards = engine.capabilities.sizeFromIndex ? [...this.#truncated] : [];
    this.#truncated.clear();
    for (const shard of shards)
      for (const range of [kindRange(shard, WalKeyKind.Snapshot), kindRange(shard, WalKeyKind.Record)])
        if ((await engine.approximateSize(range)) >= walBytesMin) this.#ranges.push(range);
    const sorted = this.#ranges.sort((a, b) => Buffer.compare(a.from, b.from));
    this.#ranges = [];
    for await (const range of joinedRanges(sorted, engine)) {
      if (closing.aborted) return;
      await engine.compact(range);
      if (!engine.capabilities.sizeFromIndex) return;
    }
  }
}
