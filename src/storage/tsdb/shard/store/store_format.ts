/** The format version of a store, and the shards that it has. */
import { errorText } from '../../../../lib/base/index.ts';
import { mapAtOnce } from '../../block/pace.ts';
import type { StoreEngine } from '../../engine.ts';
import { StoreError, storeErrorCodes } from '../../errors.ts';
import { shardMax, shardOfKey, shardsFrom, storeKey } from '../../wal/keys.ts';

/** docs/formats/wal-frame.md has the earlier ones. */
const currentVersion = 5;

const shardsAtOnce = 64;
const key = storeKey('V');

/**
 * Raises an earlier version at once, because a release that knows only that would take newer data for damage.
 * Throws StoreError (`store_open`).
 */
export async function claimFormat(engine: StoreEngine, path: string): Promise<void> {
  const value = await engine.get(key);
  const found = value?.length === 1 ? value[0] : undefined;
  if (found === currentVersion) return;
  if (value !== undefined && (found === undefined || found < 1 || found > currentVersion)) {
    const message = `the store in ${path} has format version ${found ?? 'unreadable'}, this program knows ${currentVersion}`;
    throw new StoreError(storeErrorCodes.open, message);
  }
  try {
    await engine.write([{ type: 'put', key, value: Uint8Array.of(currentVersion) }], true);
  } catch (cause) {
    const message = `cannot write to the store in ${path}: ${errorText(cause)}`;
    throw new StoreError(storeErrorCodes.open, message, { cause });
  }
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
