/**
 * Chooses the worker at which a write enters. Only requests in one worker can share messages and keep their order, so one worker
 * at a time routes for the whole node. The workers take turns, which spreads the work.
 */
import type { LocalWorkers } from '../../actors/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import type { Thread } from '../../lib/calls/index.ts';

const turnMax = { bytes: 4 << 20, ms: 1_000 };

export class RoutingWorker {
  readonly #workers: LocalWorkers;
  readonly #clock: Clock;
  #turn = { number: 0, sinceMs: 0, bytes: 0, bytesInside: 0, requestsInside: 0 };

  constructor(workers: LocalWorkers, clock: Clock) {
    this.#workers = workers;
    this.#clock = clock;
  }

  /** `bytes` is the size of the request, uncompressed. */
  async run<T>(bytes: number, write: (worker: Thread) => Promise<T>): Promise<T> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#isOver(nowMs))
      this.#turn = {
        number: this.#turn.number + 1,
        sinceMs: nowMs,
        bytes: 0,
        bytesInside: 0,
        requestsInside: 0,
      };
    const turn = this.#turn;
    turn.bytes += bytes;
    turn.bytesInside += bytes;
    turn.requestsInside++;
    try {
      return await write(this.#workers.inTurn(turn.number));
    } finally {
      turn.bytesInside -= bytes;
      turn.requestsInside--;
    }
  }

  /** The next worker's requests could overtake those inside, so a turn only ends among them when this worker cannot keep up. */
  #isOver(nowMs: number): boolean {
    const { sinceMs, bytes, bytesInside, requestsInside } = this.#turn;
    if (requestsInside > 0) return requestsInside > 1 && bytesInside >= turnMax.bytes;
    return bytes >= turnMax.bytes || nowMs - sinceMs >= turnMax.ms;
  }
}
