/**
 * Long work (evaluating a query, merging partial results, encoding a response, parsing a large scrape) yields to the
 * event loop regularly, so that deadlines and cancellations are noticed, and scrapes and rules stay on schedule.
 */
import type { Clock } from './clock.ts';

/** Each message, socket read and disk write of a scrape or a rule waits up to one slice, and there are dozens in a row. */
const sliceMs = 2;
/** After this many turns a rank leaves one to those behind it, so that nothing starves. */
const streakMax = 3;
/** Urgent work is followed by many messages, and by the next rule. Old work rests so long, to delay none of them. */
const restMs = 25;
/** Old work rests for at most this share of the time, and saves up at most `restCreditMaxMs`. */
const restShare = 0.5;
const restCreditMaxMs = 2_000;
/** A slice can overrun by far. Ingestion that has waited for one runs as long afterwards, up to this time. */
const repaidMaxMs = 100;

/** The lowest rank runs next. */
const Rank = { ingestion: 0, urgent: 1, new: 2, young: 3, old: 4 } as const;
type Rank = (typeof Rank)[keyof typeof Rank];

/** By the slices that work has had, so that small queries overtake heavy ones. */
function rankAfter(slices: number): Rank {
  if (slices < 2) return Rank.new;
  return slices < 20 ? Rank.young : Rank.old;
}

interface Queue {
  readonly waiting: (() => void)[];
  streak: number;
}

/** All work that has paused in one thread. Other events come in after every slice, however many are waiting. */
class Turns {
  readonly #clock: Clock;
  readonly #queues = Object.values(Rank).map((): Queue => ({ waiting: [], streak: 0 }));
  #waiting = 0;
  #sharedTurn: Promise<void> | undefined;
  /** The end of the slice shared by all work that began in this turn of the event loop. */
  #sharedEndMs: number | undefined;
  #restEndMs = Number.NEGATIVE_INFINITY;
  /** The time from which the credit for rests has accrued. */
  #creditSinceMs = Number.NEGATIVE_INFINITY;
  /** When the last slice began, if ingestion had to wait for it. */
  #overtakenMs: number | undefined;
  #repaidUntilMs = Number.NEGATIVE_INFINITY;
  /** When the last slice began, if it was urgent. */
  #urgentSinceMs: number | undefined;
  /** Small work that has waited for a long urgent slice goes first until this time. */
  #owedUntilMs = Number.NEGATIVE_INFINITY;
  /** Long work goes first until this time. */
  #hurriedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** When the first slice of new work ends. A burst of queries must not run a whole first slice each, back to back. */
  firstSliceEndMs(): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#waiting > 0) return nowMs;
    if (this.#clock.soon === undefined) return nowMs + sliceMs;
    if (this.#sharedEndMs === undefined) this.#clock.soon(this.#endShared);
    this.#sharedEndMs ??= nowMs + sliceMs;
    return this.#sharedEndMs;
  }

  /** When the first slice of urgent work ends. Old work rests from now on, as far as the credit allows. */
  urgentSliceEndMs(): number {
    const nowMs = this.#clock.monotonicMs();
    const addedMs = Math.min(restMs, nowMs + restMs - this.#restEndMs);
    const sinceMs = Math.max(this.#creditSinceMs, nowMs - restCreditMaxMs / restShare) + addedMs / restShare;
    // Virtual clocks have no turns of the event loop, and work takes no time on them.
    if (this.#clock.soon !== undefined && sinceMs <= nowMs) {
      this.#creditSinceMs = sinceMs;
      this.#restEndMs = nowMs + restMs;
    }
    return nowMs + sliceMs;
  }

  readonly #endShared = (): void => {
    this.#sharedEndMs = undefined;
  };

  /** Within a rank, resolves in the order of the calls. */
  next(rank: Rank): Promise<void> {
    if (this.#waiting++ === 0) this.#arm();
    return new Promise((resolve) => this.#queues[rank]?.waiting.push(resolve));
  }

  nextShared(): Promise<void> {
    this.#sharedTurn ??= this.next(Rank.urgent).then(() => {
      this.#sharedTurn = undefined;
    });
    return this.#sharedTurn;
  }

  hurry(): void {
    this.#hurriedUntilMs = this.#clock.monotonicMs() + repaidMaxMs;
  }

  #arm(): void {
    const { soon } = this.#clock;
    if (soon === undefined) this.#clock.after(0, this.#give);
    // The extra turn lets what the last slice has deferred, such as posting messages, run before the next slice.
    else soon(() => soon(this.#give));
  }

  /** Repays small work for its wait behind a long urgent slice. By turns alone, a query would get 2 ms for every three slices of 50 ms. */
  #owedQueue(nowMs: number): Queue | undefined {
    const tookMs = nowMs - (this.#urgentSinceMs ?? nowMs);
    if (tookMs > streakMax * sliceMs && nowMs >= this.#repaidUntilMs)
      this.#owedUntilMs = nowMs + Math.min(tookMs, repaidMaxMs);
    if (nowMs >= this.#owedUntilMs) return undefined;
    return this.#queues.slice(Rank.new, Rank.old).find(({ waiting }) => waiting.length > 0);
  }

  readonly #give = (): void => {
    const nowMs = this.#clock.monotonicMs();
    if (this.#overtakenMs !== undefined)
      this.#repaidUntilMs = nowMs + Math.min(nowMs - this.#overtakenMs, repaidMaxMs);
    const ingestion = this.#queues[Rank.ingestion];
    const isHurried = nowMs < this.#hurriedUntilMs;
    const resting = nowMs < this.#restEndMs && !isHurried ? this.#queues[Rank.old] : undefined;
    const queues = this.#queues.filter((queue) => queue.waiting.length > 0 && queue !== resting);
    if (queues.length === 0) {
      this.#clock.after(1, this.#give);
      return;
    }
    const owed = isHurried ? queues.at(-1) : this.#owedQueue(nowMs);
    const chosen =
      owed ??
      queues.find((queue, i) => {
        if (i === queues.length - 1 || (queue === ingestion && nowMs < this.#repaidUntilMs)) return true;
        queue.streak = (queue.streak + 1) % (streakMax + 1);
        return queue.streak > 0;
      });
    this.#overtakenMs = queues[0] === ingestion && chosen !== ingestion ? nowMs : undefined;
    const isUrgent = chosen === ingestion || chosen === this.#queues[Rank.urgent];
    this.#urgentSinceMs = isUrgent && this.#waiting > 1 ? nowMs : undefined;
    if (--this.#waiting > 0) this.#arm();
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

/** Lets the work with the lowest priority run first for 100 ms. A paused query can release its memory only when it runs. */
export function hurryLongWork(clock: Clock): void {
  turnsOf(clock).hurry();
}

/** For brief urgent work: all that wait go on in the same turn, so the requests that they send share packets. */
export function sharedTurn(clock: Clock): Promise<void> {
  return turnsOf(clock).nextShared();
}

/** The slices of work whose caller decides how it waits for its turn. A `breathe` that rejects ends the work. */
interface Slicing {
  readonly sliceMs: number;
  readonly breathe: () => Promise<void>;
}

export class Pace {
  readonly #clock: Clock;
  readonly #control: AbortSignal | Slicing;
  readonly isUrgent: boolean;
  #sliceEndMs: number;
  #slices = 0;
  #urgentRank: Rank = Rank.urgent;
  #sharedPause: Promise<void> | undefined;

  /** Urgent work has a schedule to keep: scrapes, writes and rules. It goes ahead of all other work. */
  constructor(clock: Clock, signal: AbortSignal, isUrgent?: boolean);
  constructor(clock: Clock, slicing: Slicing);
  constructor(clock: Clock, control: AbortSignal | Slicing, isUrgent = false) {
    this.#clock = clock;
    this.#control = control;
    this.isUrgent = isUrgent;
    if ('breathe' in control) this.#sliceEndMs = clock.monotonicMs() + control.sliceMs;
    else this.#sliceEndMs = isUrgent ? turnsOf(clock).urgentSliceEndMs() : turnsOf(clock).firstSliceEndMs();
  }

  /** Goes ahead of rules too, however many are running: a late rule still finds its samples, but a missed scrape is lost. */
  static ofIngestion(clock: Clock, signal: AbortSignal = new AbortController().signal): Pace {
    const pace = new Pace(clock, signal, true);
    pace.#urgentRank = Rank.ingestion;
    return pace;
  }

  /** Whether the slice is used up; then `pause` is due. */
  get due(): boolean {
    return this.#clock.monotonicMs() >= this.#sliceEndMs;
  }

  /** Rejects with the signal's reason. */
  async pause(): Promise<void> {
    const control = this.#control;
    if ('breathe' in control) await control.breathe();
    else {
      await turnsOf(this.#clock).next(this.isUrgent ? this.#urgentRank : rankAfter(this.#slices++));
      control.throwIfAborted();
    }
    this.#sliceEndMs = this.#clock.monotonicMs() + ('breathe' in control ? control.sliceMs : sliceMs);
    this.#sharedPause = undefined;
  }

  /** Undefined within the slice. Concurrent callers share one pause, and the slice after it. */
  pauseIfDue(): Promise<void> | undefined {
    if (!this.due) return undefined;
    this.#sharedPause ??= this.pause();
    return this.#sharedPause;
  }
}
