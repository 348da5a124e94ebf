/** Finds, reads and deletes the blocks that are stored in the engine, with a key for each page and chunk. */
import { errorText, type Logger } from '../../../../lib/base/index.ts';
import { entriesOf, type StoreEngine } from '../../engine.ts';
import { type BlockHeader, decodeHeader } from '../format/block_header.ts';
import {
  type BlockId,
  behind,
  blockKey,
  blockKeyRange,
  isSameBlock,
  KeyKind,
  kindRange,
  nameOfId,
  parseBlockKey,
} from '../format/keys.ts';
import { openChunk, Section } from '../index/chunk_frame.ts';
import { chunkBytesMax } from '../limits.ts';
import type { BlockContents } from './contents.ts';
import { readJointly } from './joint_reads.ts';

export function engineContents(shard: number, id: BlockId, engine: StoreEngine): BlockContents {
  return {
    read: (kind, numbers) =>
      readJointly(
        engine,
        numbers.map((number) => blockKey(shard, kind, id, number)),
      ),
    chunkKey: (number) => blockKey(shard, KeyKind.Index, id, number),
  };
}

export async function clearEngineBlock(shard: number, id: BlockId, engine: StoreEngine): Promise<void> {
  await engine.clear(blockKeyRange(shard, KeyKind.Index, id));
  await engine.clear(blockKeyRange(shard, KeyKind.Page, id));
}

/** Index keys without a header are deleted at once. Pages are not looked at until `sweepPages` is called. */
export async function openEngineBlocks(
  shard: number,
  engine: StoreEngine,
  log: Logger,
  generations: { used(id: BlockId): void },
  beforeSweep?: (id: BlockId) => Promise<void>,
): Promise<{ headers: BlockHeader[]; damaged: BlockId[]; sweepPages: () => Promise<void> }> {
  const headers: BlockHeader[] = [];
  const damaged: BlockId[] = [];
  const known = new Set<string>();
  for await (const [id, value] of firstEntries(shard, engine)) {
    generations.used(id);
    const key = blockKey(shard, KeyKind.Index, id, 0);
    if (value === undefined) {
      await beforeSweep?.(id);
      await engine.clear(blockKeyRange(shard, KeyKind.Index, id));
      continue;
    }
    known.add(nameOfId(id));
    try {
      headers.push(decodeHeader(id.startMs, id.generation, openChunk(key, Section.Header, value)));
    } catch (error) {
      damaged.push(id);
      log.error({ shard, ...id, reason: errorText(error) }, 'Skipping an unreadable block');
    }
  }
  const sweepPages = async (): Promise<void> => {
    for await (const id of blocksWithPages(shard, engine)) {
      generations.used(id);
      if (known.has(nameOfId(id))) continue;
      await beforeSweep?.(id);
      await engine.clear(blockKeyRange(shard, KeyKind.Page, id));
    }
  };
  return { headers, damaged, sweepPages };
}

/** Index entries that are read at first. Small blocks are then read many at a time, and of large ones only the header. */
const entriesAtOnce = 16;

/** Each block that has index keys, with its header if it has one, in one pass that skips the rest of large indexes. */
async function* firstEntries(
  shard: number,
  engine: StoreEngine,
): AsyncGenerator<readonly [BlockId, Uint8Array | undefined]> {
  let { from, to } = kindRange(shard, KeyKind.Index);
  let last: BlockId | undefined;
  for (let limit = entriesAtOnce; ;) {
    let [count, bytes] = [0, 0];
    for await (const [key, value] of entriesOf(engine, { from, to }, { limit })) {
      count++;
      const id = parseBlockKey(key);
      bytes += value.length;
      from = id === undefined ? behind(key) : blockKeyRange(shard, KeyKind.Index, id).to;
      if (id === undefined || (last !== undefined && isSameBlock(id, last))) continue;
      last = { startMs: id.startMs, generation: id.generation };
      yield [last, id.number === 0 ? value : undefined];
    }
    if (count < limit) return;
    // The next blocks are likely to be of the same size.
    limit = bytes < chunkBytesMax && limit > 1 ? Math.min(limit * 2, 256) : 1;
  }
}

/** Jumps from one block to the next. */
async function* blocksWithPages(shard: number, engine: StoreEngine): AsyncGenerator<BlockId> {
  const kind = KeyKind.Page;
  let { from, to } = kindRange(shard, kind);
  for (let key = await engine.firstKey({ from, to }); key !== undefined;) {
    const id = parseBlockKey(key);
    if (id === undefined) {
      from = behind(key);
    } else {
      yield id;
      from = blockKeyRange(shard, kind, id).to;
    }
    key = await engine.firstKey({ from, to });
  }
}
