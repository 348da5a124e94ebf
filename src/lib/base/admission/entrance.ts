/**
 * The queue in which work waits before it starts. Work is divided into flows by its source and its order of magnitude.
 * Flows share the capacity by cost (self-clocked fair queueing), and each is first in, first out. See docs/design/admission.md.
 */

import type { Clock, Timer } from '../clock.ts';
import { CodedError } from '../errors.ts';
import { FairPool } from '../fair_pool.ts';
import { repeat } from '../repeat.ts';
import type { Capacity } from './capacity.ts';

export interface Work {
  /** A user, tenant, client address or job. */
  readonly source: string;
  readonly cost: number;
  /** The name that the status shows for this work. Default: its source. */
  readonly name?: string;
}

/** Work holds its ticket from when it is admitted until it ends. */
export interface Ticket {
  /** Raises the work's total cost to `cost`, without waiting. Returns false if there is no room. */
  grow(cost: number): boolean;
  /** Sets the cost, whether or not there is room. */
  resize(cost: number): void;
  /** Further calls do nothing. */
  leave(): void;
}

export interface EntranceObserver {
  entered(work: Work, waitedMs: number): void;
  /** Called every second for the oldest waiting work of each flow, once that has waited for a second. */
  delayed(work: Work): void;
  refused(work: Work): void;
}

export interface EntranceOptions {
  readonly clock: Clock;
  readonly capacity: Capacity;
  readonly observer?: EntranceObserver | undefined;
  /** Each flow may always have this many pieces of work running, whatever they cost. */
  readonly flowEntriesMin?: number;
  /** Once this many pieces of work are running, only sources that have few of them may start more. 0: no limit. */
  readonly entriesMax?: number;
  /** The most work that one source may have waiting. All sources together may have ten times as much. Default: no limit. */
  readonly waitingMax?: number;
  /** Work that runs longer than this is assumed to wait for its client, and stops counting against the capacity. */
  readonly stalledMs?: (cost: number) => number;
}

export class OverloadError extends CodedError {
  readonly reason: 'full' | 'late';

  constructor(reason: 'full' | 'late') {
    super('overloaded', 'the node is overloaded, try again later');
    this.reason = reason;
  }
}

interface Waiter {
  readonly work: Work;
  readonly sinceMs: number;
  readonly admit: (ticket: Ticket) => void;
}

interface Flow {
  readonly key: string;
  readonly waiters: Set<Waiter>;
  entries: number;
  held: number;
  /** The virtual time at which its first waiter's service begins. */
  start: number;
}

/** A flow that holds at most 1/16 of the capacity may skip the queue. Such flows share a reserve of 1/4 on top of the capacity. */
const [smallShare, reserveShare] = [1 / 16, 1 / 4];
/** Work of any size may start while half of the capacity is free. It counts as 3/4 of the capacity at most, so that others still fit. */
const largeShare = 3 / 4;
const fullQueuesMax = 10;
const longWaitMs = 1_000;

/** Costs that differ by a factor of four are never in the same flow. */
const magnitudeOf = (cost: number): number => Math.log2(cost + 1) >> 1;

const firstOf = (flow: Flow): Waiter => flow.waiters.values().next().value as Waiter;

export class Entrance {
  readonly #options: EntranceOptions;
  readonly #flows = new Map<string, Flow>();
  /** The flows that have waiters. */
  readonly #queued = new Set<Flow>();
  readonly #entries = new FairPool<object>();
  readonly #waiting = new FairPool<string>();
  readonly #used = { main: 0, reserve: 0 };
  #inside = 0;
  #virtualTime = 0;
  /** Runs while work waits. */
  #watch: Timer | undefined;

  constructor(options: EntranceOptions) {
    this.#options = options;
  }

  get inside(): number {
    return this.#inside;
  }

  get waiting(): number {
    return this.#waiting.used;
  }

  waitingOf(source: string): number {
    return this.#waiting.sizeOf(source);
  }

  /** The total cost of the running work. */
  get used(): number {
    return this.#used.main + this.#used.reserve;
  }

  /** Undefined if the work would have to wait. */
  tryEnter(work: Work): Ticket | undefined {
    const flow = this.#flowOf(work);
    if (flow.waiters.size > 0 || !this.#hasEntryFor(work)) return undefined;
    const part = this.#roomFor(flow, work.cost, this.#queued.size === 0);
    if (part === undefined) return undefined;
    this.#options.observer?.entered(work, 0);
    return this.#ticket(flow, work, part);
  }

  /** For work that a peer has admitted. If it waited here, two nodes could wait for each other. */
  enterAtOnce(work: Work): Ticket {
    return this.#ticket(this.#flowOf(work), work, 'main');
  }

  /** Rejects with OverloadError, or with the signal's reason. */
  async enter(work: Work, waitMaxMs: number, signal?: AbortSignal): Promise<Ticket> {
    signal?.throwIfAborted();
    return this.tryEnter(work) ?? this.#wait(work, waitMaxMs, signal);
  }

  /** Enters, runs and leaves. */
  async pass<T>(
    work: Work,
    waitMaxMs: number,
    signal: AbortSignal | undefined,
    run: (ticket: Ticket) => Promise<T>,
  ): Promise<T> {
    signal?.throwIfAborted();
    const ticket = this.tryEnter(work) ?? (await this.#wait(work, waitMaxMs, signal));
    try {
      return await run(ticket);
    } finally {
      ticket.leave();
    }
  }

  #wait(work: Work, waitMaxMs: number, signal: AbortSignal | undefined): Promise<Ticket> {
    const { clock, observer } = this.#options;
    if (!this.#countWaiter(work, 1)) {
      observer?.refused(work);
      return Promise.reject(new OverloadError('full'));
    }
    const { promise, resolve, reject } = Promise.withResolvers<Ticket>();
    const [flow, sinceMs] = [this.#flowOf(work), clock.monotonicMs()];
    const dequeue = (): void => {
      timer?.cancel();
      signal?.removeEventListener('abort', onAbort);
      this.#countWaiter(work, -1);
      flow.waiters.delete(waiter);
      this.#file(flow);
    };
    const giveUp = (reason: unknown): void => {
      dequeue();
      reject(reason);
      this.#admit();
    };
    const onAbort = (): void => giveUp(signal?.reason);
    const onLate = (): void => {
      observer?.refused(work);
      giveUp(new OverloadError('late'));
    };
    const timer = Number.isFinite(waitMaxMs) ? clock.after(waitMaxMs, onLate) : undefined;
    const admit = (ticket: Ticket): void => {
      dequeue();
      observer?.entered(work, clock.monotonicMs() - sinceMs);
      resolve(ticket);
    };
    const waiter = { work, sinceMs, admit };
    if (observer !== undefined) this.#watch ??= repeat(clock, longWaitMs, () => this.#reportDelays());
    signal?.addEventListener('abort', onAbort);
    if (flow.waiters.add(waiter).size === 1) {
      flow.start = Math.max(flow.start, this.#virtualTime);
      this.#file(flow);
      this.#admit();
    }
    return promise;
  }

  #reportDelays(): void {
    const { clock, observer } = this.#options;
    for (const { work, sinceMs } of [...this.#queued].map(firstOf))
      if (clock.monotonicMs() - sinceMs >= longWaitMs) observer?.delayed(work);
  }

  #countWaiter({ source }: Work, change: 1 | -1): boolean {
    const { waitingMax = Number.POSITIVE_INFINITY } = this.#options;
    const count = this.#waiting.sizeOf(source) + change;
    if (count > 0)
      return (
        count <= waitingMax &&
        this.#waiting.take({ limit: waitingMax * fullQueuesMax }, source, source, count)
      );
    this.#waiting.delete(source);
    return true;
  }

  #flowOf({ source, cost }: Work): Flow {
    const key = `${magnitudeOf(cost)} ${source}`;
    return this.#flows.get(key) ?? { key, waiters: new Set(), entries: 0, held: 0, start: 0 };
  }

  /** A flow is remembered only while it has work. */
  #file(flow: Flow): void {
    if (flow.waiters.size > 0) this.#queued.add(flow);
    else this.#queued.delete(flow);
    if (flow.waiters.size + flow.entries > 0) this.#flows.set(flow.key, flow);
    else this.#flows.delete(flow.key);
  }

  #hasEntryFor({ source }: Work): boolean {
    const { entriesMax: limit = 0 } = this.#options;
    return limit === 0 || this.#entries.admits({ limit }, {}, source);
  }

  /** Only the work that is next in the queue may use the main capacity. Otherwise a stream of small work would starve large work. */
  #roomFor(flow: Flow, cost: number, isInTurn: boolean): 'main' | 'reserve' | undefined {
    const { capacity, flowEntriesMin = 0 } = this.#options;
    const { main, reserve } = this.#used;
    const { size } = capacity;
    if (isInTurn && (main < size / 2 || main + cost <= size)) return 'main';
    if (flow.held + cost <= size * smallShare && reserve + cost <= size * reserveShare) return 'reserve';
    return flow.entries < flowEntriesMin ? 'main' : undefined;
  }

  #admit(): void {
    const finishOf = (flow: Flow): number => flow.start + firstOf(flow).work.cost;
    const earliest = (isEligible: (flow: Flow, work: Work) => boolean): Flow | undefined => {
      let best: Flow | undefined;
      for (const flow of this.#queued) {
        const { work } = firstOf(flow);
        if (
          (best === undefined || finishOf(flow) < finishOf(best)) &&
          this.#hasEntryFor(work) &&
          isEligible(flow, work)
        )
          best = flow;
      }
      return best;
    };
    while (this.#queued.size > 0) {
      const inTurn = earliest(() => true);
      const flow = earliest((one, { cost }) => this.#roomFor(one, cost, one === inTurn) !== undefined);
      if (flow === undefined) return;
      const { work, admit } = firstOf(flow);
      flow.start += work.cost;
      if (flow === inTurn) this.#virtualTime = Math.max(this.#virtualTime, flow.start);
      admit(this.#ticket(flow, work, this.#roomFor(flow, work.cost, flow === inTurn) ?? 'main'));
    }
    this.#watch?.cancel();
    this.#watch = undefined;
    if (this.#flows.size > 0) return;
    this.#virtualTime = 0;
    this.#options.capacity.rest?.();
  }

  #ticket(flow: Flow, work: Work, firstPart: 'main' | 'reserve'): Ticket {
    const { clock, capacity, stalledMs, entriesMax } = this.#options;
    const enteredMs = clock.monotonicMs();
    let part = firstPart;
    let { cost } = work;
    let counted = 0;
    let hasLeft = false;
    const count = (sign: 1 | -1): void => {
      if (sign > 0) counted = Math.ceil(Math.min(cost, capacity.size * largeShare));
      this.#used[part] += sign * counted;
      this.#inside += sign;
      flow.held += sign * counted;
      flow.entries += sign;
    };
    const ticket: Ticket = {
      grow: (total) => {
        if (hasLeft || total <= cost) return true;
        count(-1);
        const roomy = this.#roomFor(flow, total, true);
        if (roomy !== undefined) [part, cost] = [roomy, total];
        count(1);
        return roomy !== undefined;
      },
      resize: (total) => {
        if (hasLeft) return;
        count(-1);
        cost = total;
        count(1);
        this.#admit();
      },
      leave: () => {
        if (hasLeft) return;
        hasLeft = true;
        stall?.cancel();
        count(-1);
        this.#entries.delete(ticket);
        this.#file(flow);
        capacity.observe?.(cost, clock.monotonicMs() - enteredMs, this.#queued.size > 0);
        this.#admit();
      },
    };
    const stall: Timer | undefined = stalledMs && clock.after(stalledMs(cost), ticket.leave);
    count(1);
    if (entriesMax) this.#entries.set(ticket, work.source);
    this.#file(flow);
    return ticket;
  }
}
