/**
 * Reads see every write that was acknowledged before them, whether by the lease or by asking a quorum (section 6.4 of
 * the Raft dissertation).
 */
import type { GroupNode } from '../../../src/cluster/control/group_node.ts';
import type { ReadPoint } from '../../../src/cluster/raft/types.ts';
import type { SimNode } from '../sim_node.ts';
import { type Checker, Violation } from './checker.ts';

interface PendingRead {
  readonly id: string;
  readonly group: GroupNode;
  readonly point: ReadPoint;
  /** What had been acknowledged when it began. */
  readonly acknowledgedIndex: number;
}

export function linearizableReads(): Checker {
  /** The newest entry that a leader had applied, and so acknowledged. */
  let acknowledgedIndex = 0;
  const reads = new Map<GroupNode, PendingRead>();

  function readByLease({ id, group, clockMs }: SimNode): void {
    if (group?.isLeaseValid(clockMs) !== true || group.applied.index >= acknowledgedIndex) return;
    throw new Violation(`${id} has a lease and reads entry ${group.applied.index}, not ${acknowledgedIndex}`);
  }

  function end({ id, group, point, acknowledgedIndex: wanted }: PendingRead): void {
    const isConfirmed = group.confirms(point);
    if (isConfirmed !== undefined) reads.delete(group);
    if (isConfirmed !== true || point.index >= wanted) return;
    throw new Violation(`${id} was confirmed as leader and reads entry ${point.index}, not ${wanted}`);
  }

  function begin({ id, group }: SimNode): void {
    const point = group?.readPoint;
    if (group === undefined || point === undefined || reads.has(group)) return;
    reads.set(group, { id, group, point, acknowledgedIndex });
  }

  return {
    promise: 'reads are linearizable',
    applied({ group }, effect) {
      if (group?.role !== 'leader' || effect.kind !== 'apply') return;
      acknowledgedIndex = Math.max(acknowledgedIndex, group.applied.index);
    },
    stepped(node) {
      readByLease(node);
      const read = node.group === undefined ? undefined : reads.get(node.group);
      if (read !== undefined) end(read);
    },
    survey(nodes) {
      for (const group of reads.keys()) if (!nodes.some((node) => node.group === group)) reads.delete(group);
      for (const node of nodes) {
        if (node.paused) continue;
        readByLease(node);
        begin(node);
      }
    },
  };
}
