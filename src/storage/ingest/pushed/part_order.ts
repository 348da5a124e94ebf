/**
 * Makes the owner store parts in the order in which the entry worker cut them. There is one queue for each pair of
 * entry worker and sender. A part can be slow because it waits for missing labels, is transferred in chunks, or is
 * stored in pieces. Without the queue a later part would overtake it, and the slow part's samples would be out of
 * order.
 */
import type { Clock, Timer } from '../../../lib/base/index.ts';

/**
 * The longest time for which a part blocks the parts behind it. Its own wait in the queue counts too, so the waits
 * behind a slow shard do not add up. The limit also covers a part that never arrives because its entry worker has
 * stopped. After this time later parts go ahead, and the part is stored after them.
 */
const holdMaxMs = 2_000;
/** When there are this many queues, the empty ones are deleted. */
const queuesMax = 4_096;

export interface PartNumber {
  /** Identifies the entry worker. It is chosen at random when that worker starts. */
  readonly entry: number;
  /** This part's sequence number. The entry worker numbers all its parts, starting at 1. */
  readonly own: number;
  /** The number of the previous part with the same sender and owner. 0 if that part already has its response. */
  readonly previous: number;
}

export interface Turn {
  /**
   * Resolves when this part may start. Undefined if it may start now, because it is first in the queue or its turn has
   * ended.
   */
  readonly ready: Promise<void> | undefined;
  /** Whether a later part has started. */
  readonly isOvertaken: boolean;
  /** Call it when the part is handed to its shards. */
  start(): void;
  /** Removes this part from the queue, so that the next one can start. Further calls do nothing. */
  end(): void;
  /**
   * Starts the timer that ends the turn after `holdMaxMs`, unless it is running. A part that starts at once needs no
   * timer.
   */
  hold(): void;
}

class Queue {
  /** Sorted by part number. */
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
  /** The last number given to a part that this worker cut for itself. Such parts have no PartNumber. */
  #lastOwn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Adds a part to its queue. If the previous part has not arrived yet, a place is kept for it. Parts that this worker
   * cut for itself have no `number`, and wait in a separate queue in the order of the calls.
   */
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
