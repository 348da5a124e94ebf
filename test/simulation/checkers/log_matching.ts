/**
 * Raft's Log Matching (dissertation, figure 3.2), by induction: whatever disk it is on, an entry of one index and term has
 * one command, and one term before it.
 */
import type { Entry } from '../../../src/cluster/raft/types.ts';
import { type Checker, Violation } from './checker.ts';

interface Known {
  readonly command: Uint8Array;
  readonly previousTerm: number;
}

/** Packs an entry's index and term into one number. */
export const placeOf = ({ index, term }: Pick<Entry, 'index' | 'term'>): number => term * 2 ** 30 + index;

export function logMatching(): Checker {
  const entries = new Map<number, Known>();
  return {
    promise: 'logs that agree at an index agree everywhere before it',
    persisted({ id, disk }, persist) {
      for (const entry of persist.entries) {
        const { index, term, command } = entry;
        const previousTerm = disk.termAt(index - 1);
        // Compacted by the same write.
        if (previousTerm === undefined) continue;
        const place = placeOf(entry);
        const known = entries.get(place);
        if (known === undefined) entries.set(place, { command, previousTerm });
        else if (known.previousTerm !== previousTerm) {
          throw new Violation(
            `${id} has entry ${index} of term ${term} after one of term ${previousTerm}, another after ${known.previousTerm}`,
          );
        } else if (known.command !== command && Buffer.compare(known.command, command) !== 0) {
          throw new Violation(`${id} has another entry ${index} of term ${term} than others`);
        }
      }
    },
  };
}
