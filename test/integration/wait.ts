import { setTimeout } from 'node:timers/promises';
import { until } from '../harness/api.ts';

/** The deadline of every wait. The tests measure times, and assert none. */
export const waitMaxMs = 180_000;

const pauseMs = 300;

/** `until`, with fewer attempts per second: most of them make every node work. */
export function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  let isFirst = true;
  return until(what, waitMaxMs, async () => {
    if (!isFirst) await setTimeout(pauseMs);
    isFirst = false;
    return look();
  });
}
