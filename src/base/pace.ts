/**
 * Long work (evaluating a query, joining what places sent, making an answer, reading a large exposition) lets other events
 * in from time to time, so that a deadline and a cancellation are noticed, and scrapes and rules stay on schedule.
 */
import type { Clock } from './clock.ts';

/** Each message, socket read and disk write of a scrape or a rule waits up to one slice, and there are dozens in a row. */
const sliceMs = 2;
/** Work goes ahead of longer work for this many slices, so that small queries overtake heavy ones. */
const youngSlices = 10;
/** A rank that has been passed over this often gets the next turn, so that nothing starves. */
const passesMax = 3;

/** Who gets the next turn: the lowest. */
const Rank = { urgent: 0, young: 1, old: 2 } as const;
type Rank = (typeof Rank)[keyof typeof Rank];

/** All work that has paused in one thread. Other events come in after every slice, however many are waiting. */
class Turns {
  readonly #clock: Clock;
  readonly #queues = Object.values(Rank).map(() => ({ waiting: [] as (() => void)[], passes: 0 }));
  waiting = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Within a rank, resolves in the order of the calls. */
  next(rank: Rank): Promise<void> {
    if (this.waiting++ === 0) this.#arm();
    return new Promise((resolve) => this.#queues[rank]?.waiting.push(resolve));
  }

  #arm(): void {
    const { soon } = this.#clock;
    if (soon === undefined) this.#clock.after(0, this.#give);
    // The extra turn lets what the last slice has deferred, such as posting messages, run before the next slice.
    else soon(() => soon(this.#give));
  }

  readonly #give = (): void => {
    const queues = this.#queues.filter(({ waiting }) => waiting.length > 0);
    const chosen = queues.find(({ passes }) => passes >= passesMax) ?? queues[0];
    for (const queue of queues) queue.passes = queue === chosen ? 0 : queue.passes + 1;
    if (--this.waiting > 0) this.#arm();
    chosen?.waiting.shift()?.();
  };
}

const turnsByClock = new WeakMap<Clock, Turns>();

function turnsOf(clock: Clock): Turns {
  const turns = turnsByClock.get(clock) ?? new Turns(clock);
  turnsByClock.set(clock, turns);
  return turns;
}

/** For work that measures its own slices: resolves when it may run the next one. */
export function nextTurn(clock: Clock): Promise<void> {
  return turnsOf(clock).next(Rank.young);
}

export class Pace {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #isUrgent: boolean;
  #sliceEndMs: number;
  #slices = 0;

  /** Urgent work has a schedule to keep: scrapes, writes and rules. It goes ahead of all other work. */
  constructor(clock: Clock, signal: AbortSignal, isUrgent = false) {
    this.#clock = clock;
    this.#signal = signal;
    this.#isUrgent = isUrgent;
    // Otherwise a burst of new queries would run their first slices back to back.
    const mustQueue = !isUrgent && (turnsByClock.get(clock)?.waiting ?? 0) > 0;
    this.#sliceEndMs = clock.monotonicMs() + (mustQueue ? 0 : sliceMs);
  }

  /** Whether the slice is used up; then `pause` is due. */
  get due(): boolean {
    return this.#clock.monotonicMs() >= this.#sliceEndMs;
  }

  /** Rejects with the signal's reason. */
  async pause(): Promise<void> {
    const ordinary = this.#slices++ < youngSlices ? Rank.young : Rank.old;
    await turnsOf(this.#clock).next(this.#isUrgent ? Rank.urgent : ordinary);
    this.#signal.throwIfAborted();
    this.#sliceEndMs = this.#clock.monotonicMs() + sliceMs;
  }
}
