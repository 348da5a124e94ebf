/** Looks for damage in an open store. It changes no data: what it finds is repaired when the store is opened next. */
import { errorText } from '../../../lib/base/index.ts';
import { hasCode, isCorruption } from '../../../lib/disk/index.ts';
import type { BlockSet } from '../block/block_set.ts';
import type { BlockSetDeps } from '../block/block_set_deps.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import { blockFileName } from '../block/stored/file_format.ts';
import { storeErrorCodes } from '../errors.ts';
import { kindRange, shardRange, storeKey, WalKeyKind } from '../wal/keys.ts';
import { blockDamage } from './block_repair.ts';
import type { RepairRequest } from './incident.ts';
import type { StoreFiles } from './store_files.ts';
import type { StoreIntegrity } from './store_integrity.ts';

export interface CheckScope {
  readonly shards: readonly number[];
  /** Awaited between reads, with the share of the work that is done. It may reject to end the check. */
  readonly pause: (done: number) => Promise<void>;
}

/** Verifies all table files, and the blocks and WAL of the given shards. Resolves with undefined when all are intact. */
export async function checkStore(
  integrity: StoreIntegrity,
  blocks: ReadonlyMap<number, BlockSet>,
  deps: BlockSetDeps,
  { shards, pause }: CheckScope,
): Promise<RepairRequest | undefined> {
  const { files, record } = integrity;
  await flushDamagedLogs(files, deps);
  const found = await files.checkTables((done) => pause(done / 2), record);
  const damaged: number[] = [];
  const blockFiles: string[] = [];
  let { rebuildReason } = found;
  let readsKeys = true;
  for (const [i, shard] of shards.entries()) {
    try {
      const rest = (): Promise<void> => pause(0.5 + i / shards.length / 2);
      if (readsKeys) readsKeys = await readKeys(shard, blocks.has(shard), { ...deps, files }, rest);
      let set: BlockSet | undefined;
      let headers: BlockHeader[];
      // The files of a set that a split has replaced may be gone.
      do {
        set = blocks.get(shard);
        headers = await damagedBlocks(set, rest);
      } while (set !== blocks.get(shard));
      if (headers.length > 0) damaged.push(shard);
      for (const header of headers)
        if (header.file !== undefined) blockFiles.push(blockFileName(shard, header));
    } catch (error) {
      if (!isCorruption(error)) throw error;
      if (found.tables.length === 0) rebuildReason ??= errorText(error);
    }
  }
  const request = { tables: found.tables, shards: damaged, ...(blockFiles.length > 0 && { blockFiles }) };
  if (rebuildReason !== undefined) return { ...request, rebuildReason };
  // Opening a WAL segment repairs it, but only a start assesses the loss.
  return found.tables.length + damaged.length > 0 || integrity.unassessed !== undefined ? request : undefined;
}

/** The engine has the contents of its WAL files in memory too, and any compaction writes them to a table. */
async function flushDamagedLogs(files: StoreFiles, { engine, log }: BlockSetDeps): Promise<void> {
  const newest = (await engine.segments.list()).slice(-1).map((number) => files.segment(number));
  const logs = await Promise.all([files, ...newest].map((database) => database.checkLogs()));
  const damaged = logs.flat().find(({ kind }) => kind !== 'torn');
  if (damaged === undefined) return;
  log.warn({ store: files.name, file: damaged.name }, 'A WAL file is damaged; rewriting it from memory');
  await engine.compact({ from: storeKey('V'), to: storeKey('W') });
}

/** Resolves with false if the disk refuses writes, because the engines cannot open a finished WAL segment without one. */
async function readKeys(
  shard: number,
  isOpen: boolean,
  { engine, log, files }: BlockSetDeps & { readonly files: StoreFiles },
  pause: () => Promise<void>,
): Promise<boolean> {
  // A shard that failed to open has no list of blocks: all of its keys are read instead.
  const ranges = isOpen
    ? Object.values(WalKeyKind).map((kind) => kindRange(shard, kind))
    : [shardRange(shard)];
  try {
    for (const range of ranges) for await (const _ of engine.blocks(range)) await pause();
    return true;
  } catch (error) {
    if (isCorruption(error) || !hasCode(error, storeErrorCodes.open)) throw error;
    if (
      await files.probeWrite().then(
        () => true,
        () => false,
      )
    )
      throw error;
    log.warn(
      { store: files.name, err: errorText(error) },
      'The disk refuses writes; this scrub skips the WAL records',
    );
    return false;
  }
}

async function damagedBlocks(
  blocks: BlockSet | undefined,
  pause: () => Promise<void>,
): Promise<BlockHeader[]> {
  if (blocks === undefined) return [];
  const damaged: BlockHeader[] = [];
  for (const header of blocks.blocks())
    if ((await blockDamage(blocks.storage, header, pause)) !== undefined) damaged.push(header);
  // Compaction or retention may have removed a block while it was read.
  return damaged.filter((header) => blocks.blocks().includes(header));
}
