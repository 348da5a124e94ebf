/**
 * Wall time for which there is evidence. It advances with uptime and follows the wall clock backwards at once. A jump
 * forwards, which may be downtime or a wrong clock, is believed once the node has run for as long as the jump, or for
 * the caller's maximum wait.
 */
export interface ConfirmedTime {
  confirmedMs: number;
  /** The clock reading that waits for confirmation. It advances with uptime too, so a later jump waits its own turn. */
  candidateMs: number;
  waitedMs: number;
}

export function confirmedAt(timeMs: number): ConfirmedTime {
  return { confirmedMs: timeMs, candidateMs: timeMs, waitedMs: 0 };
}

export function advanceConfirmed(
  time: ConfirmedTime,
  wallMs: number,
  elapsedMs: number,
  waitMaxMs: number,
): void {
  time.confirmedMs = Math.min(wallMs, time.confirmedMs + elapsedMs);
  time.candidateMs = Math.min(wallMs, time.candidateMs + elapsedMs);
  time.waitedMs += elapsedMs;
  if (time.waitedMs < Math.min(waitMaxMs, time.candidateMs - time.confirmedMs)) return;
  time.confirmedMs = time.candidateMs;
  time.candidateMs = wallMs;
  time.waitedMs = 0;
}
