import { until } from '../../src/lib/base/testing/until.ts';

/** The deadline of every wait. The tests measure times, and assert none. */
export const waitMaxMs = 180_000;

const pauseMs = 300;

/** `until`, with fewer attempts per second: most of them make every node work. */
export function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  return until(what, look, { withinMs: waitMaxMs, intervalMs: pauseMs });
}
