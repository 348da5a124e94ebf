/** Drawing from a list, for tests that go by a seed. */
import type { Random } from '../random.ts';

/** One of `from`, which is not empty; takes one number of `random`. */
export function pick<T>(random: Random, from: readonly T[]): T {
  return from[random.below(from.length)] as T;
}
