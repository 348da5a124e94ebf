/** Retries on an injected clock, and the delays between them. */
import { assert } from './assert.ts';
import { type Clock, delay } from './clock.ts';
import type { Random } from './random.ts';

export interface Backoff {
  readonly firstMs: number;
  /** Applies before the jitter. Default: none. */
  readonly maxMs?: number;
  /** Default 2. */
  readonly factor?: number;
  /** The delay is multiplied by a random number in this range. */
  readonly jitter?: readonly [from: number, to: number];
}

/** The delay after `failures` consecutive failures. `failures` must be at least 1. */
export function backoffMs(backoff: Backoff, failures: number, random?: Random): number {
  const { firstMs, maxMs = Number.POSITIVE_INFINITY, factor = 2, jitter } = backoff;
  // The exponent is limited because 0 times infinity is NaN.
  const grownMs = Math.min(maxMs, firstMs * factor ** Math.min(failures - 1, 100));
  if (jitter === undefined) return grownMs;
  assert(random !== undefined, 'jitter needs a source of randomness');
  return grownMs * (jitter[0] + (jitter[1] - jitter[0]) * random.next());
}

export interface RetryOptions {
  readonly pauseMs: number | Backoff;
  /** Needed for jitter. */
  readonly random?: Random;
  /** Default: no limit. */
  readonly attemptsMax?: number;
  /**
   * Called after each failure, except the last that `attemptsMax` allows. Default: every error is retried.
   */
  readonly retryIf?: (error: unknown, failures: number) => boolean;
  /** Ends a pause and prevents further attempts. It does not interrupt an attempt. */
  readonly signal?: AbortSignal;
}

/** Calls `attempt` until it resolves. Rejects with the error that is not retried, or with the signal's reason. */
export async function retry<T>(
  clock: Clock,
  { pauseMs, random, attemptsMax, retryIf, signal }: RetryOptions,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    signal?.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      if (failures === attemptsMax || retryIf?.(error, failures) === false) throw error;
    }
    await delay(clock, typeof pauseMs === 'number' ? pauseMs : backoffMs(pauseMs, failures, random), signal);
  }
}
