/**
 * Starts the parts that one entry has for one sender in the order in which it cut them. A later part would otherwise overtake one
 * that waits for its labels, travels in chunks or is stored in pieces, whose samples would then be out of order.
 */
import type { Clock, Timer } from '../../../lib/base/index.ts';

/**
 * How long a part keeps its place, however it spends that time, so that the waits behind a slow shard do not add up. The entry of
 * a part that has not arrived may have stopped. A part that loses its place is stored behind those that overtake it.
 */
const holdMaxMs = 2_000;
/** Beyond this, idle queues are forgotten. */
const queuesMax = 4_096;

export interface PartNumber {
  /** Random per worker start. */
  readonly entry: number;
  /** Counts the entry's parts, from 1. */
  readonly own: number;
  /** The sender's part before it for the same worker, if that has no response yet. Otherwise 0. */
  readonly previous: number;
}

export interface Turn {
  /** Undefined once no earlier part waits, or the turn has ended. */
  readonly ready: Promise<void> | undefined;
  /** Whether a later part has started. */
  readonly isOvertaken: boolean;
  /** Call it when the part is handed to its shards. */
  start(): void;
  /** Lets the next part start. Further calls do nothing. */
  end(): void;
  /** Ends the turn `holdMaxMs` after the first call. A part that starts at once needs no timer. */
  hold(): void;
}

class Queue {
  /** By number. */
  readonly turns: QueuedTurn[] = [];
  lastStarted = 0;
  lastEnded = 0;
}

class QueuedTurn implements Turn {
  readonly number: number;
  readonly #queue: Queue;
  readonly #clock: Clock;
  #first: PromiseWithResolvers<void> | undefined;
  #expiry: Timer | undefined;
  #isEnded = false;

  constructor(number: number, queue: Queue, clock: Clock) {
    this.number = number;
    this.#queue = queue;
    this.#clock = clock;
    queue.turns.splice(queue.turns.findLastIndex((turn) => turn.number <= number) + 1, 0, this);
  }

  get ready(): Promise<void> | undefined {
    if (this.#isEnded || this.#queue.turns[0] === this) return undefined;
    this.hold();
    this.#first ??= Promise.withResolvers();
    return this.#first.promise;
  }

  get isOvertaken(): boolean {
    return this.#queue.lastStarted > this.number;
  }

  start(): void {
    this.#queue.lastStarted = Math.max(this.#queue.lastStarted, this.number);
  }

  hold(): void {
    if (!this.#isEnded) this.#expiry ??= this.#clock.after(holdMaxMs, () => this.end());
  }

  end(): void {
    if (this.#isEnded) return;
    const { turns } = this.#queue;
    this.#isEnded = true;
    this.#expiry?.cancel();
    this.#first?.resolve();
    turns.splice(turns.indexOf(this), 1);
    this.#queue.lastEnded = Math.max(this.#queue.lastEnded, this.number);
    const [next] = turns;
    if (next !== undefined) next.#first?.resolve();
  }
}

export class PartOrder {
  readonly #clock: Clock;
  readonly #queues = new Map<string, Queue>();
  /** Numbers the parts that come without one. */
  #lastOwn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The turn of a part that has arrived. One without a number goes behind the others that have none. */
  enter(senderKey: string, number?: PartNumber): Turn {
    const queue = this.#queueOf(`${number?.entry} ${senderKey}`);
    if (number === undefined) return new QueuedTurn(++this.#lastOwn, queue, this.#clock);
    const { own, previous } = number;
    const turnOf = (wanted: number): QueuedTurn | undefined =>
      queue.turns.find((turn) => turn.number === wanted);
    const hasOvertaken = previous > queue.lastEnded && turnOf(previous) === undefined;
    if (hasOvertaken) new QueuedTurn(previous, queue, this.#clock).hold();
    return turnOf(own) ?? new QueuedTurn(own, queue, this.#clock);
  }

  #queueOf(key: string): Queue {
    const known = this.#queues.get(key);
    if (known !== undefined) return known;
    if (this.#queues.size >= queuesMax)
      for (const [other, { turns }] of this.#queues) if (turns.length === 0) this.#queues.delete(other);
    const queue = new Queue();
    this.#queues.set(key, queue);
    return queue;
  }
}
