/** Loops over the series of a rule or target, which may be millions, while the worker goes on with scrapes, writes and queries. */
import type { Clock } from './clock.ts';
import { Pace } from './pace.ts';
import { inSlices, type Steps } from './steps.ts';

/** Most loops have fewer items than this, and never read the clock. */
const itemsPerCheck = 1024;

/** Rejects with the signal's reason, or with what `visit` throws. */
export async function forEachPaced<T>(
  items: Iterable<T>,
  {
    clock,
    signal,
    isReplay,
  }: { readonly isReplay?: boolean; readonly clock: Clock; readonly signal: AbortSignal },
  visit: (item: T) => void | Promise<void>,
): Promise<void> {
  let pace: Pace | undefined;
  let count = 0;
  for (const item of items) {
    const pending = visit(item);
    if (pending !== undefined) await pending;
    if (++count % itemsPerCheck !== 0) continue;
    pace ??= new Pace(clock, signal, isReplay !== true);
    if (pace.due) await pace.pause();
  }
}

/** Rejects with the signal's reason. */
export async function runPaced<T>(
  steps: Steps<T>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<T> {
  const first = steps.next();
  return first.done === true ? first.value : inSlices(steps, new Pace(clock, signal, true));
}
