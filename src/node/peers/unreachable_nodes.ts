/**
 * A node on the other side of a network partition keeps accepting samples, and this side cannot tell it from one that
 * has crashed. Query results say so in their `infos`.
 */
import type { Members } from '../../cluster/index.ts';

/** Longer than a healthy node needs to refute a suspicion, and shorter than a cut-off node waits before it acts alone. */
const suspectMs = 2_000;
const namesMax = 5;

/** `nowMs` is the monotonic time. A node that stopped cleanly accepts nothing, and neither does a witness. */
export function unreachableInfos(members: Members, nowMs: number): string[] {
  const isUnreachable = (id: string): boolean => {
    const { state = 'dead', sinceMs = 0 } = members.get(id) ?? {};
    return state === 'dead' || (state === 'suspect' && nowMs - sinceMs >= suspectMs);
  };
  const ids = members
    .committed()
    .filter(({ id, role, status }) => role === 'node' && status !== 'forgotten' && isUnreachable(id))
    .map(({ id }) => id);
  if (ids.length === 0) return [];
  const names =
    ids.slice(0, namesMax).join(', ') + (ids.length > namesMax ? ` and ${ids.length - namesMax} more` : '');
  const [subject, pronoun] =
    ids.length === 1 ? [`node ${names} is`, 'it is'] : [`nodes ${names} are`, 'they are'];
  return [
    `${subject} unreachable; if ${pronoun} running behind a network partition, samples accepted there are missing until it heals`,
  ];
}
