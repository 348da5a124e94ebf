/** Clients wrote without a quorum until `untilMs`, and no sample was older than `ageMs` on arrival. */
export interface Backdating {
  readonly untilMs: number;
  readonly ageMs: number;
}

/** Covers the writes of both. */
export function joinBackdating(a: Backdating | undefined, b: Backdating | undefined): Backdating | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return { untilMs: Math.max(a.untilMs, b.untilMs), ageMs: Math.max(a.ageMs, b.ageMs) };
}
