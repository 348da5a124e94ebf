import type { BlockCopy } from '../block/copy/block_copy.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import type { ExportedBatch } from '../shard/replica/export.ts';
import { batchesOfPart } from '../shard/replica/head_parts.ts';
import type { ShardStore } from '../shard/shard_store.ts';
import { decodeHeadPart } from '../wal/head_part.ts';

const allTime = [{ fromMs: -Infinity, toMs: Infinity }];

/** Reads a whole shard as a sync does, and decodes its head. */
export async function* copyShard({ syncSource }: ShardStore): AsyncGenerator<ExportedBatch | BlockCopy> {
  const copied = new Set<BlockHeader>();
  yield* syncSource.blocks(allTime, copied);
  for (const part of syncSource.head()) yield* batchesOfPart(decodeHeadPart(part));
  yield* syncSource.blocks(allTime, copied);
}
