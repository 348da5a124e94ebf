/** Bootstrap safety: nodes that can ever reach each other form one Raft group. */
import { type Checker, Violation } from './checker.ts';

export function oneGroup(): Checker {
  let known: { groupId: string; id: string } | undefined;
  return {
    promise: 'one control group',
    stepped({ id, disk }) {
      const groupId = disk.bootstrap?.group?.groupId;
      if (groupId === undefined || groupId === known?.groupId) return;
      if (known !== undefined) {
        throw new Violation(`${known.id} is in group ${known.groupId}, ${id} in ${groupId}`);
      }
      known = { groupId, id };
    },
  };
}
