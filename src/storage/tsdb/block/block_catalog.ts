/** What a shard has on the disk when it is opened: the headers of its blocks, its tombstones, and what a crash has left. */

import { assert, type Logger } from '../../../lib/base/index.ts';
import { entriesOf, type StoreEngine } from '../engine.ts';
import { damaged } from './errors.ts';
import type { BlockHeader } from './format/block_header.ts';
import {
  type BlockId,
  generationMax,
  isSameBlock,
  KeyKind,
  kindRange,
  parseTombstoneKey,
} from './format/keys.ts';
import { decodeTombstone, type Tombstone } from './format/tombstone.ts';
import { openChunk, Section } from './index/chunk_frame.ts';
import type { BlockStorage } from './stored/block_storage.ts';
import { openEngineBlocks } from './stored/engine_blocks.ts';
import { openFileCatalog } from './stored/file_catalog.ts';
import { blockFileName } from './stored/file_format.ts';

export interface Catalog {
  /** By start, then generation. */
  readonly headers: readonly BlockHeader[];
  readonly tombstones: readonly Tombstone[];
  /** Blocks whose header can't be read: not served, and left where they are. */
  readonly damaged: readonly (BlockId & { readonly names?: readonly string[] })[];
  /** Those of `headers` whose file does not exist. */
  readonly missing: readonly BlockHeader[];
  readonly generations: Generations;
  /** Deletes unfinished and obsolete blocks, except the files in `spared`. To be called before a generation is taken. */
  readonly sweep: (spared?: readonly BlockHeader[]) => Promise<void>;
}

/**
 * Allocates generation numbers, which distinguish blocks with the same start time. No two blocks on disk
 * share one.
 */
export class Generations {
  readonly #next = new Map<number, number>();

  used(id: BlockId): void {
    this.#next.set(id.startMs, Math.max(this.#next.get(id.startMs) ?? 0, id.generation + 1));
  }

  /**
   * Releases the generation of a block that left nothing on disk, so that repeated failures do not exhaust
   * the numbers.
   */
  giveBack({ startMs, generation }: BlockId): void {
    if (this.#next.get(startMs) === generation + 1) this.#next.set(startMs, generation);
  }

  take(startMs: number): number {
    const generation = this.#next.get(startMs) ?? 0;
    assert(generation <= generationMax, `the block at ${startMs} ms has too many generations`);
    this.#next.set(startMs, generation + 1);
    return generation;
  }
}

/** Throws BlockError (`window_damaged`) for a tombstone that can't be read: what it deleted must not come back. */
export async function openCatalog(
  storage: BlockStorage,
  log: Logger,
  beforeSweep?: (id: BlockId) => Promise<void>,
): Promise<Catalog> {
  const generations = new Generations();
  const { shard, engine } = storage;
  const inEngine = await openEngineBlocks(shard, engine, log, generations, beforeSweep);
  const inFiles = await openFileCatalog(shard, engine, log);
  for (const id of inFiles.ids) generations.used(id);
  return {
    headers: [...inEngine.headers, ...inFiles.headers].sort(
      (a, b) => a.startMs - b.startMs || a.generation - b.generation,
    ),
    tombstones: await readTombstones(shard, engine),
    damaged: [...inEngine.damaged, ...inFiles.damaged],
    missing: inFiles.missing,
    generations,
    sweep: async (spared = []) => {
      await inEngine.sweepPages();
      const { names, entries } = inFiles.leftovers;
      await storage.removeFiles({
        names: names.filter((name) => !spared.some((header) => blockFileName(shard, header) === name)),
        entries: entries.filter((id) => !spared.some((header) => isSameBlock(header, id))),
      });
    },
  };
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
