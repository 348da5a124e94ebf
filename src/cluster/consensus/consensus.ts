/** The Raft group as other modules use it: its leader, its entries, and proposals. */
import type { ControlCommand, EntrySpace } from '../control/commands.ts';
import type { ControlState } from '../control/control_state.ts';
import type { GroupNode } from '../control/group_node.ts';
import { ProposalError, proposalErrorCodes } from '../errors.ts';
import type { ClusterHooks, KeyedEntries } from '../hooks.ts';
import type { Group } from '../raft/bootstrap_types.ts';
import type { Subscribers } from '../subscribers.ts';
import type { Proposer } from './proposer.ts';

export const proposalDeadlineMs = 5_000;

interface Deps {
  readonly events: Subscribers;
  /** For a node without a leader: the state to read this space from, if not the applied one. */
  readonly loggedState: (space: EntrySpace) => ControlState | undefined;
}

export class Consensus {
  readonly #node: GroupNode;
  readonly #proposer: Proposer;
  readonly #deps: Deps;
  #leads = false;
  #stopped = false;

  constructor(node: GroupNode, proposer: Proposer, deps: Deps) {
    this.#node = node;
    this.#proposer = proposer;
    this.#deps = deps;
  }

  /** The Raft group and its voters, by node ID; undefined before bootstrap. */
  group(): Group | undefined {
    return this.#node.group;
  }

  leader(): string | undefined {
    return this.#node.leader;
  }

  term(): number {
    return this.#node.term;
  }

  /** Whether this node leads and has applied all that its predecessors committed. */
  isLeader(): boolean {
    return !this.#stopped && this.#node.leadsFully;
  }

  /** Whether this node sees no quorum, so that the table, silences and the notification log cannot change. */
  get lacksQuorum(): boolean {
    // A stopped node has no quorum either.
    return this.#stopped || this.#node.lacksQuorum;
  }

  /** The replicated entries of one space. */
  keyed(space: EntrySpace): KeyedEntries {
    const node = this.#node;
    const state = node.isLed ? node.state : (this.#deps.loggedState(space) ?? node.state);
    return {
      get: (key) => state.get(space, key),
      entries: () => state.entries(space),
      changesSince: (mark) => state.changesSince(space, mark),
    };
  }

  /** Leader-only proposals. */
  get proposer(): Pick<Proposer, 'proposeAsLeader'> {
    return this.#proposer;
  }

  /** Resolves when the command is committed and applied here. Rejects with ProposalError. */
  async propose(command: ControlCommand, deadlineMs: number = proposalDeadlineMs): Promise<void> {
    if (this.#stopped) throw new ProposalError(proposalErrorCodes.stopped, 'this node has stopped');
    await this.#proposer.propose(command, deadlineMs);
  }

  /** Resolves with whether this node applied, within the deadline, every entry that was committed before the call. */
  async catchUp(deadlineMs: number): Promise<boolean> {
    return !this.#stopped && (await this.#proposer.catchUp(deadlineMs));
  }

  /** Tells a new subscriber what the others have been told. */
  replay(hooks: ClusterHooks): void {
    if (this.leader() !== undefined) hooks.onLeader?.(this.leader());
    if (this.#leads) hooks.onLeading?.(true);
    if (this.lacksQuorum) hooks.onFrozen?.(true);
  }

  /** Tells the subscribers if this node has begun or ceased to lead. */
  checkLeading(): void {
    const leads = this.isLeader();
    if (leads === this.#leads) return;
    this.#leads = leads;
    this.#deps.events.notify((hooks) => hooks.onLeading?.(leads));
  }

  stop(): void {
    this.#stopped = true;
    this.checkLeading();
  }
}
