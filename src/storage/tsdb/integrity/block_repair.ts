/** Verifies the blocks of a shard, and replaces a damaged block by one that has its readable series. */

import { errorText, type Pace } from '../../../lib/base/index.ts';
import { type Catalog, openCatalog } from '../block/block_catalog.ts';
import { BlockSet } from '../block/block_set.ts';
import type { BlockSetDeps } from '../block/block_set_deps.ts';
import { mergedStream } from '../block/compaction/compaction.ts';
import { indexItems } from '../block/copy/block_items.ts';
import { damaged, isMismatch } from '../block/errors.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import { BlockWriter } from '../block/format/block_writer.ts';
import { type BlockId, blockKeyRange, KeyKind, kindRange } from '../block/format/keys.ts';
import { openChunk, Section } from '../block/index/chunk_frame.ts';
import { storagePace } from '../block/pace.ts';
import { BlockStorage } from '../block/stored/block_storage.ts';
import { headerKey, headerRemoval } from '../block/stored/catalog_entry.ts';
import { lostDeletions } from '../block/stored/deletions_file.ts';
import { blockFileName } from '../block/stored/file_format.ts';
import { blocksPath, type KeyRange } from '../engine.ts';
import { blockRange, hex } from './lost_ranges.ts';
import type { StoreIntegrity } from './store_integrity.ts';

/** Opens the shard's blocks, after repairing them if they are or may be damaged. */
export async function openBlocks(
  shard: number,
  deps: BlockSetDeps,
  integrity: StoreIntegrity | undefined,
): Promise<BlockSet> {
  if (integrity === undefined) return BlockSet.open(shard, deps);
  if (!integrity.mustVerifyBlocks(shard)) {
    const blocks = await BlockSet.open(shard, deps).catch(ignoreDamage);
    if (blocks?.stats().damaged === 0) return blocks;
    blocks?.forget();
  }
  await new BlockRepair(shard, deps, integrity).run();
  return BlockSet.open(shard, deps);
}

/** Reads the block from the disk and resolves with what is wrong with it. */
export async function blockDamage(
  storage: BlockStorage,
  header: BlockHeader,
  pause: () => Promise<void>,
): Promise<string | undefined> {
  const { shard, engine } = storage;
  try {
    const [key, name] = [headerKey(shard, header), blockFileName(shard, header)];
    openChunk(key, Section.Header, await engine.get(key));
    // An open descriptor still reads a file that was deleted.
    if (header.file !== undefined && (await engine.files.size(name)) === undefined)
      throw damaged(`block file ${name}`, 'it is missing');
    const block = storage.open(header);
    for await (const _ of indexItems(block));
    await block.verifyPages(pause);
    return undefined;
  } catch (error) {
    ignoreDamage(error);
    return errorText(error);
  }
}

function ignoreDamage(error: unknown): undefined {
  // A failed read says nothing about the stored bytes.
  if (!isMismatch(error)) throw error;
}

class BlockRepair {
  readonly #shard: number;
  readonly #deps: BlockSetDeps;
  readonly #integrity: StoreIntegrity;
  readonly #storage: BlockStorage;
  readonly #pace: Pace;

  constructor(shard: number, deps: BlockSetDeps, integrity: StoreIntegrity) {
    this.#shard = shard;
    this.#deps = deps;
    this.#integrity = integrity;
    this.#storage = new BlockStorage(shard, deps);
    this.#pace = storagePace(deps.clock, deps.breathe);
  }

  async run(): Promise<void> {
    const { engine } = this.#deps;
    const deletions = await lostDeletions(this.#shard, engine, true);
    if (deletions.length > 0) await engine.write(deletions, true);
    const remove = (id: BlockId): Promise<void> => this.#removeHeaderless(id);
    const catalog = await openCatalog(this.#storage, this.#deps.log, remove).catch(ignoreDamage);
    if (catalog === undefined) return this.#removeAll();
    await catalog.sweep();
    for (const id of catalog.damaged) await remove(id);
    for (const header of catalog.headers) {
      // Damage to the engine says nothing about the files, and reading them all could take hours.
      const isRequested = this.#integrity.request?.blockFiles?.includes(blockFileName(this.#shard, header));
      if (header.file !== undefined && isRequested !== true && !catalog.missing.includes(header)) continue;
      const cause = await blockDamage(this.#storage, header, async () => this.#pace.pauseIfDue());
      if (cause !== undefined) await this.#rewrite(header, cause, catalog);
    }
  }

  async #removeHeaderless(block: Catalog['damaged'][number]): Promise<void> {
    const shard = this.#shard;
    const cause = `the block of shard ${shard} at ${new Date(block.startMs).toISOString()} has no readable header`;
    const id = await this.#integrity.record(cause, [{ kind: 'block', shard, ...blockRange(block.startMs) }]);
    if (block.names === undefined) return this.#remove(id, this.#rangesOf(block));
    await this.#quarantineFiles(id, block.names);
    await this.#storage.removeFiles({ names: block.names, entries: [block] });
  }

  /** Without the tombstone, any block could bring deleted samples back. */
  async #removeAll(): Promise<void> {
    const shard = this.#shard;
    const { from, to } = kindRange(shard, KeyKind.Index);
    const id = await this.#integrity.record(`a tombstone of shard ${shard} is damaged`, [
      { kind: 'keys', first: hex(from), last: hex(to) },
    ]);
    const { files } = this.#deps.engine;
    const names = (await files.list(`${shard}`)).map((entry) => `${shard}/${entry}`);
    await this.#quarantineFiles(id, names);
    await this.#storage.removeFiles({ names, entries: [] });
    await files.sync(`${shard}`);
    await this.#remove(
      id,
      Object.values(KeyKind).map((kind) => kindRange(shard, kind)),
    );
  }

  #quarantineFiles(incidentId: string, names: readonly string[]): Promise<void> {
    return this.#deps.engine.files.linkInto(
      blocksPath(this.#integrity.files.quarantinePath(incidentId)),
      names,
    );
  }

  async #remove(incidentId: string, ranges: readonly KeyRange[]): Promise<void> {
    for (const range of ranges) await this.#integrity.quarantineKeys(incidentId, this.#deps.engine, range);
    for (const range of ranges) await this.#deps.engine.clear(range);
  }

  /** The old block loses its header in the same write that adds the new one, and is swept later. */
  async #rewrite(header: BlockHeader, cause: string, { generations, missing }: Catalog): Promise<void> {
    const shard = this.#shard;
    const { engine } = this.#deps;
    const { startMs, lengthMs, epoch, sequence, minTimeMs: fromMs, maxTimeMs: toMs } = header;
    const id = await this.#integrity.record(cause, [{ kind: 'block', shard, fromMs, toMs }]);
    // Not marked obsolete, so that a file which the operator puts back is taken in again.
    if (missing.includes(header)) return this.#storage.removeFiles({ names: [], entries: [header] });
    if (header.file === undefined)
      for (const range of this.#rangesOf(header)) await this.#integrity.quarantineKeys(id, engine, range);
    else await this.#quarantineFiles(id, [blockFileName(shard, header)]);
    const block = this.#storage.open(header);
    const readable = { header, stream: (pace: Pace) => block.salvage(pace) };
    const plan = { startMs, lengthMs, epoch, sequence, generation: generations.take(startMs) };
    const series = mergedStream([readable], [], this.#pace);
    await this.#storage.write(plan, (sink) => new BlockWriter(plan, sink, this.#pace).write(series), [
      headerRemoval(shard, header),
    ]);
  }

  #rangesOf(block: BlockId): KeyRange[] {
    return [KeyKind.Index, KeyKind.Page].map((kind) => blockKeyRange(this.#shard, kind, block));
  }
}
