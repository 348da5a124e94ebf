/**
 * How far back the samples reach that clients wrote without a quorum: to `ageMs` before `untilMs`. It does not tell when they
 * were written, because no peer could confirm the node's clock.
 */
export interface Backdating {
  readonly untilMs: number;
  readonly ageMs: number;
}

const endOfTimeMs = 2 ** 48;

export const backdatedTo = (oldestMs: number): Backdating => ({
  untilMs: endOfTimeMs,
  ageMs: endOfTimeMs - Math.min(endOfTimeMs, Math.max(0, oldestMs)),
});

/** A stored note with another `untilMs` has the time of the last write and the greatest age of any, which do not bound the oldest sample. */
export const oldestBackdatedMs = ({ untilMs, ageMs }: Backdating): number =>
  untilMs === endOfTimeMs ? untilMs - ageMs : 0;

/** Covers the writes of both. */
export function joinBackdating(a: Backdating | undefined, b: Backdating | undefined): Backdating | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return oldestBackdatedMs(a) <= oldestBackdatedMs(b) ? a : b;
}
