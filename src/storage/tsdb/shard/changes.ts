/** Runs changes of a shard one at a time. A change never waits for another node. */
export class Changes {
  #last: Promise<unknown> = Promise.resolve();

  make(change: () => Promise<void>): Promise<void> {
    const result = this.#last.then(change, change);
    // The caller hears of a failure; the next change begins either way.
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Resolves when all requested changes are made. */
  async settled(): Promise<void> {
    await this.#last;
  }
}
