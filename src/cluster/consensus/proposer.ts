/**
 * Brings a command to the leader, wherever it is, and waits until it is committed and applied here. Every
 * command is idempotent (a table has its version, a keyed entry its key), so what is uncertain is repeated
 * until the deadline.
 */

import { create } from '@bufbuild/protobuf';
import {
  ProposeRequestSchema,
  ProposeResponse_Status as Status,
} from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { type Clock, delay } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import { TransportError } from '../../lib/rpc/index.ts';
import type { ControlCommand } from '../control/commands.ts';
import { encodeCommand } from '../control/commands.ts';
import { ProposalError, proposalErrorCodes } from '../errors.ts';
import type { ClusterMetrics } from '../metrics.ts';
import { commandBytesMax } from '../raft/options.ts';
import type { RaftGroup } from './raft_group.ts';

const retryMs = 50;
/** One attempt at a leader that may have died unnoticed. */
const attemptMs = 2_000;

type Attempt = 'done' | 'notLeader' | 'uncertain';

function encodeWithinLimit(command: ControlCommand): Uint8Array {
  const bytes = encodeCommand(command);
  if (bytes.length > commandBytesMax) {
    throw new ProposalError(
      proposalErrorCodes.tooLarge,
      `a ${command.kind} command of ${bytes.length} bytes; at most ${commandBytesMax} fit`,
    );
  }
  return bytes;
}

export class Proposer {
  readonly #selfId: string;
  readonly #group: RaftGroup;
  readonly #pool: Calls;
  readonly #addressOf: (id: string) => string | undefined;
  readonly #deps: { clock: Clock; metrics: ClusterMetrics };

  constructor(
    selfId: string,
    group: RaftGroup,
    calls: { pool: Calls; addressOf: (id: string) => string | undefined },
    deps: { clock: Clock; metrics: ClusterMetrics },
  ) {
    this.#selfId = selfId;
    this.#group = group;
    this.#pool = calls.pool;
    this.#addressOf = calls.addressOf;
    this.#deps = deps;
  }

  /** Resolves when the command is committed and applied here. Rejects with ProposalError. */
  async propose(command: ControlCommand, deadlineMs: number): Promise<void> {
    const bytes = encodeWithinLimit(command);
    const outcome = await this.#bring(bytes, deadlineMs);
    this.#deps.metrics.proposals.inc({ outcome: outcome === 'done' ? 'committed' : outcome });
    if (outcome === 'uncertain') {
      throw new ProposalError(
        proposalErrorCodes.uncertain,
        `a ${command.kind} command may or may not be committed`,
      );
    }
    if (outcome === 'no_leader') {
      throw new ProposalError(
        proposalErrorCodes.noLeader,
        'no leader accepted the change: the cluster may have no quorum. Start the nodes that are down, or run "torchring cluster recover" if most are lost',
      );
    }
  }

  /**
   * Proposes once and never forwards, so that a deposed leader's decision cannot overwrite its successor's. Resolves
   * when the command is committed and applied. Rejects with ProposalError.
   */
  async proposeAsLeader(command: ControlCommand): Promise<void> {
    const here = this.#group.proposeHere(encodeWithinLimit(command));
    const late = Promise.withResolvers<{ outcome: 'uncertain' }>();
    const timer = this.#deps.clock.after(attemptMs, () => late.resolve({ outcome: 'uncertain' }));
    const outcome = here === undefined ? 'no_leader' : (await Promise.race([here, late.promise])).outcome;
    timer.cancel();
    this.#deps.metrics.proposals.inc({ outcome });
    if (outcome === 'committed') return;
    const code = outcome === 'no_leader' ? proposalErrorCodes.noLeader : proposalErrorCodes.uncertain;
    throw new ProposalError(code, `this node could not commit a ${command.kind} command as the leader`);
  }

  /** Whether this node has applied, within the deadline, all that had been committed when it was asked. */
  async catchUp(deadlineMs: number): Promise<boolean> {
    return (await this.#bring(new Uint8Array(), deadlineMs)) === 'done';
  }

  /** Retries at the current leader until the deadline. */
  async #bring(bytes: Uint8Array, deadlineMs: number): Promise<'done' | 'uncertain' | 'no_leader'> {
    const { clock } = this.#deps;
    const endMs = clock.monotonicMs() + deadlineMs;
    let uncertain = false;
    for (let leftMs = deadlineMs; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
      const outcome = await this.#attempt(bytes, Math.min(leftMs, attemptMs));
      if (outcome === 'done') return outcome;
      if (outcome === 'uncertain') uncertain = true;
      await delay(clock, retryMs);
    }
    return uncertain ? 'uncertain' : 'no_leader';
  }

  async #attempt(bytes: Uint8Array, deadlineMs: number): Promise<Attempt> {
    const here = this.#group.proposeHere(bytes);
    if (here !== undefined) {
      const late = delay(this.#deps.clock, deadlineMs).then(() => 'late' as const);
      const first = await Promise.race([here, late]);
      if (first === 'late' || first.outcome !== 'committed') return 'uncertain';
      return (await this.#group.applied(first.index, deadlineMs)) ? 'done' : 'uncertain';
    }
    const { leader } = this.#group.node;
    const address = leader === undefined || leader === this.#selfId ? undefined : this.#addressOf(leader);
    return address === undefined ? 'notLeader' : this.#forward(address, bytes, deadlineMs);
  }

  async #forward(address: string, command: Uint8Array, deadlineMs: number): Promise<Attempt> {
    try {
      const request = create(ProposeRequestSchema, { command });
      const { status, index } = await this.#pool.call(address, 'propose', request, { deadlineMs });
      if (status === Status.NOT_LEADER) return 'notLeader';
      if (status !== Status.COMMITTED) return 'uncertain';
      return (await this.#group.applied(Number(index), deadlineMs)) ? 'done' : 'uncertain';
    } catch (error) {
      if (error instanceof TransportError) return 'uncertain';
      throw error;
    }
  }
}
