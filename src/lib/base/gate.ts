/** A semaphore with a bounded queue that is fair between callers, and first in, first out for each. */
import { FairPool } from './fair_pool.ts';

export interface GateOptions {
  /**
   * The maximum number of concurrent entries. Beyond it, only callers that hold few may enter. 0 means no
   * limit.
   */
  readonly max: number;
  /**
   * The queue length per caller. Once the total reaches `fullQueuesMax` times this, the callers with the
   * longest queues are refused.
   */
  readonly waitingMax: number;
  /** Creates the error for a caller that finds the queue full. */
  readonly whenFull: (caller: string) => Error;
}

const fullQueuesMax = 10;

export class Gate {
  readonly #options: GateOptions;
  /** By caller; the one that was admitted longest ago comes first. */
  readonly #queues = new Map<string, Set<() => void>>();
  readonly #entries = new FairPool<string>();
  readonly #waiting = new FairPool<object>();

  constructor(options: GateOptions) {
    this.#options = options;
  }

  get inside(): number {
    return this.#entries.used;
  }

  /** The number of entries, inside and waiting. */
  get size(): number {
    return this.inside + this.#waiting.used;
  }

  /** Enters if no waiting is needed, and returns whether it did. */
  tryEnter(caller = ''): boolean {
    if (!this.#admits(caller)) return false;
    this.#count(caller, 1);
    return true;
  }

  /** Call `leave` once after it resolves. Rejects with `whenFull`'s error, or with the signal's reason. */
  async enter(signal: AbortSignal, caller = ''): Promise<void> {
    signal.throwIfAborted();
    if (this.tryEnter(caller)) return;
    const { waitingMax, whenFull } = this.#options;
    const queue = this.#queues.get(caller) ?? new Set();
    const waiter = {};
    if (
      queue.size >= waitingMax ||
      !this.#waiting.take({ limit: waitingMax * fullQueuesMax }, waiter, caller)
    )
      throw whenFull(caller);
    await new Promise<void>((resolve, reject) => {
      const dequeue = (): void => {
        signal.removeEventListener('abort', onAbort);
        queue.delete(wake);
        this.#waiting.delete(waiter);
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
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** Admits the waiting callers with the fewest entries. */
  leave(caller = ''): void {
    this.#count(caller, -1);
    const entries = (one: string): number => this.#entries.sizeOf(one);
    for (;;) {
      let next: string | undefined;
      for (const one of this.#queues.keys())
        if (next === undefined || entries(one) < entries(next)) next = one;
      const queue = next === undefined ? undefined : this.#queues.get(next);
      if (next === undefined || queue === undefined || !this.tryEnter(next)) return;
      this.#queues.delete(next);
      this.#queues.set(next, queue);
      queue.values().next().value?.();
    }
  }

  #admits(caller: string): boolean {
    const { max } = this.#options;
    return (
      max === 0 || this.#entries.admits({ limit: max }, caller, caller, this.#entries.sizeOf(caller) + 1)
    );
  }

  #count(caller: string, change: 1 | -1): void {
    const entries = this.#entries.sizeOf(caller) + change;
    if (entries > 0) this.#entries.set(caller, caller, entries);
    else this.#entries.delete(caller);
  }
}
