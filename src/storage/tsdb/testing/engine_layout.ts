/** Writes blocks into the engine, to test that such stores open. */

import type { EngineLayout } from '../block/block_set_deps.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import { type BlockId, blockKey } from '../block/format/keys.ts';
import { type BlockSink, storedValue } from '../block/stored/contents.ts';
import { clearEngineBlock, engineContents } from '../block/stored/engine_blocks.ts';
import type { KeyOperation, StoreEngine } from '../engine.ts';

/** Values handed to the engine at once. */
const batchBytes = 1 << 20;

export const engineLayout = (isOn = true): EngineLayout => ({ isOn, sink: engineSink });

function engineSink(shard: number, id: BlockId, engine: StoreEngine): BlockSink {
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
