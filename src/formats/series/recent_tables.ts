/**
 * The label tables that this thread has recently encoded or decoded. While no series comes or goes, a repeated query exchanges the
 * same table, so writing it is one copy and reading it is one comparison.
 */
import { type Labels, labelCache } from '../../lib/model/index.ts';

interface Table {
  readonly sets: readonly Labels[];
  readonly textCount: number;
  readonly bytes: Uint8Array;
}

const setsMin = 64;
const tablesMax = 256;
/** The share of the label cache that tables may take. */
const cacheShare = 1 / 8;

const bytesOf = ({ sets, bytes }: Table): number => bytes.length + sets.length * 8;

class RecentTables {
  /** The most recently used last. */
  readonly #tables: Table[] = [];
  #bytes = 0;

  ofSets(sets: readonly Labels[]): Table | undefined {
    if (sets.length < setsMin) return undefined;
    return this.#find(
      (table) => table.sets.length === sets.length && table.sets.every((one, i) => one === sets[i]),
    );
  }

  /** The table with which `input` begins. A table's bytes determine its end, so at most one can match. */
  atStartOf(input: Uint8Array, textCount: number): Table | undefined {
    return this.#find(
      (table) =>
        table.textCount === textCount &&
        Buffer.compare(table.bytes, input.subarray(0, table.bytes.length)) === 0,
    );
  }

  #find(matches: (table: Table) => boolean): Table | undefined {
    const at = this.#tables.findLastIndex(matches);
    if (at < 0) return undefined;
    this.#tables.push(...this.#tables.splice(at, 1));
    return this.#tables.at(-1);
  }

  /** Keeps a copy, if all of its label sets are interned. */
  add(table: Table): void {
    const { sets, textCount, bytes } = table;
    const bytesMax = labelCache.bytesMax * cacheShare;
    if (sets.length < setsMin || bytesOf(table) > bytesMax / 4 || labelCache.isFull) return;
    if (!sets.every((labels) => labelCache.has(labels))) return;
    this.#tables.push({ sets: sets.slice(), textCount, bytes: bytes.slice() });
    this.#count(bytesOf(table));
    while (this.#bytes > bytesMax || this.#tables.length > tablesMax)
      this.#count(-bytesOf(this.#tables.shift() as Table));
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    labelCache.charge(bytes);
  }
}

const byGeneration = new WeakMap<object, RecentTables>();

/** They are dropped when the label cache is cleared, so do not keep the result across a pause. */
export function recentTables(): RecentTables {
  const tables = byGeneration.get(labelCache.generation) ?? new RecentTables();
  byGeneration.set(labelCache.generation, tables);
  return tables;
}
