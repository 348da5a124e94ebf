/**
 * A store engine in memory that can do what disks do: lose what was not synced, fail a write, hold a damaged record.
 * For tests and for the simulator.
 */
import type {
  EngineCapabilities,
  Entry,
  KeyOperation,
  KeyRange,
  OpenEngine,
  ReadOptions,
  StoreEngine,
} from '../engine.ts';
import { MemoryFileTree } from './memory_file_tree.ts';

/** What survives the engine. Keys are hexadecimal, which sorts as the bytes do. */
export class MemoryDisk {
  readonly files: MemoryFileTree = new MemoryFileTree();
  readonly #current = new Map<string, Uint8Array>();
  /** For each key that has changed since the last sync, its value then. */
  readonly #synced = new Map<string, Uint8Array | undefined>();
  /** When set, the next write fails with it. */
  nextWriteError: Error | undefined;
  /** The operations of every write, and whether it was synced. */
  readonly writes: { operations: readonly KeyOperation[]; sync: boolean }[] = [];

  readonly openEngine: OpenEngine = async () => new MemoryEngine(this);

  get keys(): string[] {
    return [...this.#current.keys()].sort();
  }

  /** Keys and file names. */
  get everything(): string[] {
    return [...this.keys, ...this.files.names];
  }

  /** With everything synced. */
  copy(): MemoryDisk {
    const copy = new MemoryDisk();
    for (const [key, value] of this.#current) copy.#current.set(key, value.slice());
    for (const name of this.files.names) copy.files.set(name, this.files.contents(name).slice());
    return copy;
  }

  /** The stored bytes themselves, so that a test can damage them. */
  value(key: string): Uint8Array | undefined {
    return this.#current.get(key);
  }

  set(key: string, value: Uint8Array): void {
    this.#noteChange(key);
    this.#current.set(key, value);
  }

  #noteChange(key: string): void {
    if (!this.#synced.has(key)) this.#synced.set(key, this.#current.get(key));
  }

  /** Everything since the last sync is gone, except the changes of folders that `survives` picks. */
  cutPower(survives?: () => boolean): void {
    this.files.cutPower(survives);
    for (const [key, value] of this.#synced) {
      if (value === undefined) this.#current.delete(key);
      else this.#current.set(key, value);
    }
    this.#synced.clear();
  }

  apply(operations: readonly KeyOperation[], sync: boolean): void {
    const error = this.nextWriteError;
    this.nextWriteError = undefined;
    if (error !== undefined) throw error;
    this.writes.push({ operations, sync });
    for (const operation of operations) {
      const key = Buffer.from(operation.key).toString('hex');
      if (operation.type === 'put') this.set(key, operation.value.slice());
      else this.delete(key);
    }
    if (sync) this.#synced.clear();
  }

  keysIn(range: KeyRange): string[] {
    const from = Buffer.from(range.from).toString('hex');
    const to = Buffer.from(range.to).toString('hex');
    return this.keys.filter((key) => key >= from && key < to);
  }

  delete(key: string): void {
    this.#noteChange(key);
    this.#current.delete(key);
  }
}

class MemoryEngine implements StoreEngine {
  readonly capabilities: EngineCapabilities = { sizeFromIndex: true };
  readonly files: MemoryFileTree;
  readonly #disk: MemoryDisk;

  constructor(disk: MemoryDisk) {
    this.#disk = disk;
    this.files = disk.files;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#disk.value(Buffer.from(key).toString('hex'))?.slice();
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  async *blocks(
    range: KeyRange,
    { reverse = false, limit }: ReadOptions = {},
  ): AsyncIterable<readonly Entry[]> {
    const keys = this.#disk.keysIn(range);
    if (reverse) keys.reverse();
    const rows = keys.slice(0, limit).map((key) => [key, this.#disk.value(key)] as const);
    for (const [key, value] of rows) {
      if (value !== undefined) yield [[new Uint8Array(Buffer.from(key, 'hex')), value.slice()]];
    }
  }

  async firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    const [key] = this.#disk.keysIn(range);
    return key === undefined ? undefined : new Uint8Array(Buffer.from(key, 'hex'));
  }

  async write(operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    this.#disk.apply(operations, sync);
  }

  async clear(range: KeyRange): Promise<void> {
    for (const key of this.#disk.keysIn(range)) this.#disk.delete(key);
  }

  async approximateSize(range: KeyRange): Promise<number> {
    const sizes = this.#disk
      .keysIn(range)
      .map((key) => key.length / 2 + (this.#disk.value(key)?.length ?? 0));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  async compact(): Promise<void> {}

  async close(): Promise<void> {}
}
