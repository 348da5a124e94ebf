/**
 * A Raft ID identifies a node together with its disk. A node that lost its disk has forgotten its votes, so it
 * returns under a new ID, and the old ID can never vote twice.
 */
import type { Random } from '../../lib/base/index.ts';
import { isNodeId } from '../members/node_id.ts';

/** Cannot occur in a node ID. */
const separator = '#';
const diskPattern = /^[0-9a-f]{1,32}$/;

/** For a disk that has no Raft ID yet. It must be stored there. */
export function newRaftId(nodeId: string, random: Random): string {
  const word = (): string => random.below(0x1_0000_0000).toString(16).padStart(8, '0');
  return `${nodeId}${separator}${word()}${word()}`;
}

/** The node ID of a Raft ID. */
export function nodeOf(raftId: string): string {
  const at = raftId.indexOf(separator);
  return at === -1 ? raftId : raftId.slice(0, at);
}

export function isRaftId(text: string): boolean {
  const nodeId = nodeOf(text);
  return isNodeId(nodeId) && (nodeId === text || diskPattern.test(text.slice(nodeId.length + 1)));
}
