/** Runs changes of a shard one at a time. A change never waits for another node. */
export class Changes {
  #last: Promise<unknown> = Promise.resolve();

  #refusal: Error | undefined;

  make(change: () => Promise<void>): Promise<void> {
    const run = (): Promise<void> => (this.#refusal === undefined ? change() : Promise.reject(this.#refusal));
    const result = this.#last.then(run, run);
    // The caller hears of a failure; the next change begins either way.
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Fails the changes that have not begun, and resolves when the running one has ended. */
  refuse(error: Error): Promise<void> {
    this.#refusal = error;
    return this.settled();
  }

  /** Resolves when all requested changes are made. */
  async settled(): Promise<void> {
    await this.#last;
  }
}
