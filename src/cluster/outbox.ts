/**
 * Messages of the control group on their way to peers: one call at a time per peer, what gathers meanwhile
 * goes with the next. Raft repeats what is lost, so a failed call drops what was waiting. What a peer has to answer at once
 * comes back with its call.
 */
import type { Logger } from '../base/index.ts';
import type { Calls } from '../rpc/index.ts';
import type { ClusterMetrics } from './metrics.ts';
import type { BirthMessage } from './raft/birth_types.ts';
import { nodeOf } from './raft/raft_id.ts';
import type { RaftMessage } from './raft/types.ts';
import type { UnlistedData } from './unlisted_data.ts';
import { birthToWire, raftFromWire, raftToWire } from './wire/raft_codec.ts';

const callDeadlineMs = 5_000;
const waitingMax = 256;
const birthDeadlineMs = 2_000;

type Receive = (message: RaftMessage) => void;

export class PeerOutbox {
  readonly #pool: Calls;
  readonly #addressOf: (id: string) => string | undefined;
  readonly #metrics: ClusterMetrics;
  readonly #log: Logger;
  readonly #unlisted: Pick<UnlistedData, 'incarnation' | 'hear'>;
  readonly #waiting = new Map<string, RaftMessage[]>();
  readonly #busy = new Set<string>();
  /** Whose call is being answered: what there is to say goes with the answer. */
  #answering: string | undefined;

  constructor(
    pool: Calls,
    addressOf: (id: string) => string | undefined,
    deps: {
      readonly metrics: ClusterMetrics;
      readonly log: Logger;
      readonly unlisted: Pick<UnlistedData, 'incarnation' | 'hear'>;
    },
  ) {
    this.#pool = pool;
    this.#addressOf = addressOf;
    this.#metrics = deps.metrics;
    this.#log = deps.log;
    this.#unlisted = deps.unlisted;
  }

  add(message: RaftMessage): void {
    const to = nodeOf(message.to);
    const waiting = this.#waiting.get(to) ?? [];
    if (waiting.length >= waitingMax) waiting.shift();
    waiting.push(message);
    this.#waiting.set(to, waiting);
  }

  /** Runs what a peer's call leads to; the messages to that peer that came of it. */
  answer(id: string, run: () => void): readonly RaftMessage[] {
    this.#answering = id;
    try {
      run();
    } finally {
      this.#answering = undefined;
    }
    return this.#take(id) ?? [];
  }

  /** Starts a call to every peer that has messages waiting and none under way; `receive` gets what they answer. */
  flush(groupId: string, receive: Receive): void {
    for (const id of this.#waiting.keys()) {
      if (this.#busy.has(id) || id === this.#answering) continue;
      this.#busy.add(id);
      this.#sendTo(id, groupId, receive).catch((error: unknown) => {
        this.#log.error({ peer: id, err: error }, 'Failed to send Raft messages');
      });
    }
  }

  async #sendTo(id: string, groupId: string, receive: Receive): Promise<void> {
    try {
      for (let waiting = this.#take(id); waiting !== undefined; waiting = this.#take(id)) {
        for (const message of await this.#call(id, groupId, waiting)) receive(message);
      }
    } finally {
      this.#busy.delete(id);
    }
  }

  /** Never rejects: what the peer answered, nothing when it was not reached. */
  async #call(id: string, groupId: string, waiting: readonly RaftMessage[]): Promise<readonly RaftMessage[]> {
    const address = this.#addressOf(id);
    if (address === undefined) return [];
    try {
      const batch = raftToWire(groupId, waiting, this.#unlisted.incarnation);
      const answer = await this.#pool.call(address, 'raft', batch, { deadlineMs: callDeadlineMs });
      this.#metrics.raftCalls.inc({ outcome: 'ok' });
      this.#unlisted.hear(id, Number(answer.unlistedIncarnation));
      return raftFromWire(answer);
    } catch (error) {
      this.#metrics.raftCalls.inc({ outcome: 'failed' });
      this.#log.debug({ peer: id, err: error }, 'Failed to deliver Raft messages');
      this.#waiting.delete(id);
      return [];
    }
  }

  #take(id: string): RaftMessage[] | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting;
  }

  /** Births are rare and repeat themselves: each message is a call of its own. */
  sendBirth(message: BirthMessage): void {
    const address = this.#addressOf(nodeOf(message.to));
    if (address === undefined) return;
    this.#pool
      .call(address, 'birth', birthToWire(message), { deadlineMs: birthDeadlineMs })
      .catch((error: unknown) => {
        this.#log.debug({ peer: message.to, err: error }, 'Failed to deliver a bootstrap message');
      });
  }
}
