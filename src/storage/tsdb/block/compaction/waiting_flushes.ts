/** Flushes that are queued behind other changes of a shard's blocks. A compaction runs them between two of its series. */
export class WaitingFlushes {
  readonly #waiting = new Set<() => Promise<void>>();

  get size(): number {
    return this.#waiting.size;
  }

  /** Runs `flush` once: in the turn that `enqueue` gives it, or earlier through `runNext`. */
  add<T>(flush: () => Promise<T>, enqueue: (change: () => Promise<void>) => Promise<void>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const run = async (): Promise<void> => {
        if (this.#waiting.delete(run)) await flush().then(resolve, reject);
      };
      this.#waiting.add(run);
      enqueue(run).catch((error: unknown) => {
        this.#waiting.delete(run);
        reject(error);
      });
    });
  }

  /**
   * A failure goes to the caller of `add`. After a failed write the flush needs a turn of its own, in which the catalog is
   * read again, so this throws to end the compaction.
   */
  async runNext(hasWriteFailed: boolean): Promise<void> {
    if (hasWriteFailed)
      throw new Error('a compaction was cancelled so that a flush can follow a failed write');
    await this.#waiting.values().next().value?.();
  }
}
