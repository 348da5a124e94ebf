/** Every applied entry was on the disks of a majority of the voters. */
import type { Config, Entry } from '../../../src/cluster/raft/types.ts';
import { type Checker, Violation } from './checker.ts';
import { placeOf } from './log_matching.ts';

export function quorumCommits(): Checker {
  /** The nodes that ever had an entry on disk, by index and term; a disk may be lost later. */
  const storedBy = new Map<number, Set<string>>();
  const judged = new Set<number>();
  /**
   * Every change of the voters that was written on any node. A leader uses one as soon as it is in its log.
   */
  const written = new Map<number, Config>();
  /** The voters as of the last checked entry. */
  let agreed: readonly string[] = [];

  function judge(id: string, entry: Entry): void {
    const place = placeOf(entry);
    if (judged.has(place) || agreed.length === 0) return;
    judged.add(place);
    agreed = entry.voters ?? agreed;
    const later = [...written.values()].filter(({ index }) => index > entry.index);
    const have = storedBy.get(place);
    const suffices = [agreed, ...later.map(({ voters }) => voters)].some(
      (voters) => voters.filter((voter) => have?.has(voter)).length * 2 > voters.length,
    );
    if (!suffices) {
      throw new Violation(`${id} applied entry ${entry.index}, which ${[...(have ?? [])]} of ${agreed} had`);
    }
  }

  return {
    promise: 'a minority never commits',
    persisted({ disk }, { entries }) {
      for (const entry of entries) {
        const place = placeOf(entry);
        const { index, voters } = entry;
        if (voters !== undefined) written.set(place, { index, voters });
        storedBy.set(place, (storedBy.get(place) ?? new Set()).add(disk.bootstrap?.selfId ?? ''));
      }
    },
    applied({ id, disk }, effect) {
      if (effect.kind !== 'apply') return;
      if (agreed.length === 0) agreed = disk.bootstrap?.group?.voters ?? [];
      for (const entry of effect.entries) judge(id, entry);
    },
  };
}
