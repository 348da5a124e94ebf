/**
 * Starts the parts that one entry has for one sender in the order in which it cut them. A later part would otherwise overtake one
 * that waits for its labels, travels in chunks or is stored in pieces, whose samples would then be out of order.
 */
import type { Clock, Timer } from '../../../lib/base/index.ts';

/** How long a part that has not arrived, or is still being started, holds up the later ones. Its entry may have stopped. */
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
  /** Undefined once no earlier part waits. */
  readonly ready: Promise<void> | undefined;
  /** Lets the next part start. Further calls do nothing. */
  end(): void;
  /** Ends the turn after a while, unless the part arrives again before. */
  hold(): void;
}

class Queue {
  /** By number. */
  readonly turns: QueuedTurn[] = [];
  lastEnded = 0;
}

class QueuedTurn implements Turn {
  readonly number: number;
  readonly #queue: Queue;
  readonly #clock: Clock;
  #first: PromiseWithResolvers<void> | undefined;
  #expiry: Timer | undefined;

  constructor(number: number, queue: Queue, clock: Clock) {
    this.number = number;
    this.#queue = queue;
    this.#clock = clock;
    queue.turns.splice(queue.turns.findLastIndex((turn) => turn.number <= number) + 1, 0, this);
  }

  get ready(): Promise<void> | undefined {
    if (this.#queue.turns[0] === this) return undefined;
    this.#first ??= Promise.withResolvers();
    return this.#first.promise;
  }

  resume(): void {
    this.#expiry?.cancel();
  }

  hold(): void {
    this.#expiry?.cancel();
    if (this.#queue.turns.includes(this)) this.#expiry = this.#clock.after(holdMaxMs, () => this.end());
  }

  end(): void {
    const { turns } = this.#queue;
    const at = turns.indexOf(this);
    if (at < 0) return;
    this.#expiry?.cancel();
    turns.splice(at, 1);
    this.#queue.lastEnded = Math.max(this.#queue.lastEnded, this.number);
    const [next] = turns;
    if (next !== undefined) next.#first?.resolve();
  }
}

export class PartOrder {
  readonly #clock: Clock;
  readonly #queues = new Map<string, Queue>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The turn of a part that has arrived. One without a number goes behind the others that have none. */
  enter(senderKey: string, number?: PartNumber): Turn {
    const queue = this.#queueOf(`${number?.entry} ${senderKey}`);
    if (number === undefined) return new QueuedTurn(0, queue, this.#clock);
    const { own, previous } = number;
    const turnOf = (wanted: number): QueuedTurn | undefined =>
      queue.turns.find((turn) => turn.number === wanted);
    const hasOvertaken = previous > queue.lastEnded && turnOf(previous) === undefined;
    if (hasOvertaken) new QueuedTurn(previous, queue, this.#clock).hold();
    const turn = turnOf(own) ?? new QueuedTurn(own, queue, this.#clock);
    turn.resume();
    return turn;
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
