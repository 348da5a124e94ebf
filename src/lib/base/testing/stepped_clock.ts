import type { Clock } from '../clock.ts';

export interface SteppedClock extends Clock {
  offsetMs: number;
}

/** A clock whose wall time a test can set, leaving monotonic time and timers alone. */
export function steppedClock(base: Clock, offsetMs = 0): SteppedClock {
  const clock: SteppedClock = {
    offsetMs,
    nowMs: () => base.nowMs() + clock.offsetMs,
    monotonicMs: () => base.monotonicMs(),
    after: (delayMs, run) => base.after(delayMs, run),
  };
  return clock;
}
