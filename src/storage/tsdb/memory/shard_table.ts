/**
 * What the head knows about each shard. Numbers that appending touches stand in one array, a cache line per shard; the
 * rest is an object that comes with the shard's first series, so that an empty shard costs 64 bytes.
 *
 * An append finds its shard's "hot" block range and epoch nearly always as the last one left them, and then has neither to
 * look at the floor nor to note that there are samples of that block range and epoch: three comparisons in place of both.
 */
import type { HeadCut } from './head_cut.ts';
import type { OutOfOrderSamples } from './out_of_order_samples.ts';
import { SlotList } from './postings.ts';

/** Places in a shard's cells. */
export const Cell = {
  /** Older samples were flushed or never taken. */
  floorMs: 0,
  /** Samples in `[hotFromMs, hotToMs)` under `hotEpoch` are at or above the floor, in a block that is noted. */
  hotFromMs: 1,
  hotToMs: 2,
  hotEpoch: 3,
  /** All that are held. */
  samples: 4,
  /** Covers samples at or above the floor. */
  newestMs: 5,
  oldestMs: 6,
  /** Out-of-order samples that are older than the floor. */
  outOfOrder: 7,
} as const;
export const cellBits = 3;
const cellsPerShard = 1 << cellBits;
const shardsMin = 16;
/** After more changes than a sixteenth of a shard's series, matching anew costs no more than applying them. */
const recentChangesMin = 64;
const recentChangesMax = 8192;
/** An `OutOfOrderSamples` has three typed arrays, which grow by doubling. */
const outOfOrderBytes = { series: 800, sample: 36 } as const;

export class ShardState {
  readonly slots: SlotList = new SlotList();
  /** By slot; few series have any. */
  readonly outOfOrder: Map<number, OutOfOrderSamples> = new Map();
  /** Out-of-order samples of a cut that is not dropped yet. */
  readonly frozen: Map<number, OutOfOrderSamples> = new Map();
  /** Epochs of in-order samples by the start of their block; a deletion may leave more than there are. */
  readonly blocks: Map<number, Set<number>> = new Map();
  /** Series that were taken out and still stand in lists of the index. */
  readonly gone: number[] = [];
  /** Those of them that the last sweep has still to give back. */
  sweeping: number[] = [];
  /** Both together. */
  goneCount = 0;
  /** Counts the series that came and those that left. */
  changes = 0;
  /** The latest of those changes: the slot of a series that came, or its complement (`~slot`) for one that left. */
  #recent: number[] = [];
  /** Counts the times that slots were given back. */
  generation = 0;
  /** The oldest or newest time may be outdated, and must be recomputed before use. */
  timesAreStale = false;
  newestIsStale = false;
  /** The last one, while it is not dropped. */
  cut: HeadCut | undefined;

  noteChange(change: number): void {
    this.changes++;
    const keptCount = Math.min(recentChangesMax, recentChangesMin + (this.slots.count >> 4));
    if (this.#recent.push(change) > 2 * keptCount) this.#recent = this.#recent.slice(-keptCount);
  }

  /** The changes since `changes` had this value. Undefined if they are no longer known. */
  changesSince(changes: number): number[] | undefined {
    const from = this.#recent.length - (this.changes - changes);
    return from < 0 ? undefined : this.#recent.slice(from);
  }

  /** Whether samples that came in order may lie below the floor. The cut of a WAL replay is mostly empty. */
  get hasCutSamples(): boolean {
    if (this.cut === undefined) return false;
    for (const startMs of this.blocks.keys()) if (startMs < this.cut.floorMs) return true;
    return false;
  }
}

export class ShardTable {
  /** `cells[(shard << cellBits) + Cell.x]`; replaced when it grows. */
  cells: Float64Array = emptyCells(0);
  readonly #states = new Map<number, ShardState>();
  readonly #blockRangeMs: number;

  /** `blockRangeMs`: the length of the blocks that are noted. */
  constructor(blockRangeMs: number) {
    this.#blockRangeMs = blockRangeMs;
  }

  find(shard: number): ShardState | undefined {
    return this.#states.get(shard);
  }

  shards(): Iterable<number> {
    return this.#states.keys();
  }

  /** An estimate of the memory that the shard's samples below the floor take. */
  outOfOrderBytes(shard: number): number {
    const samples = this.get(shard, Cell.outOfOrder);
    const series = Math.min(samples, this.find(shard)?.outOfOrder.size ?? 0);
    return series * outOfOrderBytes.series + samples * outOfOrderBytes.sample;
  }

  /** The shard's state, made if need be. */
  open(shard: number): ShardState {
    let state = this.#states.get(shard);
    if (state === undefined) {
      state = new ShardState();
      this.#states.set(shard, state);
      this.#reserve(shard);
    }
    return state;
  }

  get(shard: number, cell: number): number {
    return this.cells[(shard << cellBits) + cell] ?? (initial[cell] as number);
  }

  set(shard: number, cell: number, value: number): void {
    this.#reserve(shard);
    this.cells[(shard << cellBits) + cell] = value;
  }

  /** The shard must be open. */
  add(shard: number, cell: number, more: number): void {
    const at = (shard << cellBits) + cell;
    this.cells[at] = (this.cells[at] as number) + more;
  }

  /** Widens the range of the shard's samples at or above the floor. */
  cover(shard: number, oldestMs: number, newestMs: number): void {
    this.set(shard, Cell.oldestMs, Math.min(this.get(shard, Cell.oldestMs), oldestMs));
    this.set(shard, Cell.newestMs, Math.max(this.get(shard, Cell.newestMs), newestMs));
  }

  /** As `enter`, and costs nothing while both are hot. */
  enters(shard: number, timeMs: number, epoch: number): boolean {
    const at = shard << cellBits;
    const { cells } = this;
    const isHot =
      timeMs >= (cells[at + Cell.hotFromMs] as number) &&
      timeMs < (cells[at + Cell.hotToMs] as number) &&
      epoch === cells[at + Cell.hotEpoch];
    return isHot || this.enter(shard, timeMs, epoch);
  }

  /** Notes a sample of that time and epoch, and makes both hot; false when it is older than the floor. */
  enter(shard: number, timeMs: number, epoch: number): boolean {
    const floorMs = this.get(shard, Cell.floorMs);
    if (timeMs < floorMs) return false;
    const { blocks } = this.open(shard);
    const startMs = Math.floor(timeMs / this.#blockRangeMs) * this.#blockRangeMs;
    const epochs = blocks.get(startMs);
    if (epochs === undefined) blocks.set(startMs, new Set([epoch]));
    else epochs.add(epoch);
    this.set(shard, Cell.hotFromMs, Math.max(floorMs, startMs));
    this.set(shard, Cell.hotToMs, startMs + this.#blockRangeMs);
    this.set(shard, Cell.hotEpoch, epoch);
    return true;
  }

  /**
   * Notes that there may be samples of an epoch in the block that begins at `startMs`, if any of it is above the
   * floor.
   */
  noteBlock(shard: number, startMs: number, epoch: number): void {
    const floorMs = this.get(shard, Cell.floorMs);
    if (startMs + this.#blockRangeMs > floorMs) this.enter(shard, Math.max(startMs, floorMs), epoch);
  }

  /** Never lowers it. */
  raiseFloor(shard: number, floorMs: number): void {
    if (floorMs <= this.get(shard, Cell.floorMs)) return;
    this.set(shard, Cell.floorMs, floorMs);
    if (this.get(shard, Cell.newestMs) < floorMs) this.set(shard, Cell.newestMs, Number.NEGATIVE_INFINITY);
    if (this.get(shard, Cell.oldestMs) < floorMs) {
      // Newer samples count from here on; older ones do when the times are looked up, or what is below is dropped.
      this.set(shard, Cell.oldestMs, Number.POSITIVE_INFINITY);
      this.#markStale(shard);
    }
    this.#cool(shard);
  }

  /**
   * Records the range that a scan of all the shard's series found from a floor on; no effect if the floor is higher
   * now.
   */
  noteOldest(shard: number, floorMs: number, oldestMs: number): void {
    const state = this.#states.get(shard);
    if (state === undefined || this.get(shard, Cell.floorMs) !== floorMs || state.newestIsStale) return;
    this.set(shard, Cell.oldestMs, Math.min(oldestMs, this.get(shard, Cell.oldestMs)));
    state.timesAreStale = false;
  }

  /** Samples were deleted. */
  staleTimes(shard: number): void {
    this.#markStale(shard);
    const state = this.#states.get(shard);
    if (state !== undefined) state.newestIsStale = true;
  }

  /** Blocks that are older than `timeMs` have no samples in order any more. */
  forgetBlocks(shard: number, timeMs: number): void {
    const blocks = this.#states.get(shard)?.blocks ?? [];
    for (const [startMs] of blocks)
      if (startMs + this.#blockRangeMs <= timeMs) this.#states.get(shard)?.blocks.delete(startMs);
  }

  #markStale(shard: number): void {
    const state = this.#states.get(shard);
    if (state !== undefined) state.timesAreStale = true;
  }

  /** The next append to the shard looks at floor, block and epoch. */
  #cool(shard: number): void {
    this.set(shard, Cell.hotFromMs, Number.POSITIVE_INFINITY);
  }

  /** Forgets everything about the shard. */
  close(shard: number): void {
    this.#states.delete(shard);
    const at = shard << cellBits;
    if (at < this.cells.length) this.cells.set(initial, at);
  }

  numbers(): IterableIterator<number> {
    return this.#states.keys();
  }

  get heldBytes(): number {
    let bytes = this.cells.byteLength;
    for (const { slots } of this.#states.values()) bytes += slots.heldBytes;
    return bytes;
  }

  #reserve(shard: number): void {
    const shards = this.cells.length >> cellBits;
    if (shard < shards) return;
    const cells = emptyCells(Math.max(shardsMin, shard + 1, Math.min(shards * 2, shard * 2)));
    cells.set(this.cells);
    this.cells = cells;
  }
}

const initial = Float64Array.of(
  Number.NEGATIVE_INFINITY,
  Number.POSITIVE_INFINITY,
  Number.NEGATIVE_INFINITY,
  0,
  0,
  Number.NEGATIVE_INFINITY,
  Number.POSITIVE_INFINITY,
  0,
);

function emptyCells(shards: number): Float64Array {
  const cells = new Float64Array(shards * cellsPerShard);
  for (let at = 0; at < cells.length; at += cellsPerShard) cells.set(initial, at);
  return cells;
}
