import type { BlockCopy } from '../block/copy/block_copy.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import type { ExportedBatch } from '../shard/replica/export.ts';
import type { ShardStore } from '../shard/shard_store.ts';

const allTime = [{ fromMs: -Infinity, toMs: Infinity }];

/** Reads a whole shard as a sync does, and decodes its head as the receiver of a handoff does. */
export async function* copyShard({
  syncSource,
  syncTarget,
}: ShardStore): AsyncGenerator<ExportedBatch | BlockCopy> {
  const copied = new Set<BlockHeader>();
  yield* syncSource.blocks(allTime, copied);
  for (const part of syncSource.head())
    yield* part instanceof Uint8Array ? syncTarget.batchesOf(part) : [part];
  yield* syncSource.blocks(allTime, copied);
}
