import { addAbortListener } from 'node:events';

/** Stops waiting for work that takes no signal, and rejects with the signal's reason. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = Promise.withResolvers<never>();
  if (signal.aborted) aborted.reject(signal.reason);
  const listener = addAbortListener(signal, () => aborted.reject(signal.reason));
  return Promise.race([aborted.promise, work]).finally(() => listener[Symbol.dispose]());
}
