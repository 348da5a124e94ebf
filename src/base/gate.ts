/** A semaphore with a bounded FIFO queue. */

export interface GateOptions {
  /** Maximum number of holders; 0 means no limit. */
  readonly max: number;
  readonly waitingMax: number;
  /** Creates the error for a caller that finds the queue full. */
  readonly whenFull: () => Error;
}

export class Gate {
  readonly #options: GateOptions;
  readonly #waiting = new Set<() => void>();
  #inside = 0;

  constructor(options: GateOptions) {
    this.#options = options;
  }

  get inside(): number {
    return this.#inside;
  }

  /** The number of holders and waiters. */
  get size(): number {
    return this.#inside + this.#waiting.size;
  }

  /** Enters if no waiting is needed, and returns whether it did. */
  tryEnter(): boolean {
    const { max } = this.#options;
    if (max !== 0 && this.#inside >= max) return false;
    this.#inside++;
    return true;
  }

  /** Call `leave` once after it resolves. Rejects with `whenFull`'s error, or with the signal's reason. */
  async enter(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.tryEnter()) return;
    const { waitingMax, whenFull } = this.#options;
    if (this.#waiting.size >= waitingMax) throw whenFull();
    await new Promise<void>((resolve, reject) => {
      const wake = (): void => {
        signal.removeEventListener('abort', onAbort);
        resolve();
      };
      const onAbort = (): void => {
        this.#waiting.delete(wake);
        reject(signal.reason);
      };
      this.#waiting.add(wake);
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** Admits the longest waiter. */
  leave(): void {
    const next = this.#waiting.values().next().value;
    if (next === undefined) {
      this.#inside--;
      return;
    }
    this.#waiting.delete(next);
    next();
  }
}
