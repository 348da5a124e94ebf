/** Reports each death of a member once, so that requests to it fail before their deadlines. */
import type { Member } from '../../../cluster/index.ts';

type MemberStatus = Pick<Member, 'state'> & { readonly meta: Pick<Member['meta'], 'id'> };

/** Returns an `onMembers` hook. A member that leaves cleanly is not reported, because it may still respond. */
export function onMemberDeath(report: (nodeId: string) => void): (members: readonly MemberStatus[]) => void {
  let dead = new Set<string>();
  return (members) => {
    const before = dead;
    dead = new Set(members.filter(({ state }) => state === 'dead').map(({ meta }) => meta.id));
    for (const nodeId of dead) if (!before.has(nodeId)) report(nodeId);
  };
}
