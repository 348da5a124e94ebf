/** Repeats the write of a rule group's results while the nodes divide a series limit, so that new series below the limit are stored. */
import { type Clock, delay } from '../../lib/base/index.ts';
import type { IngestOutcome } from '../../storage/ingest/index.ts';

/** Dividing takes a few seconds, unless there is no leader. The time is for all writes of a group together, so that its alerts are not held up. */
const waitMsMax = 10_000;
const pauseMs = 1_000;
/** A group that has waited in vain does not wait again for this long. */
const restMs = 300_000;

export class LimitWait {
  readonly #clock: Clock;
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async write(ingest: () => Promise<IngestOutcome>): Promise<IngestOutcome> {
    const clock = this.#clock;
    let outcome = await ingest();
    if (outcome.isDeferred !== true) return outcome;
    if (clock.monotonicMs() > this.#untilMs + restMs) this.#untilMs = clock.monotonicMs() + waitMsMax;
    while (outcome.isDeferred === true && clock.monotonicMs() < this.#untilMs) {
      await delay(clock, pauseMs);
      outcome = await ingest();
    }
    if (outcome.isDeferred !== true) this.#untilMs = Number.NEGATIVE_INFINITY;
    return outcome;
  }
}
