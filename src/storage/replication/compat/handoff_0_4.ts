/** Until the cluster version is 0.5, a handoff cannot compare stamps. It sends all blocks, and the whole head as writes. */
import type { BlockCopy, ExportedBatch, ShardReader } from '../../tsdb/index.ts';

const samplesPerBatch = 20_000;

interface Route {
  readonly isOver: () => boolean;
  readonly sendBlock: (copy: BlockCopy) => Promise<void>;
  readonly sendBatch: (batch: ExportedBatch) => Promise<void>;
}

export async function handOffAll(store: ShardReader, { isOver, sendBlock, sendBatch }: Route): Promise<void> {
  for await (const part of store.copy(samplesPerBatch)) {
    if (isOver()) return;
    await ('head' in part ? sendBlock(part) : sendBatch(part));
  }
}
