/** The entries of the `deletion` space. Their numbers ascend in the order of their commits. */
import type { BoundedSpace } from './bounded_space.ts';
import type { KeyedEntry } from './commands.ts';

const prefix = '#';
/** Its payload is the highest number so far, which outlasts the entry of that number. */
const lastKey = `${prefix}last`;

export const deletionKey = (number: number): string => `${prefix}${number}`;

/** Undefined for any key that `deletionKey` does not make. */
export const deletionNumber = (key: string): number | undefined =>
  /^#\d+$/.test(key) ? Number(key.slice(prefix.length)) : undefined;

/** 0 before the first deletion. */
export function lastDeletionNumber(space: Pick<BoundedSpace, 'get'>): number {
  return Number(new TextDecoder().decode(space.get(lastKey)?.payload));
}

/** Returns false, and changes nothing, if the entry's number does not exceed all earlier ones. A stored entry may have no number. */
export function appendDeletion(space: BoundedSpace, entry: KeyedEntry): boolean {
  const number = deletionNumber(entry.key);
  if (number !== undefined) {
    if (number <= lastDeletionNumber(space)) return false;
    space.put({
      key: lastKey,
      payload: new TextEncoder().encode(`${number}`),
      expiresAtMs: Number.MAX_SAFE_INTEGER,
    });
  }
  space.put(entry);
  return true;
}
