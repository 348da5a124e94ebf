/** Detects steps of the wall clock by comparing it with the monotonic clock. */
import type { Clock } from './clock.ts';

/** Smaller differences are slewing. */
const stepMinMs = 1_000;

/** The wall time at monotonic time zero. It is constant until the wall clock is set. */
export function wallOriginMs(clock: Clock): number {
  // A thread that is descheduled between the two clocks reads too little, which would look like a step.
  return Math.max(clock.nowMs() - clock.monotonicMs(), clock.nowMs() - clock.monotonicMs());
}

export class ClockSteps {
  readonly #clock: Clock;
  #originMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#originMs = wallOriginMs(clock);
  }

  /** How far the wall clock has stepped since the last call: negative for backwards, 0 for no step. */
  take(): number {
    const originMs = wallOriginMs(this.#clock);
    const stepMs = originMs - this.#originMs;
    this.#originMs = originMs;
    return Math.abs(stepMs) < stepMinMs ? 0 : Math.round(stepMs);
  }
}
