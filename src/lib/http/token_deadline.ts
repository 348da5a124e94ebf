import type { Clock } from '../base/index.ts';

export const tokenDeadlineMs = 30_000;

/** Rejects at the deadline even if the request ignores its signal, as most credential libraries do. */
export async function withTokenDeadline<T>(
  clock: Clock,
  request: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const abort = new AbortController();
  const late = Promise.withResolvers<never>();
  const timer = clock.after(tokenDeadlineMs, () => {
    const error = new Error('the token service did not respond');
    late.reject(error);
    abort.abort(error);
  });
  try {
    return await Promise.race([late.promise, request(abort.signal)]);
  } finally {
    timer.cancel();
  }
}
