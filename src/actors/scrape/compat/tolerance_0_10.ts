/**
 * Release 0.10.0 aligns a timestamp by 2 ms at most. If this node aligned further, its repeat of such a node's scrape could get
 * the earlier timestamp, and a counter would seem to be reset.
 */
export const sharedToleranceMs = (toleranceMs: number, hasOlderMembers: boolean): number =>
  hasOlderMembers ? Math.min(toleranceMs, 2) : toleranceMs;
