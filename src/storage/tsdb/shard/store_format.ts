/** The format version of a store. It stays at that of release 0.3.0 until the cluster can no longer go back to that release. */
import { errorText } from '../../../lib/base/index.ts';
import { mapAtOnce } from '../block/pace.ts';
import type { KeyOperation, StoreEngine } from '../engine.ts';
import { StoreError, storeErrorCodes } from '../errors.ts';
import { shardMax, shardOfKey, shardsFrom, storeKey } from '../wal/keys.ts';

/** Blocks and the WAL are in the main database. */
const previousVersion = 2;
/** Blocks may be files, and the WAL may be in segments. Release 0.3.0 refuses such a store, in which it would miss samples. */
const currentVersion = 3;

const shardsAtOnce = 64;
const key = storeKey('V');
const versionPut = (version: number): KeyOperation => ({ type: 'put', key, value: Uint8Array.of(version) });

export class StoreFormat {
  #version: number;

  private constructor(version: number) {
    this.#version = version;
  }

  /** Reads the version and raises it as far as allowed. Throws StoreError (`store_open`). */
  static async open(engine: StoreEngine, path: string, awaitsUpgrade: boolean): Promise<StoreFormat> {
    const value = await engine.get(key);
    const found = value?.length === 1 ? value[0] : undefined;
    if (value !== undefined && (found === undefined || found < 1 || found > currentVersion)) {
      const message = `the store in ${path} has format version ${found ?? 'unreadable'}, this program knows ${currentVersion}`;
      throw new StoreError(storeErrorCodes.open, message);
    }
    const isCurrent =
      !awaitsUpgrade ||
      found === currentVersion ||
      (await engine.segments.list()).length > 0 ||
      (await shardsWithFiles(engine)).length > 0;
    const version = isCurrent ? currentVersion : previousVersion;
    try {
      if (version !== found) await engine.write([versionPut(version)], true);
    } catch (cause) {
      const message = `cannot write to the store in ${path}: ${errorText(cause)}`;
      throw new StoreError(storeErrorCodes.open, message, { cause });
    }
    return new StoreFormat(version);
  }

  get hasBlockFiles(): boolean {
    return this.#version === currentVersion;
  }

  /** `write` must sync. */
  async upgrade(write: (operations: readonly KeyOperation[]) => Promise<void>): Promise<void> {
    if (this.hasBlockFiles) return;
    await write([versionPut(currentVersion)]);
    this.#version = currentVersion;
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
