/** The part of a shard to flush: all samples older than a floor, as of when the floor was raised. */

/** The parts of a shard's state that show which blocks and epochs have samples. */
interface CutSource {
  readonly blocks: ReadonlyMap<number, Iterable<number>>;
  readonly frozen: ReadonlyMap<unknown, { forEach(note: (timeMs: number, epoch: number) => void): void }>;
}

/** A block with samples that were written under an epoch. */
export interface BlockPart {
  readonly startMs: number;
  readonly epoch: number;
}

export class HeadCut {
  readonly shard: number;
  readonly floorMs: number;
  /** The series that have samples in it, in the order of flushing, once they are sorted. */
  sorted: Uint32Array | undefined;
  readonly #state: CutSource;

  constructor(shard: number, floorMs: number, state: CutSource) {
    this.shard = shard;
    this.floorMs = floorMs;
    this.#state = state;
  }

  /**
   * The blocks of that length, a multiple of the head's, and the epochs of their samples, ascending. Where samples
   * were deleted there may be a block too many, which then is empty.
   */
  blocks(blockRangeMs: number): readonly BlockPart[] {
    const parts = new Map<number, Set<number>>();
    const note = (timeMs: number, epoch: number): void => {
      const startMs = Math.floor(timeMs / blockRangeMs) * blockRangeMs;
      const epochs = parts.get(startMs);
      if (epochs === undefined) parts.set(startMs, new Set([epoch]));
      else epochs.add(epoch);
    };
    for (const [startMs, epochs] of this.#state.blocks)
      if (startMs < this.floorMs) for (const epoch of epochs) note(startMs, epoch);
    for (const outOfOrder of this.#state.frozen.values()) outOfOrder.forEach(note);
    const list: BlockPart[] = [];
    for (const [startMs, epochs] of parts) for (const epoch of epochs) list.push({ startMs, epoch });
    return list.sort((a, b) => a.startMs - b.startMs || a.epoch - b.epoch);
  }
}
