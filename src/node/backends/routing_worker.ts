/**
 * Chooses the worker at which a write enters. Only requests in one worker can share messages and keep their order, so a source
 * stays with its worker while it has a request inside. The workers take turns at the other requests, which spreads the work.
 */
import type { LocalWorkers } from '../../actors/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import type { Thread } from '../../lib/calls/index.ts';

const turnMax = { bytes: 4 << 20, ms: 1_000 };

export class RoutingWorker {
  readonly #workers: LocalWorkers;
  readonly #clock: Clock;
  #turn = { number: 0, sinceMs: 0, bytes: 0 };
  /** By source. */
  readonly #inside = new Map<string, { readonly turn: number; requests: number }>();

  constructor(workers: LocalWorkers, clock: Clock) {
    this.#workers = workers;
    this.#clock = clock;
  }

  /** `bytes` is the size of the request, uncompressed. */
  async run<T>(source: string, bytes: number, write: (worker: Thread) => Promise<T>): Promise<T> {
    const inside = this.#inside.get(source) ?? { turn: this.#currentTurn(), requests: 0 };
    this.#inside.set(source, inside);
    this.#turn.bytes += bytes;
    inside.requests++;
    try {
      return await write(this.#workers.inTurn(inside.turn));
    } finally {
      if (--inside.requests === 0) this.#inside.delete(source);
    }
  }

  #currentTurn(): number {
    const nowMs = this.#clock.monotonicMs();
    const { number, sinceMs, bytes } = this.#turn;
    const isOver = bytes >= turnMax.bytes || nowMs - sinceMs >= turnMax.ms;
    if (isOver) this.#turn = { number: number + 1, sinceMs: nowMs, bytes: 0 };
    return this.#turn.number;
  }
}
