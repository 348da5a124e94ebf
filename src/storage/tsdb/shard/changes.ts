/**
 * Serializes changes to a shard's blocks, and holds them back during a full read: samples flushed between reading the
 * blocks and reading the head would be in neither.
 */
export class Changes {
  #last: Promise<unknown> = Promise.resolve();
  readonly #readers = new Set<() => void>();
  #hasEnded = false;

  /** Runs a change after earlier changes and readers are done. */
  make(change: () => Promise<void>): Promise<void> {
    const result = this.#last.then(change, change);
    // The caller hears of a failure; the next change begins either way.
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Resolves when no change is under way; none begins until the returned function is called. */
  async read(): Promise<() => void> {
    const entered = Promise.withResolvers<void>();
    const left = Promise.withResolvers<void>();
    void this.make(() => {
      entered.resolve();
      return left.promise;
    });
    await entered.promise;
    this.#readers.add(left.resolve);
    if (this.#hasEnded) left.resolve();
    return () => {
      left.resolve();
      this.#readers.delete(left.resolve);
    };
  }

  /** Changes stop waiting for readers, whose consumers may never read on. */
  endReading(): void {
    this.#hasEnded = true;
    for (const leave of this.#readers) leave();
  }

  /** Resolves when all changes that were asked for are made. */
  async settled(): Promise<void> {
    await this.#last;
  }
}
