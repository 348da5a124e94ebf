/** Deadlines, pauses and backoff for discovery providers. */
import { addAbortListener } from 'node:events';
import { type Clock, delay, type Random } from '../../lib/base/index.ts';

const timeoutMsDefault = 60_000;
const backoffMsMax = 15_000;

/** Resolves after `delayMs`, or as soon as the signal is aborted. */
export const pause = (clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> =>
  delay(clock, Math.max(0, delayMs), signal).catch(() => undefined);

/** Exponential, with jitter. */
export function backoffMs(failures: number, random: Random): number {
  const halfMs = Math.min(backoffMsMax, 250 * 2 ** failures) / 2;
  return halfMs + random.below(halfMs);
}

/** Rejects at the deadline or on abort, even if `work` ignores its signal, as credential libraries do. */
export async function withDeadline<T>(
  clock: Clock,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  timeoutMs: number = timeoutMsDefault,
): Promise<T> {
  signal.throwIfAborted();
  const controller = new AbortController();
  const ended = Promise.withResolvers<never>();
  const end = (reason: unknown): void => {
    ended.reject(reason);
    controller.abort(reason);
  };
  const listener = addAbortListener(signal, () => end(signal.reason));
  const timer = clock.after(timeoutMs, () => end(new Error('context deadline exceeded')));
  try {
    return await Promise.race([work(controller.signal), ended.promise]);
  } finally {
    timer.cancel();
    listener[Symbol.dispose]();
  }
}
