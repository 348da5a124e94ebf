/**
 * Every node that could be elected from its disk has every committed entry (dissertation, section 3.6.2 and figure
 * 3.7). This detects an entry that was committed too early, without waiting for the election that would lose it.
 */
import { quorumOf } from '../../../src/cluster/raft/progress.ts';
import type { SimNode } from '../sim_node.ts';
import { type Checker, Violation } from './checker.ts';

export function lastingCommits(): Checker {
  const nodes = new Set<SimNode>();
  let judgedIndex = 0;
  return {
    promise: 'nobody can be elected who lacks what is committed',
    persisted: (node) => void nodes.add(node),
    applied({ id, group }, effect) {
      const entry = effect.kind === 'apply' ? effect.entries.at(-1) : undefined;
      const raft = group?.raft;
      if (entry === undefined || raft === undefined || entry.index <= judgedIndex) return;
      judgedIndex = entry.index;
      // While the voters change there is more than one quorum.
      if (raft.log.config.index > raft.commitIndex) return;
      const voters = [...nodes].filter(({ disk }) => raft.voters.includes(disk.bootstrap?.selfId ?? ''));
      for (const candidate of voters) {
        const { disk } = candidate;
        if (disk.snapshotIndex >= entry.index || disk.termAt(entry.index) === entry.term) continue;
        const votes = voters.filter((voter) => disk.isUpToDateWith(voter.disk)).length;
        if (votes >= quorumOf(raft.voters.length)) {
          throw new Violation(
            `${id} applied entry ${entry.index}, and ${candidate.id} could lead without it`,
          );
        }
      }
    },
  };
}
