/**
 * Memory for the columns of data that is read part by part: each part reuses the memory of the previous one. New
 * memory for each would cost more in allocation, garbage collection and cache misses than the reading. For short
 * columns, which mostly have the same length, the views are reused too.
 */

/** In elements: a multiple of what most columns have. */
const blockLength = 8192;
/** Blocks above this size (4 MB) are not merged, because merging doubles their memory for a while. */
const unitedMax: number = 1 << 19;
/** To make a view takes as long as to read so few samples. */
const shortMax = 64;
const viewBytes = 150;

/**
 * The length of the next buffer for columns, after `allocated` elements. Buffers grow, because during a garbage collection V8 marks
 * for several milliseconds at each allocation. A few hundred without a pause would hold the thread for the whole collection.
 */
export function nextBlockLength(allocated: number): number {
  return Math.min(unitedMax, Math.max(blockLength, Math.floor(allocated / 2)));
}

/** A column as a part of a block. */
export interface PartColumn {
  readonly values: Float64Array<ArrayBuffer>;
  /** The words of the whole block, low ones first, and where those of the column begin. */
  readonly words: Uint32Array<ArrayBuffer>;
  readonly at: number;
}

interface Block {
  readonly values: Float64Array<ArrayBuffer>;
  readonly words: Uint32Array<ArrayBuffer>;
}

/** Columns that lie one behind the other. */
class Blocks {
  readonly #blocks: Block[] = [];
  /** `#taken` counts the blocks that are in use, and `#used` is how much of the last one is filled. */
  #taken = 0;
  #used = 0;

  cut(length: number): PartColumn {
    let block = this.#blocks[this.#taken - 1];
    if (block === undefined || this.#used + length > block.values.length) {
      block = this.#next(length);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used += length;
    return { values: block.values.subarray(from, from + length), words: block.words, at: from * 2 };
  }

  #next(length: number): Block {
    const at = this.#taken++;
    const known = this.#blocks[at];
    if (known !== undefined && known.values.length >= length) return known;
    const values = new Float64Array(Math.max(length, nextBlockLength(this.bytes / 8)));
    const block = { values, words: new Uint32Array(values.buffer) };
    this.#blocks[at] = block;
    return block;
  }

  get bytes(): number {
    return this.#blocks.reduce((sum, { values }) => sum + values.byteLength, 0);
  }

  /** Merges the blocks into one for the next part, because mapping and clearing large blocks is expensive. */
  reuse(): void {
    const isSplit = this.#taken > 1;
    this.#taken = 0;
    this.#used = 0;
    if (!isSplit) return;
    const total = this.#blocks.reduce((sum, { values }) => sum + values.length, 0);
    if (total > unitedMax) return;
    this.#blocks.length = 0;
    this.#next(total + (total >> 2));
    this.#taken = 0;
  }
}

/** Columns of one length, and how many of them are in use. */
interface Pool {
  readonly columns: PartColumn[];
  taken: number;
}

export class PartMemory {
  readonly #long = new Blocks();
  readonly #short = new Blocks();
  #views = 0;
  /** By length. */
  readonly #pools: Pool[] = Array.from({ length: shortMax + 1 }, () => ({ columns: [], taken: 0 }));

  /** A column with arbitrary content, valid until `reuse`. */
  column(length: number): PartColumn {
    if (length > shortMax) return this.#long.cut(length);
    const pool = this.#pools[length] as Pool;
    const known = pool.columns[pool.taken++];
    if (known !== undefined) return known;
    const column = this.#short.cut(length);
    pool.columns.push(column);
    this.#views++;
    return column;
  }

  /** The capacity of all columns, and the views that are kept. */
  get bytes(): number {
    return this.#long.bytes + this.#short.bytes + this.#views * viewBytes;
  }

  /** Invalidates all columns that were handed out. */
  reuse(): void {
    this.#long.reuse();
    for (const pool of this.#pools) pool.taken = 0;
  }
}
