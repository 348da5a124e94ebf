/** The format version of a store, and the shards that it has. */
import { errorText } from '../../../../lib/base/index.ts';
import type { DataFormat } from '../../../../lib/model/index.ts';
import { mapAtOnce } from '../../block/pace.ts';
import type { KeyOperation, StoreEngine } from '../../engine.ts';
import { StoreError, storeErrorCodes } from '../../errors.ts';
import type { GroupCommit } from '../../group_commit.ts';
import { shardMax, shardOfKey, shardsFrom, storeKey } from '../../wal/keys.ts';

/** Blocks may be files, and the WAL may be in segments. Before version 3, both are in the main database. */
const filesVersion = 3;
/**
 * Shards may have stamps. A store gets this version only with its first stamps, so that a cluster with
 * `--cluster.hold-version` can be rolled back.
 */
const stampsVersion = 4;
/** Native histograms may be in the formats of release 0.6.0. Release 0.5.0 would take those for damage, and delete them. */
const currentVersion = 5;

const shardsAtOnce = 64;
const key = storeKey('V');

const markerOf = (version: number): KeyOperation => ({ type: 'put', key, value: Uint8Array.of(version) });

/** Decides which release's formats an open store writes. */
export class StoreFormat {
  written: DataFormat;
  #version: number;
  #isRaising = false;

  constructor(storedVersion: number, written: DataFormat) {
    this.written = written;
    this.#version = Math.max(storedVersion, written === '0.5' ? stampsVersion : currentVersion);
  }

  /** To be written with a shard's stamps. */
  get marker(): KeyOperation {
    return markerOf(this.#version);
  }

  /** The store changes to the present formats once its version is on the disk. */
  raise(commit: Pick<GroupCommit, 'write'>): void {
    if (this.written === '0.6' || this.#isRaising) return;
    this.#version = currentVersion;
    this.#isRaising = true;
    commit.write([this.marker], { sync: true, isKept: true }).then(
      () => {
        this.written = '0.6';
      },
      // The commit reports its failure, and the next call tries again.
      () => {
        this.#isRaising = false;
      },
    );
  }
}

/** Raises an earlier version to that of release 0.4.0, and returns the store's version. Throws StoreError (`store_open`). */
export async function claimFormat(engine: StoreEngine, path: string): Promise<number> {
  const value = await engine.get(key);
  const found = value?.length === 1 ? value[0] : undefined;
  if (found !== undefined && found >= filesVersion && found <= currentVersion) return found;
  if (value !== undefined && (found === undefined || found < 1 || found > currentVersion)) {
    const message = `the store in ${path} has format version ${found ?? 'unreadable'}, this program knows ${currentVersion}`;
    throw new StoreError(storeErrorCodes.open, message);
  }
  try {
    await engine.write([markerOf(filesVersion)], true);
    return filesVersion;
  } catch (cause) {
    const message = `cannot write to the store in ${path}: ${errorText(cause)}`;
    throw new StoreError(storeErrorCodes.open, message, { cause });
  }
}

export async function storedVersion(engine: StoreEngine): Promise<number> {
  return (await engine.get(key))?.[0] ?? filesVersion;
}

/** For a store that has got a shard from one of that version. */
export async function inheritVersion(engine: StoreEngine, version: number): Promise<void> {
  if (version > (await storedVersion(engine))) await engine.write([markerOf(version)], true);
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
