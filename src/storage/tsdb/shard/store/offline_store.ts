/** A store that is open without its head, so that whole shards can be copied to another store as they are, and deleted. */
import { type Clock, type Logger, Registry } from '../../../../lib/base/index.ts';
import { kindRange as blockKindRange, KeyKind } from '../../block/format/keys.ts';
import {
  blocksPath,
  type Entry,
  type KeyOperation,
  type OpenEngine,
  type StoreEngine,
} from '../../engine.ts';
import { type EngineName, engineNamed } from '../../engines.ts';
import { DiskStoreFiles } from '../../integrity/disk_store_files.ts';
import { StoreIntegrity } from '../../integrity/store_integrity.ts';
import { inheritStoreTime } from '../../retention/store_time.ts';
import { SegmentedEngine } from '../../segments/segmented_engine.ts';
import { readSplitRecord, type SplitRecord, writeSplitRecord } from '../../split/split_record.ts';
import { batchFrameVersion, decodeFrame } from '../../wal/frame.ts';
import { fitsSegment, kindRange, shardRange, syncMarker, WalKeyKind } from '../../wal/keys.ts';
import { RecordKind } from '../../wal/record.ts';
import { claimFormat, listShards } from './store_format.ts';

/** Where the file system has no hard links, files are copied, and the caller must be able to stop in between. */
const filesAtOnce = 16;

export interface OfflineStoreDeps {
  readonly engine: EngineName;
  /** In place of that engine. */
  readonly openEngine?: OpenEngine;
  readonly clock: Clock;
  readonly log: Logger;
}

export class OfflineStore {
  readonly files: DiskStoreFiles;
  readonly #path: string;
  readonly #engine: StoreEngine;
  readonly #integrity: StoreIntegrity;

  private constructor(path: string, engine: StoreEngine, files: DiskStoreFiles, integrity: StoreIntegrity) {
    this.files = files;
    this.#path = path;
    this.#engine = engine;
    this.#integrity = integrity;
  }

  /** Damage that this finds is recorded as an incident, which the store's worker then continues. */
  static async open(path: string, deps: OfflineStoreDeps): Promise<OfflineStore> {
    const files = new DiskStoreFiles(path, deps.engine);
    if ((await files.readNote('repair')) !== undefined) throw new Error(`${files.name} awaits a repair`);
    const integrity = new StoreIntegrity(files, { ...deps, registry: new Registry() });
    const engine = await SegmentedEngine.open(path, {
      ...deps,
      openEngine: integrity.guard(deps.openEngine ?? engineNamed(deps.engine)),
      writesSegments: () => true,
      onMissing: (number) => integrity.record(`WAL segment ${number} is missing`, [{ kind: 'tail' }]),
    });
    return new OfflineStore(path, engine, files, integrity);
  }

  /** Also those that only the split record names. */
  async shards(): Promise<number[]> {
    const { firstIds } = await readSplitRecord(this.#engine);
    return [...new Set([...(await listShards(this.#engine)), ...Object.keys(firstIds).map(Number)])];
  }

  /** Rejects while a split is incomplete, because one shard then depends on the data of another. */
  async splits(): Promise<SplitRecord['splits']> {
    const { splits, preparing, walCopies } = await readSplitRecord(this.#engine);
    if (preparing !== undefined || walCopies.length > 0)
      throw new Error(`${this.files.name} has not finished a shard split`);
    return splits;
  }

  /** Rejects if the store still has blocks in the engine. */
  async assertMigrated(): Promise<void> {
    await claimFormat(this.#engine, this.#path);
    for (const shard of await this.shards())
      if ((await this.#engine.firstKey(blockKindRange(shard, KeyKind.Page))) !== undefined)
        throw new Error(`${this.files.name} has not finished its storage migration`);
  }

  /** Losses are recorded per store, so a shard that left a damaged store would lose its warnings and its repair. */
  assertUndamaged(): void {
    const { incidents } = this.#integrity;
    if (!incidents.every(({ losses }) => losses?.every(({ state }) => state === 'repaired')))
      throw new Error(`${this.files.name} has damage that is not repaired`);
  }

  /** LevelDB reads a damaged table without an error, so a copy would hide the loss. Segments are verified when they open. */
  async verifyTables(pause: () => Promise<void>): Promise<void> {
    const found = await this.files.checkTables(pause, this.#integrity.record, 'main');
    if (found.tables.length === 0 && found.rebuildReason === undefined) return;
    await this.files.writeNote('repair', { ...found, shards: [] });
    throw new Error(`${this.files.name} awaits a repair`);
  }

  /** Gives a new store what all stores of a node have in common. */
  async initializeFrom(other: OfflineStore): Promise<void> {
    await claimFormat(this.#engine, this.#path);
    const splits = await other.splits();
    if (splits.length > 0) await writeSplitRecord(this.#engine, { splits, firstIds: {}, walCopies: [] });
    await this.files.writeNote('deletions', await other.files.readNote('deletions'));
  }

  /** Durable when it resolves. `target` must have nothing of the shard. `pause` is awaited before each write, and may reject. */
  async copyShard(shard: number, target: OfflineStore, pause: () => Promise<void>): Promise<void> {
    const [from, to] = [this.#engine, target.#engine];
    const names = (await from.files.list(`${shard}`)).map((name) => `${shard}/${name}`);
    while (names.length > 0) {
      await pause();
      await from.files.linkInto(blocksPath(target.#path), names.splice(0, filesAtOnce));
    }
    for await (const rows of from.blocks(shardRange(shard))) {
      await pause();
      for (const batch of Map.groupBy(rows.map(putOf), fitsSegment).values()) await to.write(batch, false);
    }
    await target.#setFirstIds(shard, (await readSplitRecord(from)).firstIds[shard]);
    await claimFormat(to, target.#path);
    await inheritStoreTime(from, to);
    await to.write([syncMarker], true);
  }

  /** Durable when it resolves. */
  async deleteShard(shard: number): Promise<void> {
    const engine = this.#engine;
    for (const name of await engine.files.list(`${shard}`)) await engine.files.remove(`${shard}/${name}`);
    await engine.files.sync(`${shard}`);
    // Clearing this range by itself also marks the segments, so that damage cannot bring the records back.
    await engine.clear(kindRange(shard, WalKeyKind.Record));
    await engine.clear(shardRange(shard));
    await engine.write([syncMarker], true);
    await this.#setFirstIds(shard, undefined);
  }

  async #setFirstIds(shard: number, ids: readonly number[] | undefined): Promise<void> {
    const record = await readSplitRecord(this.#engine);
    const { [shard]: former, ...others } = record.firstIds;
    if (former === undefined && ids === undefined) return;
    await writeSplitRecord(this.#engine, {
      ...record,
      firstIds: { ...others, ...(ids && { [shard]: ids }) },
    });
  }

  close(): Promise<void> {
    return this.#engine.close();
  }
}

/** A deletion record stays in the main database, with the deletion number that counts it. */
function putOf([key, value]: Entry): KeyOperation {
  const frame = key[2] === WalKeyKind.Record ? decodeFrame(key, value) : undefined;
  const isDeletion =
    frame?.ok === true && frame.version !== batchFrameVersion && frame.payload[0] === RecordKind.Deletion;
  return isDeletion ? { type: 'put', key, value, isForMain: true } : { type: 'put', key, value };
}
