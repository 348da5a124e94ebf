/** Reads the claims of `members/start_announcer.ts`. */
import type { Member } from './types.ts';

const validMs = 30_000;

/** The members that have announced a start, and when each claim lapses, on the monotonic clock. */
export function startingMembers(members: readonly Member[]): ReadonlyMap<string, number> {
  const starting = members.filter(({ meta }) => meta.isStarting === true);
  return new Map(starting.map(({ meta, sinceMs }) => [meta.id, sinceMs + validMs]));
}
