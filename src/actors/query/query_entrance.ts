/** Admits queries by their expected cost, which is what the same query, or else a similar one, took last time. */
import { type Clock, DelayWindow, Entrance, type EntranceObserver } from '../../lib/base/index.ts';
import { xxHash64 } from '../../lib/model/index.ts';
import type { QueryStats } from '../../query/promql/index.ts';

/** Costs are in samples, since a query's duration depends on the load. */
const samplesPerSeries = 100;
const window = { targetMs: 500, min: 2 ** 23, max: 2 ** 25 };
/** Until they prove to be quick, 12 unknown instant queries run at once, or 6 range queries. These are in different flows. */
const unknownCost = { instant: window.min / 12, range: window.min / 6 };
/** A query that takes minutes must not keep out all others of its size. */
const flowEntriesMin = 2;
const rememberedMax = 10_000;

const literals = /"[^"]*"|'[^']*'/g;

export interface QueryWork {
  readonly source: string;
  /** For the status. */
  readonly name: string;
  readonly text: string;
  readonly rangeMs: number;
  readonly waitMaxMs: number;
}

export interface QueryTicket {
  /** Takes the statistics of its queries. Lookups and failed queries have none. */
  leave(stats: readonly QueryStats[] | undefined): void;
}

interface Options {
  readonly clock: Clock;
  readonly observer?: EntranceObserver | undefined;
  /** --query.max-concurrency */
  readonly entriesMax: number;
  readonly waitingMax?: number;
}

export class QueryEntrance {
  readonly #clock: Clock;
  readonly #entrance: Entrance;
  /** The least recently run comes first. */
  readonly #costs = new Map<bigint, number>();

  constructor(options: Options) {
    this.#clock = options.clock;
    this.#entrance = new Entrance({ ...options, capacity: new DelayWindow(window), flowEntriesMin });
  }

  get inside(): number {
    return this.#entrance.inside;
  }

  /** Rejects with OverloadError, or with the signal's reason. */
  async enter(
    { source, name, text, rangeMs, waitMaxMs }: QueryWork,
    signal: AbortSignal,
  ): Promise<QueryTicket> {
    const scale = String(Math.round(Math.log2(rangeMs + 1)));
    // A dashboard's variables change only the literals.
    const [same, similar] = [
      xxHash64([source, scale, text]),
      xxHash64([source, scale, text.replace(literals, '')]),
    ];
    const cost =
      this.#costs.get(same) ?? this.#costs.get(similar) ?? unknownCost[rangeMs > 0 ? 'range' : 'instant'];
    const ticket = await this.#entrance.enter({ source, name, cost }, waitMaxMs, signal);
    const enteredMs = this.#clock.monotonicMs();
    return {
      leave: (stats) => {
        const took = costOf(stats, this.#clock.monotonicMs() - enteredMs);
        for (const key of [same, similar]) this.#remember(key, took);
        ticket.leave();
      },
    };
  }

  #remember(key: bigint, cost: number): void {
    this.#costs.delete(key);
    this.#costs.set(key, cost);
    if (this.#costs.size > rememberedMax) this.#costs.delete(this.#costs.keys().next().value as bigint);
  }
}

/** The fixed cost of a query, as the number of samples that take as long to read. */
const baseCost = 10_000;
/** For work without statistics. */
const samplesPerMs = 2_000;

function costOf(stats: readonly QueryStats[] | undefined, tookMs: number): number {
  if (stats === undefined) return baseCost + tookMs * samplesPerMs;
  return stats.reduce(
    (sum, { samples }) => sum + samples.totalSamples + samples.series * samplesPerSeries,
    baseCost,
  );
}
