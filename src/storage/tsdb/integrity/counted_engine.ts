/** An engine whose writes are numbered by a CommitCounter, and which reports the corruption that it runs into. */
import { CommitCounter, type FileTree, isCorruption } from '../../../lib/disk/index.ts';
import {
  type EngineCapabilities,
  type Entry,
  entriesOf,
  type KeyOperation,
  type KeyRange,
  type ReadOptions,
  type SegmentFolders,
  type StoreEngine,
} from '../engine.ts';
import { storeKey } from '../wal/keys.ts';
import type { DatabaseFiles } from './store_files.ts';

const slots: KeyRange = { from: storeKey('W'), to: storeKey('X') };
/** Passing a new small array to native code costs an allocation. */
const slotKeys: Uint8Array[] = [];

export class CountedEngine implements StoreEngine {
  readonly capabilities: EngineCapabilities;
  readonly files: FileTree;
  readonly segments: SegmentFolders;
  readonly #engine: StoreEngine;
  readonly #counter: CommitCounter;
  readonly #onCorruption: () => void;
  /** A failed write may leave half a record in the engine's WAL, and recovery would skip what is appended after it. */
  #writeFailure: unknown;

  private constructor(engine: StoreEngine, counter: CommitCounter, onCorruption: () => void) {
    this.files = engine.files;
    this.segments = engine.segments;
    this.capabilities = engine.capabilities;
    this.#engine = engine;
    this.#counter = counter;
    this.#onCorruption = onCorruption;
  }

  /** Closes the engine when it rejects. */
  static async wrap(
    engine: StoreEngine,
    files: DatabaseFiles,
    onCorruption: () => void,
  ): Promise<CountedEngine> {
    try {
      const stamps: Uint8Array[] = [];
      for await (const [, stamp] of entriesOf(engine, slots)) stamps.push(stamp);
      return new CountedEngine(engine, new CommitCounter(files.openCommitMark(), stamps), onCorruption);
    } catch (error) {
      await engine.close();
      throw error;
    }
  }

  get lostWrites(): number | undefined {
    return this.#counter.lostWrites;
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#engine.get(key).catch(this.#rethrow);
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#engine.getMany(keys).catch(this.#rethrow);
  }

  async *blocks(range: KeyRange, options?: ReadOptions): AsyncIterable<readonly Entry[]> {
    try {
      yield* this.#engine.blocks(range, options);
    } catch (error) {
      this.#rethrow(error);
    }
  }

  firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    return this.#engine.firstKey(range).catch(this.#rethrow);
  }

  write(operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    return this.#change(() =>
      this.#counter.commit((slot, value) => {
        const key = slotKeys[slot] ?? Uint8Array.of(...slots.from, slot >> 8, slot);
        slotKeys[slot] = key;
        return this.#engine.write([...operations, { type: 'put', key, value }], sync);
      }),
    );
  }

  clear(range: KeyRange): Promise<void> {
    return this.#change(() => this.#engine.clear(range));
  }

  approximateSize(range: KeyRange): Promise<number> {
    return this.#engine.approximateSize(range);
  }

  compact(range: KeyRange): Promise<void> {
    return this.#engine.compact(range);
  }

  close(): Promise<void> {
    return this.#engine.close().finally(() => this.#counter.close());
  }

  async #change(run: () => Promise<void>): Promise<void> {
    if (this.#writeFailure !== undefined) throw this.#writeFailure;
    try {
      await run();
    } catch (error) {
      this.#writeFailure = error;
      this.#rethrow(error);
    }
  }

  readonly #rethrow = (error: unknown): never => {
    if (isCorruption(error)) this.#onCorruption();
    throw error;
  };
}
