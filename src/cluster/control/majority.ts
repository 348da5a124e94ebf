/**
 * How the placement rules of the nodes' configuration get into the shard table. Each node reports those that it runs, and
 * the value of more than half is in force. A node that is behind thus changes nothing, even as the leader.
 */
import type { ControlMember } from './members.ts';

/** Witnesses do not vote. A draining member keeps its vote current, because it may become active again. */
export const castsVote = (members: readonly ControlMember[], nodeId: string): boolean =>
  members.some(({ id, role, status }) => id === nodeId && role === 'node' && status !== 'forgotten');

/** The vote of more than half of the active members, if any. Votes are compared as JSON. */
export function majorityVote<Vote>(
  members: readonly ControlMember[],
  voteOf: (nodeId: string) => Vote,
): Vote | undefined {
  const votes = members
    .filter(({ role, status }) => role === 'node' && status === 'active')
    .map(({ id }) => voteOf(id));
  const groups = Map.groupBy(votes, (vote) => JSON.stringify(vote));
  return [...groups.values()].find((same) => same.length * 2 > votes.length)?.[0];
}
