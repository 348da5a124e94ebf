/** The disk of a node, in memory: it outlives the processes which use it, and without power loses what was not synced. */

import { delay } from '../../../src/base/index.ts';
import type { ClusterStorage, Note } from '../../../src/cluster/storage/level_storage.ts';
import type { OpenEngine, StoreEngine } from '../../../src/tsdb/index.ts';
import { MemoryDisk } from '../../../src/tsdb/testing/memory_engine.ts';
import { MemoryStoreFiles } from '../../../src/tsdb/testing/memory_store_files.ts';
import { SimDisk } from '../sim_disk.ts';
import { never, type VirtualProcess, type World } from './world.ts';

export class VirtualDisk {
  readonly #world: World;
  readonly #stores = new Map<string, MemoryDisk>();
  readonly #files = new Map<string, MemoryStoreFiles>();
  readonly #control = new SimDisk(false);
  readonly #notes = new Set<Note>();
  /** Until then, on the monotonic clock, no write to a store ends. */
  stalledUntilMs = 0;
  /** As src/node/storage/power_mark.ts finds it. */
  hasLostPower = false;

  constructor(world: World) {
    this.#world = world;
  }

  cutPower(): void {
    this.hasLostPower = true;
    for (const store of this.#stores.values()) store.cutPower();
    // The commit mark is never synced.
    for (const files of this.#files.values()) files.mark = new Uint8Array();
  }

  filesOf(path: string): MemoryStoreFiles {
    const files = this.#files.get(path) ?? new MemoryStoreFiles();
    this.#files.set(path, files);
    return files;
  }

  /** For the stores of a process: what it asks for when it has ended is not done. */
  engineOf(process: VirtualProcess): OpenEngine {
    return async (path) => {
      const store = this.#stores.get(path) ?? new MemoryDisk();
      this.#stores.set(path, store);
      const engine = await store.openEngine(path);
      const [write, clear] = [engine.write.bind(engine), engine.clear.bind(engine)];
      const changes: Pick<StoreEngine, 'write' | 'clear'> = {
        write: (operations, sync) => this.#write(process, () => write(operations, sync), this.stalledUntilMs),
        clear: (range) => (process.hasEnded ? never() : clear(range)),
      };
      return Object.assign(engine, changes);
    };
  }

  /** For its part in the control group, all of whose writes are synced. */
  controlOf(process: VirtualProcess): ClusterStorage {
    const [disk, notes] = [this.#control, this.#notes];
    return {
      load: async () => disk.load(),
      persist: (persist) => this.#write(process, () => disk.persist(persist)),
      loadBirth: async () => disk.birth,
      saveBirth: (record) => this.#write(process, () => disk.saveBirth(record)),
      hasNote: async (note) => notes.has(note),
      setNote: (note, holds) => this.#write(process, () => (holds ? notes.add(note) : notes.delete(note))),
      close: async () => undefined,
    };
  }

  async #write(process: VirtualProcess, write: () => unknown, notBeforeMs = 0): Promise<void> {
    const ms = Math.max(this.#world.between(0, this.#world.pace.diskMs), notBeforeMs - process.monotonicMs());
    if (ms > 0 || process.hasEnded) await delay(process, ms);
    await write();
  }
}
