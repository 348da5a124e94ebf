/** A store engine in memory for the keys of one block, which is thereby written and read without a store. */
import type { EngineCapabilities, Entry, KeyOperation, KeyRange, StoreEngine } from '../engine.ts';

/** Sorts as the bytes do. */
const nameOf = (key: Uint8Array): string => String.fromCharCode(...key);

/** Keeps the values that it is given, and hands them out without copying. Reads in key order only. */
export class HeapEngine implements StoreEngine {
  readonly capabilities: EngineCapabilities = { sizeFromIndex: false };
  readonly #entries = new Map<string, Entry>();

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#entries.get(nameOf(key))?.[1];
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  async *blocks(range: KeyRange): AsyncIterable<readonly Entry[]> {
    yield this.#within(range);
  }

  async firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    return this.#within(range)[0]?.[0];
  }

  async write(operations: readonly KeyOperation[]): Promise<void> {
    for (const operation of operations) {
      const name = nameOf(operation.key);
      if (operation.type === 'put') this.#entries.set(name, [operation.key, operation.value]);
      else this.#entries.delete(name);
    }
  }

  async clear(range: KeyRange): Promise<void> {
    for (const [key] of this.#within(range)) this.#entries.delete(nameOf(key));
  }

  async approximateSize(range: KeyRange): Promise<number> {
    return this.#within(range).reduce((sum, [, value]) => sum + value.length, 0);
  }

  async compact(): Promise<void> {}

  async close(): Promise<void> {}

  #within(range: KeyRange): Entry[] {
    const [from, to] = [nameOf(range.from), nameOf(range.to)];
    const names = [...this.#entries.keys()].filter((name) => name >= from && name < to);
    return names.sort().map((name) => this.#entries.get(name) as Entry);
  }
}
