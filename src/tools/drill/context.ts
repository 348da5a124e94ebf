/** What the concurrent parts of a drill share. */
import { type Clock, pause } from '../../lib/base/index.ts';
import type { Endpoints } from './endpoints.ts';

export interface Context {
  /** Tells this drill's samples and alert from those of others. */
  readonly id: string;
  readonly endpoints: Endpoints;
  readonly clock: Clock;
  /** The cluster's time, which never steps: this machine's clock may be wrong. */
  readonly nowMs: () => number;
  /** Shows an event to the operator. */
  readonly tell: (text: string) => void;
}

/** Runs `step` until the signal is aborted, starting it at most once per interval. */
export async function runEvery(
  clock: Clock,
  intervalMs: number,
  signal: AbortSignal,
  step: () => unknown,
): Promise<void> {
  while (!signal.aborted) {
    const dueMs = clock.monotonicMs() + intervalMs;
    await step();
    await pause(clock, dueMs - clock.monotonicMs(), signal);
  }
}

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
