/** The format version of a store, and the shards that it has. */
import { errorText } from '../../../../lib/base/index.ts';
import { mapAtOnce } from '../../block/pace.ts';
import type { StoreEngine } from '../../engine.ts';
import { StoreError, storeErrorCodes } from '../../errors.ts';
import { shardMax, shardOfKey, shardsFrom, stampedFormat, stampsKey, storeKey } from '../../wal/keys.ts';

/** Blocks may be files, and the WAL may be in segments. Before version 3, both are in the main database. */
const filesVersion = 3;
/**
 * Shards may have stamps. A store gets this version only with its first stamps, so that a cluster with
 * `--cluster.hold-version` can be rolled back.
 */
const currentVersion = 4;

const shardsAtOnce = 64;
const key = storeKey('V');

/** Raises an earlier version to that of release 0.4.0. Throws StoreError (`store_open`). */
export async function claimFormat(engine: StoreEngine, path: string): Promise<void> {
  const value = await engine.get(key);
  const found = value?.length === 1 ? value[0] : undefined;
  if (found === filesVersion || found === currentVersion) return;
  if (value !== undefined && (found === undefined || found < 1 || found > currentVersion)) {
    const message = `the store in ${path} has format version ${found ?? 'unreadable'}, this program knows ${currentVersion}`;
    throw new StoreError(storeErrorCodes.open, message);
  }
  try {
    await engine.write([{ type: 'put', key, value: Uint8Array.of(filesVersion) }], true);
  } catch (cause) {
    const message = `cannot write to the store in ${path}: ${errorText(cause)}`;
    throw new StoreError(storeErrorCodes.open, message, { cause });
  }
}

/** For a shard that was copied from another store. */
export async function claimFormatOf(shard: number, engine: StoreEngine): Promise<void> {
  if ((await engine.get(stampsKey(shard))) !== undefined) await engine.write([stampedFormat], true);
}

/** The shards that have a key or a file, ascending. */
export async function listShards(engine: StoreEngine): Promise<number[]> {
  const shards = new Set(await shardsWithFiles(engine));
  const addFrom = async (first: number): Promise<void> => {
    const key = await engine.firstKey(shardsFrom(first));
    if (key === undefined || shards.has(shardOfKey(key))) return;
    shards.add(shardOfKey(key));
    await addFrom(shardOfKey(key) + 1);
  };
  // The gaps between the known shards are searched concurrently, because writes wait for this during a split.
  await mapAtOnce([-1, ...shards], shardsAtOnce, (shard) => addFrom(shard + 1));
  return [...shards].sort((a, b) => a - b);
}

export async function shardsWithFiles({ files }: StoreEngine, first = 0): Promise<number[]> {
  const folders = (await files.list('')).filter(
    (name) => /^\d+$/.test(name) && Number(name) >= first && Number(name) <= shardMax,
  );
  const hasFiles = await mapAtOnce(
    folders,
    shardsAtOnce,
    async (folder) => (await files.list(folder)).length > 0,
  );
  return folders.filter((_, i) => hasFiles[i]).map(Number);
}
