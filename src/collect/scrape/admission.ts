/** Decides when a worker's scrapes are sent, and which jobs may take more memory. See docs/design/admission.md. */
import {
  type Capacity,
  type Clock,
  DelayWindow,
  Entrance,
  type EntranceObserver,
  endOfTurn,
  type MemoryUse,
  reclaimRoomFor,
  type Ticket,
  unlimitedMemory,
} from '../../lib/base/index.ts';

export interface ScrapeMemory {
  readonly bodies: Capacity & { readonly bodyBytesMax: number };
  readonly use: MemoryUse;
}

const unlimited: ScrapeMemory = {
  bodies: { size: Number.POSITIVE_INFINITY, bodyBytesMax: Number.POSITIVE_INFINITY },
  use: unlimitedMemory,
};

/** A request takes about this much memory, and as much CPU as parsing a body of this size. */
const requestBytes = 32 * 1024;
/**
 * A scrape's turn lasts until its request is sent and the event loop has gone round once. Parsing earlier responses delays that,
 * so a busy worker starts fewer scrapes.
 */
const turnWindow = { targetMs: 50, min: 32 * requestBytes, max: 1_024 * requestBytes };
/** A target's first body takes about this many times the CPU of a later one, because all its series are new to the cache. */
const firstBodyFactor = 8;
/** A scrape may wait for several intervals without losing its place, so that all targets of an overloaded job are scraped equally often. */
const waitMaxMs = 5 * 60_000;
/** Every job may grow by 1 MiB even on a full node, so that a small job can always start. */
const growthBytesMin = 2 ** 20;
const growthHalfLifeMs = 5 * 60_000;

/**
 * Scrapes that create many series at once. Each keeps its worker and its followers busy for seconds, so more at a time
 * would only make every other request wait behind all of them.
 */
const creationBytes = 4 * 2 ** 20;
const creations = { capacity: { size: creationBytes }, flowEntriesMin: 1, stalledMs: () => 30_000 };

/** A scrape's memory. */
export interface ScrapeTicket extends Ticket {
  /** Ends its turn, so that a target that is slow to respond delays no other. */
  sent(): void;
  /**
   * Waits until the worker has CPU time to parse a target's first response, of which `bytes` are parsed without
   * yielding. After a start or a shard move, hundreds of first responses can arrive together and would block the event
   * loop. Returns undefined if parsing may start now. Rejects with the signal's reason.
   */
  awaitFirstParse(bytes: number, signal: AbortSignal | undefined): Promise<void> | undefined;
  /** Waits until the scrape may create many series. It keeps that place until it leaves. Rejects with the signal's reason. */
  awaitCreation(signal: AbortSignal | undefined): Promise<void>;
  isAwaitingCreation(): boolean;
}

/** Admits the scrapes of one job. */
export interface JobAdmission {
  readonly job: string;
  /** Waits until the scrape may be sent, and reserves the memory for a body of that size. Rejects with OverloadError or the signal's reason. */
  enter(bodyBytes: number, signal: AbortSignal): ScrapeTicket | Promise<ScrapeTicket>;
  /** The number of its scrapes that wait to be sent, or for their first parse. */
  waiting(): number;
  /** Reserves memory, without waiting, for a scrape that this node fetches for another node. */
  enterForPeer(): Ticket;
  /** Whether the job may take `bytes` more for new targets or series. `promisedBytes` were granted earlier, and are not in use yet. */
  mayGrow(bytes: number, promisedBytes?: number): boolean;
  /** Whether `bytes` fit for a target whose series are stored already, as after a shard move or a restart. */
  mayResume(bytes: number): boolean;
  /** Whether `bytes` fit for a cache of stored series, or a template. Scrapes work without them, so they stop at 92% of the limit. */
  mayCache(bytes: number): boolean;
  /** Reports that a scrape was skipped, or a part of it refused. */
  refused(bodyBytes: number): void;
}

/** The first responses of a job that wait to be parsed, and the cost of the latest. */
interface FirstParses {
  waiting: number;
  cost: number;
}

export class ScrapeAdmission {
  readonly bodyBytesMax: number;
  readonly #clock: Clock;
  readonly #observer: EntranceObserver | undefined;
  readonly #use: MemoryUse;
  readonly #turns: Entrance;
  readonly #bodies: Entrance;
  readonly #creations: Entrance;
  #sentInTurn: Ticket[] = [];

  constructor(clock: Clock, observer?: EntranceObserver, { bodies, use }: ScrapeMemory = unlimited) {
    this.bodyBytesMax = bodies.bodyBytesMax;
    this.#clock = clock;
    this.#observer = observer;
    this.#use = use;
    this.#turns = new Entrance({ clock, observer, capacity: new DelayWindow(turnWindow) });
    this.#bodies = new Entrance({ clock, observer, capacity: bodies });
    this.#creations = new Entrance({ clock, observer, ...creations });
  }

  ofJob(source: string): JobAdmission {
    let growth = { bytes: 0, atMs: 0 };
    const parses: FirstParses = { waiting: 0, cost: 0 };
    return {
      job: source,
      enter: (bodyBytes, signal) => {
        const work = { source, cost: requestBytes + bodyBytes };
        const reserve = (turn: Ticket): ScrapeTicket | Promise<ScrapeTicket> => {
          const memory = this.#bodies.tryEnter(work);
          if (memory !== undefined) return this.#ticketOf(source, parses, turn, memory);
          this.#leaveAfterTurn(turn);
          return this.#bodies
            .enter(work, waitMaxMs, signal)
            .then((late) => this.#ticketOf(source, parses, turn, late));
        };
        // While first responses of this job wait to be parsed, sending more first requests would only put more bodies
        // in memory. The queue is FIFO for work of equal cost, so such a request takes the cost of those responses and
        // waits behind them.
        const queued = bodyBytes === 0 && parses.waiting > 0 ? { source, cost: parses.cost } : work;
        const turn = this.#turns.tryEnter(queued);
        return turn === undefined
          ? this.#turns.enter(queued, waitMaxMs, signal).then(reserve)
          : reserve(turn);
      },
      waiting: () => this.#turns.waitingOf(source) + this.#bodies.waitingOf(source),
      enterForPeer: () => this.#bodies.enterAtOnce({ source, cost: requestBytes }),
      mayGrow: (bytes, promisedBytes = 0) => {
        const atMs = this.#clock.monotonicMs();
        const grownBytes = growth.bytes * 0.5 ** ((atMs - growth.atMs) / growthHalfLifeMs);
        // The more a job has grown lately, the sooner it is stopped.
        const roomBytes = Math.max(
          reclaimRoomFor('growth', this.#use),
          reclaimRoomFor('series', this.#use) - grownBytes,
        );
        const isSmallJob = grownBytes + bytes <= growthBytesMin;
        // A promise cannot be taken back, and the memory of queries is only an estimate. So targets wait until it is free.
        const lentBytes = promisedBytes > 0 ? (this.#use.lentBytes ?? 0) : 0;
        if (!isSmallJob && bytes + promisedBytes > roomBytes - lentBytes) return false;
        growth = { bytes: grownBytes + bytes, atMs };
        return true;
      },
      mayResume: (bytes) => bytes <= reclaimRoomFor('essential', this.#use),
      mayCache: (bytes) => bytes <= reclaimRoomFor('series', this.#use),
      refused: (bodyBytes) => this.#observer?.refused({ source, cost: requestBytes + bodyBytes }),
    };
  }

  #ticketOf(
    source: string,
    parses: FirstParses,
    turn: Ticket,
    { grow, resize, leave }: Ticket,
  ): ScrapeTicket {
    let creation: Ticket | undefined;
    let isCreationWanted = false;
    return {
      grow,
      resize,
      sent: () => this.#leaveAfterTurn(turn),
      awaitFirstParse: (bytes, signal) => {
        const work = { source, cost: firstBodyFactor * bytes };
        const leaveLater = (parsing: Ticket): void => this.#leaveAfterTurn(parsing);
        const parsing = this.#turns.tryEnter(work);
        if (parsing !== undefined) return void leaveLater(parsing);
        parses.waiting++;
        parses.cost = work.cost;
        return this.#turns
          .enter(work, Number.POSITIVE_INFINITY, signal)
          .then(leaveLater)
          .finally(() => parses.waiting--);
      },
      isAwaitingCreation: () => isCreationWanted && creation === undefined,
      awaitCreation: async (signal) => {
        isCreationWanted = true;
        creation ??= await this.#creations.enter(
          { source, cost: creationBytes },
          Number.POSITIVE_INFINITY,
          signal,
        );
        // A target that was stopped in the same turn has already left.
        if (signal?.aborted) creation.leave();
      },
      leave: () => {
        creation?.leave();
        turn.leave();
        leave();
      },
    };
  }

  #leaveAfterTurn(turn: Ticket): void {
    if (this.#sentInTurn.push(turn) > 1) return;
    void endOfTurn(this.#clock).then(() => {
      for (const sent of this.#sentInTurn.splice(0)) sent.leave();
    });
  }
}
