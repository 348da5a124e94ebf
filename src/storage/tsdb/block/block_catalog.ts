/**
 * What a shard has on the disk when it is opened: headers of blocks, tombstones, and keys that a crash left without a
 * header, which are swept away. Pages are not looked at until the shard changes.
 */
import { assert, errorText, type Logger } from '../../../lib/base/index.ts';
import { entriesOf, type StoreEngine } from '../engine.ts';
import { type BlockHeader, decodeHeader } from './block_header.ts';
import { openChunk, Section } from './chunk_frame.ts';
import { damaged } from './errors.ts';
import {
  type BlockId,
  behind,
  blockKey,
  blockKeyRange,
  generationMax,
  isSameBlock,
  KeyKind,
  kindRange,
  parseBlockKey,
  parseTombstoneKey,
} from './keys.ts';
import { chunkBytesMax } from './limits.ts';
import { decodeTombstone, type Tombstone } from './tombstone.ts';

export interface Catalog {
  /** By start, then generation. */
  readonly headers: readonly BlockHeader[];
  readonly tombstones: readonly Tombstone[];
  /** Blocks whose header can't be read: not served, and left where they are. */
  readonly damaged: readonly BlockId[];
  readonly generations: Generations;
  /** Deletes pages without a header. To be called before a generation is taken. */
  readonly sweepPages: () => Promise<void>;
}

/** Gives out generations of blocks that start together; one is never used twice. */
export class Generations {
  readonly #next = new Map<number, number>();

  used(id: BlockId): void {
    this.#next.set(id.startMs, Math.max(this.#next.get(id.startMs) ?? 0, id.generation + 1));
  }

  take(startMs: number): number {
    const generation = this.#next.get(startMs) ?? 0;
    assert(generation <= generationMax, `the window at ${startMs} ms has too many generations`);
    this.#next.set(startMs, generation + 1);
    return generation;
  }
}

/** Throws BlockError (`window_damaged`) for a tombstone that can't be read: what it deleted must not come back. */
export async function openCatalog(
  shard: number,
  engine: StoreEngine,
  log: Logger,
  beforeSweep?: (id: BlockId) => Promise<void>,
): Promise<Catalog> {
  const generations = new Generations();
  const headers: BlockHeader[] = [];
  const damagedIds: BlockId[] = [];
  const known = new Set<string>();
  for await (const [id, value] of firstEntries(shard, engine)) {
    generations.used(id);
    const key = blockKey(shard, KeyKind.Index, id, 0);
    if (value === undefined) {
      await beforeSweep?.(id);
      await engine.clear(blockKeyRange(shard, KeyKind.Index, id));
      continue;
    }
    known.add(nameOf(id));
    try {
      headers.push(decodeHeader(id.startMs, id.generation, openChunk(key, Section.Header, value)));
    } catch (error) {
      damagedIds.push(id);
      log.error({ shard, ...id, reason: errorText(error) }, 'Skipping an unreadable block');
    }
  }
  const sweepPages = async (): Promise<void> => {
    for await (const id of blocksWithPages(shard, engine)) {
      generations.used(id);
      if (known.has(nameOf(id))) continue;
      await beforeSweep?.(id);
      await engine.clear(blockKeyRange(shard, KeyKind.Page, id));
    }
  };
  const tombstones = await readTombstones(shard, engine);
  return { headers, tombstones, damaged: damagedIds, generations, sweepPages };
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
  for (let limit = entriesAtOnce; ; ) {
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
  for (let key = await engine.firstKey({ from, to }); key !== undefined; ) {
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

async function readTombstones(shard: number, engine: StoreEngine): Promise<Tombstone[]> {
  const tombstones: Tombstone[] = [];
  for await (const [key, value] of entriesOf(engine, kindRange(shard, KeyKind.Tombstone))) {
    const number = parseTombstoneKey(key);
    if (number === undefined)
      throw damaged(`tombstone of shard ${shard}`, 'its key is not one of a tombstone');
    tombstones.push(decodeTombstone(number, openChunk(key, Section.Tombstone, value)));
  }
  return tombstones;
}

function nameOf(id: BlockId): string {
  return `${id.startMs}/${id.generation}`;
}
