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
/** A turn lasts until the target's actor has run again and the event loop has turned, which the responses of earlier scrapes delay. */
const turnWindow = { targetMs: 50, min: 32 * requestBytes, max: 1_024 * requestBytes };
/** A scrape keeps its place in the queue, so that all targets of an overloaded job are scraped equally often. */
const waitMaxMs = 5 * 60_000;
/** A small job must be able to start, whatever fills the memory. */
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
  /** Waits until the scrape may create many series. It keeps that place until it leaves. Rejects with the signal's reason. */
  awaitCreation(signal: AbortSignal | undefined): Promise<void>;
  isAwaitingCreation(): boolean;
}

/** One job's way in. */
export interface JobAdmission {
  readonly job: string;
  /** Gives the memory for a body of that size once the scrape may be sent. Rejects with OverloadError or the signal's reason. */
  enter(bodyBytes: number, signal: AbortSignal): ScrapeTicket | Promise<ScrapeTicket>;
  /** The number of its scrapes that are due, and have not been sent. */
  waiting(): number;
  /** The memory for a scrape that its owner has admitted, and has this node fetch. */
  enterForPeer(): Ticket;
  /** Whether the job may keep so many more bytes. `promisedBytes` were granted earlier, and are not in use yet. */
  mayGrow(bytes: number, promisedBytes?: number): boolean;
  /** The same for a target whose series are stored already, as after a takeover or a restart. */
  mayResume(bytes: number): boolean;
  /** The same for the cache of those series. Scrapes go on without it, so it leaves room for their garbage and for rules. */
  mayCache(bytes: number): boolean;
  /** Reports that a scrape was skipped, or a part of it refused. */
  refused(bodyBytes: number): void;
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
    return {
      job: source,
      enter: (bodyBytes, signal) => {
        const work = { source, cost: requestBytes + bodyBytes };
        const reserve = (turn: Ticket): ScrapeTicket | Promise<ScrapeTicket> => {
          const memory = this.#bodies.tryEnter(work);
          if (memory !== undefined) return this.#ticketOf(source, turn, memory);
          this.#leaveAfterTurn(turn);
          return this.#bodies
            .enter(work, waitMaxMs, signal)
            .then((late) => this.#ticketOf(source, turn, late));
        };
        const turn = this.#turns.tryEnter(work);
        return turn === undefined ? this.#turns.enter(work, waitMaxMs, signal).then(reserve) : reserve(turn);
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
        if (!isSmallJob && bytes + promisedBytes > roomBytes) return false;
        growth = { bytes: grownBytes + bytes, atMs };
        return true;
      },
      mayResume: (bytes) => bytes <= reclaimRoomFor('essential', this.#use),
      mayCache: (bytes) => bytes <= reclaimRoomFor('series', this.#use),
      refused: (bodyBytes) => this.#observer?.refused({ source, cost: requestBytes + bodyBytes }),
    };
  }

  #ticketOf(source: string, turn: Ticket, { grow, resize, leave }: Ticket): ScrapeTicket {
    let creation: Ticket | undefined;
    let isCreationWanted = false;
    return {
      grow,
      resize,
      sent: () => this.#leaveAfterTurn(turn),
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
