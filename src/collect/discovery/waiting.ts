/** Deadlines and backoff for discovery providers. */
import { addAbortListener } from 'node:events';
import type { Backoff, Clock } from '../../lib/base/index.ts';

const timeoutMsDefault = 60_000;

export const backoff: Backoff = { firstMs: 500, maxMs: 15_000, jitter: [0.5, 1] };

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
