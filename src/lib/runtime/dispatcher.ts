/**
 * The scheduler. Ready actors wait in a queue that is drained in a microtask, so a message sent from an I/O callback
 * is handled in the same turn of the event loop. After a slice of a few milliseconds or some thousand turns, the rest
 * continues in `setImmediate`, so that neither a flood of messages nor a chain of asks starves sockets and timers.
 */
import type { Clock } from '../base/index.ts';

/** Something with a mailbox. */
export interface Runnable {
  /** Handles up to `messagesMax` messages; true when it wants another turn. */
  runTurn(messagesMax: number): boolean;
  /** Told after a turn how long it took; answers the size of its next turn. */
  turnTook(elapsedMs: number): void;
  /** Messages that its next turn may handle. */
  readonly turnMessages: number;
  /** Kinds take turns, and so do the runnables of one kind. */
  readonly kind: string;
}

/** Takes runnables that are ready. The deterministic one is in testing/. */
export interface Scheduler {
  schedule(task: Runnable): void;
}

/** Wall time that actors may use in a row before I/O gets its turn. */
const sliceMsMax = 4;
/** Turns in a row before I/O gets its turn, however short they are. */
const sliceTurnsMax = 4096;

const turnMessagesMax = 256;
const slowTurnMs = 1;
const fastTurnMs = 0.25;

/** Slow actors get shorter turns: halves above 1 ms, doubles below 0.25 ms. */
export function nextTurnMessages(turnMessages: number, elapsedMs: number): number {
  if (elapsedMs > slowTurnMs) return Math.max(1, turnMessages >> 1);
  if (elapsedMs < fastTurnMs && turnMessages < turnMessagesMax) return turnMessages << 1;
  return turnMessages;
}

export class EventLoopScheduler implements Scheduler {
  readonly #clock: Clock;
  /** One queue for each kind, so that the one actor that applies shard tables never waits behind all shards and targets. */
  readonly #byKind = new Map<string, RunQueue<Runnable>>();
  /** The queues that are not empty. */
  readonly #ready = new RunQueue<RunQueue<Runnable>>();
  #armed = false;
  #usedMs = 0;
  #usedTurns = 0;
  readonly #drain = (): void => this.#run();
  /** Each turn of the event loop has a new slice. Otherwise its end would fall between actors whose writes could go together. */
  readonly #renew = (): void => {
    const wasSpent = this.#isSpent;
    this.#usedMs = 0;
    this.#usedTurns = 0;
    if (wasSpent && this.#armed) this.#run();
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  schedule(task: Runnable): void {
    this.#push(task);
    if (!this.#armed) this.#arm();
  }

  #arm(): void {
    this.#armed = true;
    if (!this.#isSpent) queueMicrotask(this.#drain);
  }

  get #isSpent(): boolean {
    return this.#usedMs >= sliceMsMax || this.#usedTurns >= sliceTurnsMax;
  }

  #run(): void {
    let beforeMs = this.#clock.monotonicMs();
    try {
      while (this.#ready.size > 0) {
        if (this.#usedTurns++ === 0) setImmediate(this.#renew);
        const task = this.#shift();
        const more = task.runTurn(task.turnMessages);
        const afterMs = this.#clock.monotonicMs();
        task.turnTook(afterMs - beforeMs);
        this.#usedMs += afterMs - beforeMs;
        beforeMs = afterMs;
        if (more) this.#push(task);
        if (this.#isSpent) break;
      }
    } finally {
      this.#armed = false;
      if (this.#ready.size > 0) this.#arm();
    }
  }

  #push(task: Runnable): void {
    let queue = this.#byKind.get(task.kind);
    if (queue === undefined) {
      queue = new RunQueue();
      this.#byKind.set(task.kind, queue);
    }
    if (queue.size === 0) this.#ready.push(queue);
    queue.push(task);
  }

  #shift(): Runnable {
    const queue = this.#ready.shift();
    const task = queue.shift();
    if (queue.size > 0) this.#ready.push(queue);
    return task;
  }
}

/** A ring; grows with the number of ready actors, each of which stands in it at most once. */
class RunQueue<T> {
  #queue: (T | undefined)[] = new Array(64);
  #mask = 63;
  #head = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  push(task: T): void {
    if (this.#size > this.#mask) this.#grow();
    this.#queue[(this.#head + this.#size) & this.#mask] = task;
    this.#size++;
  }

  shift(): T {
    const task = this.#queue[this.#head] as T;
    this.#queue[this.#head] = undefined;
    this.#head = (this.#head + 1) & this.#mask;
    this.#size--;
    return task;
  }

  #grow(): void {
    const capacity = this.#mask + 1;
    const queue = new Array<T | undefined>(capacity * 2);
    for (let i = 0; i < this.#size; i++) queue[i] = this.#queue[(this.#head + i) & this.#mask];
    this.#queue = queue;
    this.#head = 0;
    this.#mask = capacity * 2 - 1;
  }
}
