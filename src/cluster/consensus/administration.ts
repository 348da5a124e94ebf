/** Planned changes: draining or forgetting a member, transferring leadership, and giving up a vote before a shutdown. */

import { type Clock, errorText, type Logger } from '../../lib/base/index.ts';
import type { GroupNode } from '../control/group_node.ts';
import { forgetCommand, lossOfForgetting } from '../control/lost_shards.ts';
import { refusalOf, type SettableStatus } from '../control/members.ts';
import { ProposalError, proposalErrorCodes } from '../errors.ts';
import { isLiving } from '../gossip/types.ts';
import type { NodeHealth } from '../health/node_health.ts';
import type { Members } from '../members/members.ts';
import type { Membership } from '../members/membership.ts';
import type { Subscribers } from '../subscribers.ts';
import { type Consensus, proposalDeadlineMs } from './consensus.ts';

/** How long a stopping node waits for its resignation to be committed. */
const resignDeadlineMs = 2_000;
/** For each of the two steps of handing over the leadership. An election would take longer. */
const stepDownDeadlineMs = 500;

interface Cluster {
  readonly events: Subscribers;
  readonly health: NodeHealth;
  readonly members: Members;
  readonly nodeId: string;
  readonly raft: Consensus;
}

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: GroupNode;
  readonly membership: Membership;
}

export class Administration {
  readonly #cluster: Cluster;
  readonly #deps: Deps;
  #onResigned: (() => void) | undefined;

  constructor(cluster: Cluster, deps: Deps) {
    this.#cluster = cluster;
    this.#deps = deps;
  }

  /**
   * Drains, reactivates or forgets a member. Resolves when that is committed, before any shard has moved. Rejects
   * with ProposalError; with the code `refused` its message is for the operator. A member that has the only copy of
   * any sample is forgotten only with `acceptsLoss`.
   */
  async setMember(nodeId: string, status: SettableStatus, acceptsLoss = false): Promise<void> {
    const { members, raft } = this.#cluster;
    const { membership, node, clock } = this.#deps;
    const [seen, nowMs] = [members.get(nodeId), clock.nowMs()];
    const isDrained = members.statusOf(nodeId) === 'drained';
    if (status === 'forgotten' && !isDrained && seen !== undefined && isLiving(seen.state))
      throw new ProposalError(proposalErrorCodes.refused, `${nodeId} is still running: drain it first`);
    const untilMs = clock.monotonicMs() + proposalDeadlineMs;
    do {
      if (clock.monotonicMs() > untilMs)
        throw new ProposalError(
          proposalErrorCodes.refused,
          `the shards of ${nodeId} are changing: try again`,
        );
      if (status === 'forgotten' && !acceptsLoss) this.#refuseLoss(nodeId);
      const change = { kind: 'setMember', nodeId, status } as const;
      await raft.propose(status === 'forgotten' ? forgetCommand(node.state, nodeId, seen, nowMs) : change);
      const reason = refusalOf(node.state, nodeId, status);
      if (reason !== undefined) throw new ProposalError(proposalErrorCodes.refused, reason);
      // The loss is void if other shards have come to rely on the node meanwhile.
    } while (
      status === 'forgotten' &&
      members.committed().some((one) => one.id === nodeId && one.status !== status)
    );
    if (status === 'forgotten') membership.forget(nodeId);
  }

  #refuseLoss(nodeId: string): void {
    const { members } = this.#cluster;
    const { state } = this.#deps.node;
    // A repeated request loses nothing more.
    if (members.statusOf(nodeId) === 'forgotten') return;
    const loss = lossOfForgetting(state, nodeId, members.get(nodeId));
    if (loss === undefined) return;
    throw new ProposalError(
      proposalErrorCodes.refused,
      refusalOf(state, nodeId, 'forgotten') ??
        `${loss}. To keep them, start it with its data directory and drain it. To give them up, repeat this with --yes (confirm=true in the API)`,
    );
  }

  votersChanged(voters: readonly string[]): void {
    if (!voters.includes(this.#cluster.nodeId)) this.#onResigned?.();
  }

  /** Resolves when this node sees `nodeId` lead. Rejects with ProposalError; if `refused`, its message is for the operator. */
  async transferLeadership(nodeId: string, deadlineMs: number = proposalDeadlineMs): Promise<void> {
    const voters = this.#cluster.raft.group()?.voters ?? [];
    if (!voters.includes(nodeId)) {
      const why = `${nodeId} is not a Raft voter; the voters are ${voters.join(', ') || 'not known yet'}`;
      throw new ProposalError(proposalErrorCodes.refused, why);
    }
    if (this.#cluster.raft.leader() === nodeId) return;
    await this.#cluster.raft.propose({ kind: 'transfer', nodeId }, deadlineMs);
    const led = Promise.withResolvers<void>();
    const unsubscribe = this.#cluster.events.subscribe({
      onLeader: (leader) => leader === nodeId && led.resolve(),
    });
    const late = new ProposalError(proposalErrorCodes.uncertain, `${nodeId} is not the leader yet`);
    const timer = this.#deps.clock.after(deadlineMs, () => led.reject(late));
    try {
      await led.promise;
    } finally {
      timer.cancel();
      unsubscribe();
    }
  }

  /** Spares the others an election, during which no shard could move and no notification be sent. Never rejects. */
  async stepDown(): Promise<void> {
    const { nodeId } = this.#cluster;
    if (this.#cluster.raft.leader() !== nodeId) return;
    const heirs = (this.#cluster.raft.group()?.voters ?? [])
      .flatMap((id) => this.#cluster.members.get(id) ?? [])
      .filter(({ state, meta }) => state === 'alive' && meta.id !== nodeId && meta.isStopping !== true);
    const heir = heirs.find(
      ({ meta }) => meta.role === 'node' && !this.#cluster.health.demoted.includes(meta.id),
    );
    if (heir === undefined) return;
    await this.transferLeadership(heir.meta.id, stepDownDeadlineMs).catch((error: unknown) =>
      this.#deps.log.debug({ err: errorText(error) }, 'Failed to transfer the leadership before stopping'),
    );
  }

  /** With two voters or fewer, the remaining nodes would lose quorum when this one stops. Never rejects. */
  async resignIfNeededForQuorum(): Promise<void> {
    const { nodeId, raft } = this.#cluster;
    const voters = this.#cluster.raft.group()?.voters ?? [];
    if (raft.lacksQuorum || voters.length > 2 || !voters.includes(nodeId)) return;
    const resigned = Promise.withResolvers<boolean>();
    this.#onResigned = () => resigned.resolve(true);
    const giveUp = (): void => resigned.resolve(false);
    const timer = this.#deps.clock.after(resignDeadlineMs, giveUp);
    raft.propose({ kind: 'resign', nodeId }, resignDeadlineMs).catch(giveUp);
    if (!(await resigned.promise))
      this.#deps.log.warn('Failed to resign as a voter before stopping; the remaining nodes may lose quorum');
    timer.cancel();
  }
}
