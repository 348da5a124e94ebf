/**
 * A node's disk, in memory. It outlives the processes that use it, and loses unsynced writes in a power cut.
 */

import type { ClusterStorage, Note } from '../../../../src/cluster/storage/level_storage.ts';
import { delay } from '../../../../src/lib/base/index.ts';
import type { FileTree } from '../../../../src/lib/disk/index.ts';
import { KeyKind } from '../../../../src/storage/tsdb/block/format/keys.ts';
import type { Loss, OpenEngine, StoreEngine } from '../../../../src/storage/tsdb/index.ts';
import { MemoryDisk } from '../../../../src/storage/tsdb/testing/memory_engine.ts';
import { interceptedFiles, MemoryFileTree } from '../../../../src/storage/tsdb/testing/memory_file_tree.ts';
import { MemoryStoreFiles } from '../../../../src/storage/tsdb/testing/memory_store_files.ts';
import { lastDeletionKey, parseRecordKey } from '../../../../src/storage/tsdb/wal/keys.ts';
import { SimDisk } from '../../sim_disk.ts';
import type { Chance } from './chance.ts';
import { never, type VirtualProcess, type World } from './world.ts';

export class VirtualDisk {
  readonly #world: World;
  readonly #latencies: Chance;
  readonly #stores = new Map<string, MemoryDisk>();
  readonly #files = new Map<string, MemoryStoreFiles>();
  readonly bucketFiles: MemoryFileTree = new MemoryFileTree();
  #control = new SimDisk(false);
  #controlFiles = new MemoryFileTree();
  readonly #notes = new Map<Note, string>();
  /** What the node keeps of the cluster's configuration. */
  keptConfig: string | undefined;
  /** No write to a store completes before this time, on the monotonic clock. */
  stalledUntilMs = 0;
  raftLogStalledUntilMs = 0;
  /** What a scenario's flushes and moves would have written. */
  bulkBytes = 0;
  /** How much longer a synced write takes. Other writes take a fifth of that. */
  readonly syncMs: Record<'stores' | 'raftLog', number> = { stores: 0, raftLog: 0 };
  /** The value that src/node/storage/power_mark.ts would find. */
  lostPowerSinceMs: number | undefined;
  /** Writing these fails. */
  readonly refusedNotes: Set<Note> = new Set();

  /** Undefined for a disk that the stores' data does not fill. */
  sizeBytes: number | undefined;

  constructor(world: World, latencies: Chance = world.stream('disk')) {
    this.#latencies = latencies;
    this.#world = world;
  }

  /** Copies the disk like a volume snapshot. */
  copy(): VirtualDisk {
    const copy = new VirtualDisk(this.#world, this.#latencies);
    for (const [path, store] of this.#stores) copy.#stores.set(path, store.copy());
    for (const [path, files] of this.#files) copy.#files.set(path, files.copy());
    for (const name of this.bucketFiles.names)
      copy.bucketFiles.set(name, this.bucketFiles.contents(name).slice());
    copy.#control = this.#control.copy();
    for (const name of this.#controlFiles.names)
      copy.#controlFiles.set(name, this.#controlFiles.contents(name).slice());
    for (const [note, text] of this.#notes) copy.#notes.set(note, text);
    copy.keptConfig = this.keptConfig;
    copy.sizeBytes = this.sizeBytes;
    return copy;
  }

  cutPower(): void {
    this.lostPowerSinceMs ??= this.#world.clock.nowMs() - 60_000;
    this.bucketFiles.cutPower(() => this.#world.random.below(2) === 0);
    for (const store of this.#stores.values()) store.cutPower(() => this.#world.random.below(2) === 0);
    // The commit mark is never synced.
    for (const files of this.#files.values())
      for (const one of [files, ...files.segments.values()]) one.mark = new Uint8Array();
  }

  get losses(): Loss[] {
    return [...this.#files.values()].flatMap(({ incidents }) =>
      [...incidents.values()].flatMap(({ losses = [] }) => losses),
    );
  }

  get usedBytes(): number {
    return [...this.#stores.values()].reduce((sum, store) => sum + store.bytes, 0);
  }

  setFreeBytes(bytes: number): void {
    for (const files of this.#files.values()) files.freeBytes = bytes;
  }

  setFull(isFull: boolean): void {
    this.bucketFiles.isFull = isFull;
    for (const files of this.#files.values()) files.isFull = isFull;
    for (const store of this.#stores.values()) store.files.isFull = isFull;
  }

  /** Unlike a power cut, this leaves no sign but the commit mark. */
  loseWalTail(): void {
    for (const store of this.#stores.values()) store.cutPower(() => true);
  }

  /** Removes a run of adjacent keys, which the check of the table files then reports as lost. */
  loseTableBlock(): void {
    for (const [path, store] of this.#stores) {
      const keys = this.#someKeys(store, 1 + this.#world.random.below(30));
      for (const key of keys) store.delete(key);
      store.sync();
      this.filesOf(path).lostKeys = keys;
    }
  }

  /** As `loseTableBlock`, for the tombstones and the number of the last deletion of every shard. */
  loseDeletions(): void {
    for (const [path, store] of this.#stores) {
      const isLost = (key: Buffer): boolean =>
        key[2] === KeyKind.Tombstone || key.equals(lastDeletionKey(key.readUInt16BE()));
      const keys = store.keys.filter((key) => !key.startsWith('ffff') && isLost(Buffer.from(key, 'hex')));
      for (const key of keys) store.delete(key);
      store.sync();
      this.filesOf(path).lostKeys = keys;
    }
  }

  /** Flips a bit in a value or a block file, where only that value's own checksum reveals it. */
  flipBit(): void {
    for (const store of this.#stores.values()) {
      const { names } = store.files;
      const value =
        names.length > 0 && this.#world.random.below(2) === 0
          ? store.files.contents(this.#world.oneOf(names))
          : (store.value(this.#someKeys(store, 1)[0] ?? '') ?? new Uint8Array(1));
      const at = this.#world.random.below(value.length);
      value[at] = (value[at] ?? 0) ^ 0x10;
    }
  }

  /** Leaves the state that src/cluster/storage/recovery.ts leaves after damage. */
  damageRaftLog(): void {
    const groupId = this.#control.bootstrap?.group?.groupId ?? '';
    this.#control = new SimDisk(false);
    this.#controlFiles = new MemoryFileTree();
    this.#control.saveBootstrap({ selfId: '', group: { groupId, voters: [] }, promise: undefined });
    this.#notes.set('lostPower', '').set('unlistedData', '').delete('pendingGaps');
  }

  #someKeys(store: MemoryDisk, count: number): string[] {
    const keys = store.keys.filter((key) => !key.startsWith('ffff'));
    return keys.splice(this.#world.random.below(keys.length), count);
  }

  filesOf(path: string): MemoryStoreFiles {
    const files = this.#files.get(path) ?? new MemoryStoreFiles();
    this.#files.set(path, files);
    files.space = async () =>
      this.sizeBytes === undefined || files.isFull
        ? MemoryStoreFiles.prototype.space.call(files)
        : { totalBytes: this.sizeBytes, freeBytes: Math.max(0, this.sizeBytes - this.usedBytes) };
    return files;
  }

  bucketFilesOf(process: VirtualProcess): FileTree {
    return interceptedFiles(this.bucketFiles, () =>
      this.#write(process, () => undefined, this.stalledUntilMs),
    );
  }

  controlFilesOf(process: VirtualProcess): FileTree {
    return interceptedFiles(this.#controlFiles, async () => (process.hasEnded ? never() : undefined));
  }

  /** The engine for a process' stores. Operations of a process that has ended are not executed. */
  engineOf(process: VirtualProcess): OpenEngine {
    return async (path, segment) => {
      const store = this.#stores.get(path) ?? new MemoryDisk();
      this.#stores.set(path, store);
      const engine = await store.openEngine(path, segment);
      const [write, clear] = [engine.write.bind(engine), engine.clear.bind(engine)];
      const changes: Pick<StoreEngine, 'write' | 'clear' | 'files' | 'segments'> = {
        segments: {
          ...store.segments,
          remove: (number) =>
            this.#write(process, () => {
              this.filesOf(path).segments.delete(number);
              return store.segments.remove(number);
            }),
        },
        files: this.#counted(
          interceptedFiles(store.files, () => this.#write(process, () => undefined, this.stalledUntilMs)),
        ),
        write: (operations, sync) => {
          // No scenario reads them, and a large cluster would keep gigabytes.
          store.writes.length = 0;
          for (const one of operations)
            if (one.type === 'put' && parseRecordKey(one.key)) this.#world.bytes.written += one.value.length;
          const slowMs = (): number => this.syncMs.stores / (sync ? 1 : 5);
          return this.#write(process, () => write(operations, sync), this.stalledUntilMs, slowMs);
        },
        clear: (range) => (process.hasEnded ? never() : clear(range)),
      };
      return Object.assign(engine, changes);
    };
  }

  #counted(files: FileTree): FileTree {
    const write: FileTree['write'] = (name, offset, parts) => {
      for (const { length } of parts) this.#world.bytes.written += length;
      return files.write(name, offset, parts);
    };
    return { ...files, write };
  }

  /** The Raft store, all of whose writes are synced. */
  controlOf(process: VirtualProcess): ClusterStorage {
    const [disk, notes] = [this.#control, this.#notes];
    const write = (run: () => unknown): Promise<void> =>
      this.#write(process, run, this.raftLogStalledUntilMs, () => this.syncMs.raftLog);
    return {
      load: async () => disk.load(),
      persist: (persist) => write(() => disk.persist(persist)),
      loadBootstrap: async () => disk.bootstrap,
      saveBootstrap: (record) => write(() => disk.saveBootstrap(record)),
      readNote: async (note) => notes.get(note),
      setNote: (note, holds, text = '') =>
        write(() => {
          if (this.refusedNotes.has(note)) throw new Error('No space left on device');
          return holds ? notes.set(note, text) : notes.delete(note);
        }),
      close: async () => undefined,
    };
  }

  async #write(
    process: VirtualProcess,
    write: () => unknown,
    notBeforeMs = 0,
    slowMs = (): number => 0,
  ): Promise<void> {
    // In steps, so that a hanging write ends when the disk recovers.
    for (let waitedMs = 0; waitedMs < slowMs(); waitedMs += 1_000)
      await delay(process, Math.min(1_000, slowMs() - waitedMs));
    const ms = Math.max(
      this.#latencies.between(0, this.#world.pace.diskMs),
      notBeforeMs - process.monotonicMs(),
    );
    if (ms > 0 || process.hasEnded) await delay(process, ms);
    await write();
  }
}
