import type { Labels } from '../../../lib/model/index.ts';

/** The memory of a label set that shares its strings. Interned sets count too, so that limits do not depend on the cache. */
export function labelBytes({ flat }: Labels): number {
  return 128 + flat.length * 8;
}
