/** One node's part in detecting a quorum that is lost for good, and in `torchring cluster recover`. */
import { type Clock, delay, type Logger, type Problem } from '../../lib/base/index.ts';
import { type LogReport, lostVoters, planRecovery, type RecoveryPlan } from '../control/recovery_plan.ts';
import { ProposalError, proposalErrorCodes } from '../errors.ts';
import type { Membership } from '../members/membership.ts';
import { quorumOf } from '../raft/progress.ts';
import type { DiskReporter } from '../storage/disk_reporter.ts';
import type { RaftGroup } from './raft_group.ts';

const electionDeadlineMs = 10_000;
const lookMs = 50;

interface Deps {
  readonly nodeId: string;
  readonly group: RaftGroup;
  readonly disk: DiskReporter;
  readonly membership: Membership;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface RecoveryRequest {
  /** One report from every running node. */
  readonly reports: readonly LogReport[];
  /** Members that will not return, by the operator's word. */
  readonly gone: readonly string[];
  /** False: only plan. */
  readonly isConfirmed: boolean;
}

export class QuorumRecovery {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The voters that have returned without their Raft logs, by node ID. */
  get lostVoters(): readonly string[] {
    const { group, membership } = this.#deps;
    const known = membership.members().map(({ meta }) => ({ nodeId: meta.id, raftId: meta.raftId }));
    return lostVoters(group.node.raft?.voters ?? [], known);
  }

  problems(): Problem[] {
    const { nodeId, group, membership } = this.#deps;
    if (!group.node.lacksQuorum) return [];
    if (membership.member(nodeId)?.meta.lacksState === true) {
      const message = 'This node has no cluster state, and gets no work until there is a quorum';
      return [{ code: 'awaiting_state', severity: 'warning', message }];
    }
    const [voters, lost] = [group.node.raft?.voters.length ?? 0, this.lostVoters];
    if (lost.length === 0 || voters - lost.length >= quorumOf(voters)) return [];
    // In a cluster of two, the node that has kept its disk restores the quorum by itself.
    const members = group.node.isCurrent ? group.node.state.members : [];
    if (
      voters <= 2 &&
      membership.members().length <= 2 &&
      members.filter(({ status }) => status !== 'forgotten').length <= 2
    )
      return [];
    const message = `The quorum is lost for good: ${lost.length} of ${voters} voters have lost their data (${lost.join(', ')})`;
    return [{ code: 'quorum_lost', severity: 'error', message }];
  }

  report(): LogReport {
    const { nodeId, group, disk, membership } = this.#deps;
    const { selfId: raftId, leader = '', term, raft } = group.node;
    const meta = membership.member(nodeId)?.meta;
    return {
      nodeId,
      raftId,
      leader,
      term,
      isFresh: disk.isFresh,
      lastTerm: raft?.log.lastTerm ?? 0,
      lastIndex: raft?.log.lastIndex ?? 0,
      canOwn: meta?.role === 'node' && meta.lacksState !== true,
    };
  }

  /**
   * Plans a new Raft group from this node's log, which must be the most complete one. If confirmed, resolves once this
   * node leads it. Rejects with ProposalError; with the code `refused` its message is for the operator.
   */
  async recover({ reports, gone, isConfirmed }: RecoveryRequest): Promise<RecoveryPlan> {
    const { group, membership, clock, log } = this.#deps;
    const source = this.report();
    const reported = reports.find(({ nodeId }) => nodeId === source.nodeId);
    if (source.leader !== '' || source.term !== reported?.term || source.lastIndex !== reported.lastIndex)
      throw new ProposalError(
        proposalErrorCodes.refused,
        'the Raft group has changed meanwhile; check "torchring cluster status"',
      );
    const voters = group.node.raft?.log.config.voters ?? [];
    const { plan, snapshot } = planRecovery({
      source,
      state: group.node.loggedState(),
      voters,
      reports,
      gone,
      unlisted: membership.members().flatMap(({ meta }) => (meta.hasUnlistedData ? meta.id : [])),
      nowMs: clock.nowMs(),
    });
    if (!isConfirmed) return plan;
    log.warn({ ...plan }, 'Forming a new Raft group from the log of this node');
    // The new leader would add any member that gossip still counts as living.
    for (const id of plan.gone) membership.forget(id, { isSilent: true });
    group.step({ kind: 'recover', snapshot });
    const endMs = clock.monotonicMs() + electionDeadlineMs;
    while (!group.node.isCurrent || group.node.applied.index <= snapshot.lastIndex) {
      if (clock.monotonicMs() >= endMs)
        throw new ProposalError(
          proposalErrorCodes.uncertain,
          `${source.nodeId} has not started the new Raft group yet; check its log`,
        );
      await delay(clock, lookMs);
    }
    return plan;
  }
}
