/** Writes a block into the engine, where release 0.3.0 looks for it. Used until the cluster version is 0.4. */
import type { KeyOperation, StoreEngine } from '../../../engine.ts';
import type { BlockHeader } from '../../block_header.ts';
import { type BlockId, blockKey } from '../../keys.ts';
import { type BlockSink, storedValue } from '../contents.ts';
import { clearEngineBlock, engineContents } from '../engine_blocks.ts';

/** Values handed to the engine at once. */
const batchBytes = 1 << 20;

export function engineSink(shard: number, id: BlockId, engine: StoreEngine): BlockSink {
  const contents = engineContents(shard, id, engine);
  let pending: KeyOperation[] = [];
  let pendingBytes = 0;
  const write = async (): Promise<void> => {
    await engine.write(pending, false);
    pending = [];
    pendingBytes = 0;
  };
  return {
    add: (item) => {
      // A copy, because the caller may reuse its buffer before the batch is written.
      const value = new Uint8Array(storedValue(item, contents.chunkKey));
      pending.push({ type: 'put', key: blockKey(shard, item.kind, id, item.number), value });
      pendingBytes += value.length;
    },
    drain: async () => {
      if (pendingBytes >= batchBytes) await write();
    },
    finish: async (header: BlockHeader) => {
      if (pending.length > 0) await write();
      return { header, contents };
    },
    abandon: () => clearEngineBlock(shard, id, engine),
  };
}
