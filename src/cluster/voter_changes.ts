/** Planned changes among the voters: transferring leadership, and giving up a vote before a clean shutdown. */
import { type Clock, errorText, type Logger } from '../lib/base/index.ts';
import type { ControlCommand } from './control/commands.ts';
import { ProposalError, proposalErrorCodes } from './errors.ts';
import type { Member } from './gossip/types.ts';
import type { ClusterHooks } from './hooks.ts';
import type { Group } from './raft/bootstrap_types.ts';

/** How long a stopping node waits for its resignation to be committed. */
const resignDeadlineMs = 2_000;
/** For each of the two steps of handing over the leadership. An election would take longer. */
const stepDownDeadlineMs = 500;

interface Voter {
  readonly nodeId: string;
  readonly isFrozen: boolean;
  readonly health: { readonly demoted: readonly string[] };
  group(): Group | undefined;
  leader(): string | undefined;
  member(id: string): Member | undefined;
  propose(command: ControlCommand, deadlineMs: number): Promise<void>;
  subscribe(hooks: ClusterHooks): () => void;
}

export class VoterChanges {
  readonly #node: Voter;
  readonly #clock: Clock;
  readonly #log: Logger;
  #onResigned: (() => void) | undefined;

  constructor(node: Voter, { clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.#node = node;
    this.#clock = clock;
    this.#log = log;
  }

  votersChanged(voters: readonly string[]): void {
    if (!voters.includes(this.#node.nodeId)) this.#onResigned?.();
  }

  /** Resolves when this node sees `nodeId` lead. Rejects with ProposalError. */
  async transferLeadership(nodeId: string, deadlineMs: number): Promise<void> {
    const voters = this.#node.group()?.voters ?? [];
    if (!voters.includes(nodeId)) {
      const why = `${nodeId} is not a Raft voter; the voters are ${voters.join(', ') || 'not known yet'}`;
      throw new ProposalError(proposalErrorCodes.refused, why);
    }
    if (this.#node.leader() === nodeId) return;
    await this.#node.propose({ kind: 'transfer', nodeId }, deadlineMs);
    const led = Promise.withResolvers<void>();
    const unsubscribe = this.#node.subscribe({ onLeader: (leader) => leader === nodeId && led.resolve() });
    const late = new ProposalError(proposalErrorCodes.uncertain, `${nodeId} is not the leader yet`);
    const timer = this.#clock.after(deadlineMs, () => led.reject(late));
    try {
      await led.promise;
    } finally {
      timer.cancel();
      unsubscribe();
    }
  }

  /** Spares the others an election, during which no shard could move and no notification be sent. Never rejects. */
  async stepDown(): Promise<void> {
    const { nodeId } = this.#node;
    if (this.#node.leader() !== nodeId) return;
    const heirs = (this.#node.group()?.voters ?? [])
      .flatMap((id) => this.#node.member(id) ?? [])
      .filter(({ state, meta }) => state === 'alive' && meta.id !== nodeId && meta.isStopping !== true);
    const heir = heirs.find(
      ({ meta }) => meta.role === 'node' && !this.#node.health.demoted.includes(meta.id),
    );
    if (heir === undefined) return;
    await this.transferLeadership(heir.meta.id, stepDownDeadlineMs).catch((error: unknown) =>
      this.#log.debug({ err: errorText(error) }, 'Failed to transfer the leadership before stopping'),
    );
  }

  /** With two voters or fewer, the remaining nodes would lose quorum when this one stops. Never rejects. */
  async resignIfNeededForQuorum(): Promise<void> {
    const { nodeId, isFrozen } = this.#node;
    const voters = this.#node.group()?.voters ?? [];
    if (isFrozen || voters.length > 2 || !voters.includes(nodeId)) return;
    const resigned = Promise.withResolvers<boolean>();
    this.#onResigned = () => resigned.resolve(true);
    const giveUp = (): void => resigned.resolve(false);
    const timer = this.#clock.after(resignDeadlineMs, giveUp);
    this.#node.propose({ kind: 'resign', nodeId }, resignDeadlineMs).catch(giveUp);
    if (!(await resigned.promise))
      this.#log.warn('Failed to resign as a voter before stopping; the remaining nodes may lose quorum');
    timer.cancel();
  }
}
