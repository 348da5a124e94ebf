/**
 * An engine that can be opened anew in place. LevelDB and RocksDB stop writing for good after some failures, and after
 * the others the end of their log may be torn; opening again is what makes them sound.
 */

import type { FileTree } from '../../lib/disk/index.ts';
import type {
  EngineCapabilities,
  Entry,
  KeyOperation,
  KeyRange,
  OpenEngine,
  ReadOptions,
  SegmentFolders,
  StoreEngine,
} from './engine.ts';
import { StoreError, storeErrorCodes } from './errors.ts';

export class ReopenableEngine implements StoreEngine {
  readonly capabilities: EngineCapabilities;
  readonly files: FileTree;
  readonly segments: SegmentFolders;
  readonly #path: string;
  readonly #open: OpenEngine;
  #current: StoreEngine | undefined;
  #reopening: Promise<void> | undefined;
  /** Called before each synced write from any caller; the returned function is called when the write has succeeded. */
  beforeSync: (() => () => void) | undefined;

  private constructor(path: string, open: OpenEngine, current: StoreEngine) {
    this.#path = path;
    this.#open = open;
    this.#current = current;
    this.files = current.files;
    this.segments = current.segments;
    this.capabilities = current.capabilities;
  }

  /** Rejects with StoreError (`store_open`). */
  static async open(path: string, open: OpenEngine): Promise<ReopenableEngine> {
    return new ReopenableEngine(path, open, await open(path));
  }

  /** Closes the engine, unless a failed attempt did, and opens it. Reads under way fail; new ones wait. */
  reopen(): Promise<void> {
    this.#reopening = this.#reopen();
    return this.#reopening;
  }

  async #reopen(): Promise<void> {
    await this.close();
    this.#current = await this.#open(this.#path);
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#use((engine) => engine.get(key));
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#use((engine) => engine.getMany(keys));
  }

  async *blocks(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly Entry[]> {
    yield* await this.#use(async (engine) => engine.blocks(range, options));
  }

  firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    return this.#use((engine) => engine.firstKey(range));
  }

  async write(operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    const synced = sync ? this.beforeSync?.() : undefined;
    await this.#use((engine) => engine.write(operations, sync));
    synced?.();
  }

  clear(range: KeyRange): Promise<void> {
    return this.#use((engine) => engine.clear(range));
  }

  approximateSize(range: KeyRange): Promise<number> {
    return this.#use((engine) => engine.approximateSize(range));
  }

  compact(range: KeyRange): Promise<void> {
    return this.#use((engine) => engine.compact(range));
  }

  async close(): Promise<void> {
    const engine = this.#current;
    this.#current = undefined;
    this.files.release();
    await engine?.close();
  }

  async #use<T>(run: (engine: StoreEngine) => Promise<T>): Promise<T> {
    if (this.#current === undefined) await this.#reopening?.catch(() => undefined);
    if (this.#current !== undefined) return run(this.#current);
    throw new StoreError(storeErrorCodes.failed, `the store in ${this.#path} could not be opened again`);
  }
}
