/** A semaphore with a bounded queue that is fair between callers, and first in, first out for each. */

export interface GateOptions {
  /** Maximum number of holders; 0 means no limit. */
  readonly max: number;
  /** Per caller. All callers together may have `fullQueuesMax` times as many. */
  readonly waitingMax: number;
  /** Creates the error for a caller that finds the queue full. */
  readonly whenFull: () => Error;
}

const fullQueuesMax = 10;

export class Gate {
  readonly #options: GateOptions;
  /** By caller; the one that was admitted longest ago comes first. */
  readonly #queues = new Map<string, Set<() => void>>();
  readonly #holders = new Map<string, number>();
  #inside = 0;
  #waiting = 0;

  constructor(options: GateOptions) {
    this.#options = options;
  }

  get inside(): number {
    return this.#inside;
  }

  /** The number of holders and waiters. */
  get size(): number {
    return this.#inside + this.#waiting;
  }

  /** Enters if no waiting is needed, and returns whether it did. */
  tryEnter(caller = ''): boolean {
    const { max } = this.#options;
    if (max !== 0 && this.#inside >= max) return false;
    this.#count(caller, 1);
    return true;
  }

  /** Call `leave` once after it resolves. Rejects with `whenFull`'s error, or with the signal's reason. */
  async enter(signal: AbortSignal, caller = ''): Promise<void> {
    signal.throwIfAborted();
    if (this.tryEnter(caller)) return;
    const { waitingMax, whenFull } = this.#options;
    const queue = this.#queues.get(caller) ?? new Set();
    if (queue.size >= waitingMax || this.#waiting >= waitingMax * fullQueuesMax) throw whenFull();
    await new Promise<void>((resolve, reject) => {
      const dequeue = (): void => {
        signal.removeEventListener('abort', onAbort);
        queue.delete(wake);
        this.#waiting--;
        if (queue.size === 0) this.#queues.delete(caller);
      };
      const wake = (): void => {
        dequeue();
        resolve();
      };
      const onAbort = (): void => {
        dequeue();
        reject(signal.reason);
      };
      this.#queues.set(caller, queue.add(wake));
      this.#waiting++;
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** Admits the waiting caller with the fewest holders, counting the one that leaves. */
  leave(caller = ''): void {
    const holders = (one: string): number => this.#holders.get(one) ?? 0;
    let next: string | undefined;
    for (const one of this.#queues.keys()) if (next === undefined || holders(one) < holders(next)) next = one;
    this.#count(caller, -1);
    const queue = next === undefined ? undefined : this.#queues.get(next);
    if (next === undefined || queue === undefined) return;
    this.#queues.delete(next);
    this.#queues.set(next, queue);
    this.#count(next, 1);
    queue.values().next().value?.();
  }

  #count(caller: string, change: 1 | -1): void {
    const holders = (this.#holders.get(caller) ?? 0) + change;
    if (holders > 0) this.#holders.set(caller, holders);
    else this.#holders.delete(caller);
    this.#inside += change;
  }
}
