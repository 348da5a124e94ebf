/** Verifies the blocks of a shard, and replaces a damaged block by one that has its readable series. */

import { errorText, type Pace } from '../../../lib/base/index.ts';
import { Block } from '../block/block.ts';
import { type Catalog, openCatalog } from '../block/block_catalog.ts';
import { verifyBlock } from '../block/block_copy.ts';
import { type BlockHeader, headerRemoval } from '../block/block_header.ts';
import { BlockSet } from '../block/block_set.ts';
import type { BlockSetDeps } from '../block/block_set_deps.ts';
import { BlockWriter } from '../block/block_writer.ts';
import { mergedStream } from '../block/compaction.ts';
import { isMismatch } from '../block/errors.ts';
import { type BlockId, blockKeyRange, KeyKind, kindRange } from '../block/keys.ts';
import { storagePace } from '../block/pace.ts';
import type { KeyRange } from '../engine.ts';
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
  shard: number,
  header: BlockHeader,
  deps: BlockSetDeps,
  pause: () => Promise<void>,
): Promise<string | undefined> {
  try {
    // A new instance shares no cache entries with the one that queries use.
    await verifyBlock(new Block(shard, header, deps), deps.engine, pause);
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
  readonly #pace: Pace;

  constructor(shard: number, deps: BlockSetDeps, integrity: StoreIntegrity) {
    this.#shard = shard;
    this.#deps = deps;
    this.#integrity = integrity;
    this.#pace = storagePace(deps.clock, deps.breathe);
  }

  async run(): Promise<void> {
    const { engine, log } = this.#deps;
    const shard = this.#shard;
    const remove = (id: BlockId): Promise<void> => this.#removeHeaderless(id);
    const catalog = await openCatalog(shard, engine, log, remove).catch(ignoreDamage);
    if (catalog === undefined) return this.#removeAll();
    await catalog.sweepPages();
    for (const id of catalog.damaged) await remove(id);
    for (const header of catalog.headers) {
      const cause = await blockDamage(shard, header, this.#deps, async () => this.#pace.pauseIfDue());
      if (cause !== undefined) await this.#rewrite(header, cause, catalog);
    }
  }

  async #removeHeaderless(block: BlockId): Promise<void> {
    const shard = this.#shard;
    const cause = `the block of shard ${shard} at ${new Date(block.startMs).toISOString()} has no readable header`;
    const id = await this.#integrity.record(cause, [{ kind: 'block', shard, ...blockRange(block.startMs) }]);
    await this.#remove(id, this.#rangesOf(block));
  }

  /** Without the tombstone, any block could bring deleted samples back. */
  async #removeAll(): Promise<void> {
    const shard = this.#shard;
    const { from, to } = kindRange(shard, KeyKind.Index);
    const id = await this.#integrity.record(`a tombstone of shard ${shard} is damaged`, [
      { kind: 'keys', first: hex(from), last: hex(to) },
    ]);
    await this.#remove(
      id,
      Object.values(KeyKind).map((kind) => kindRange(shard, kind)),
    );
  }

  async #remove(incidentId: string, ranges: readonly KeyRange[]): Promise<void> {
    for (const range of ranges) await this.#integrity.quarantineKeys(incidentId, this.#deps.engine, range);
    for (const range of ranges) await this.#deps.engine.clear(range);
  }

  /** The old keys lose their header in the same write that adds the new block, and are swept when the shard opens. */
  async #rewrite(header: BlockHeader, cause: string, { generations }: Catalog): Promise<void> {
    const shard = this.#shard;
    const { engine } = this.#deps;
    const { startMs, lengthMs, epoch, sequence, minTimeMs: fromMs, maxTimeMs: toMs } = header;
    const id = await this.#integrity.record(cause, [{ kind: 'block', shard, fromMs, toMs }]);
    for (const range of this.#rangesOf(header)) await this.#integrity.quarantineKeys(id, engine, range);
    const block = new Block(shard, header, this.#deps);
    const readable = { header, stream: (pace: Pace) => block.salvage(pace) };
    const plan = { shard, startMs, lengthMs, epoch, sequence, generation: generations.take(startMs) };
    await new BlockWriter(plan, engine, this.#pace).write(mergedStream([readable], [], this.#pace), [
      headerRemoval(shard, header),
    ]);
  }

  #rangesOf(block: BlockId): KeyRange[] {
    return [KeyKind.Index, KeyKind.Page].map((kind) => blockKeyRange(this.#shard, kind, block));
  }
}
