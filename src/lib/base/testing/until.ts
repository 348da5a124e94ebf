/** How tests and benchmarks wait for real processes, sockets and disks. A claim about timing belongs in the simulator. */
import { AssertionError } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

/** The deadline of a wait or a request. It only ends a test that hangs, so a busy machine must not reach it. */
export const waitMs = 120_000;
const backoffMaxMs = 200;

export interface WaitOptions {
  /** For work that takes minutes even on an idle machine. */
  readonly withinMs?: number | undefined;
  /** By default, the pause between attempts grows from 1 to 200 ms. */
  readonly intervalMs?: number | undefined;
}

type Attempt<T> = T | undefined | false;

/**
 * Repeats `look` until it returns something other than `undefined` or `false`. An error counts as a failed attempt and is
 * reported at the deadline, but a failed assertion ends the wait at once.
 */
export async function until<T>(
  what: string,
  look: () => Attempt<T> | Promise<Attempt<T>>,
  { withinMs = waitMs, intervalMs }: WaitOptions = {},
): Promise<T> {
  const deadlineMs = performance.now() + withinMs;
  for (let attempt = 0; ; attempt++) {
    let last = 'nothing';
    try {
      const seen = await look();
      if (seen !== undefined && seen !== false) return seen;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      last = String(error);
    }
    if (performance.now() > deadlineMs) throw new Error(`not within ${withinMs} ms: ${what} (last: ${last})`);
    await sleep(intervalMs ?? Math.min(backoffMaxMs, 2 ** attempt));
  }
}
