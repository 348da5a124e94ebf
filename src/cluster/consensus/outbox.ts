/**
 * Outgoing Raft messages: one call at a time per peer, and messages queued meanwhile go with the next. Raft
 * retransmits, so a failed call drops its messages. A peer's immediate replies come back in the response.
 */
import type { Logger } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/rpc/index.ts';
import type { ClusterMetrics } from '../metrics.ts';
import type { BootstrapMessage } from '../raft/bootstrap_types.ts';
import { nodeOf } from '../raft/raft_id.ts';
import type { RaftMessage } from '../raft/types.ts';
import type { UnlistedData } from '../shards/unlisted_data.ts';
import { bootstrapToWire, raftFromWire, raftToWire } from '../wire/raft_codec.ts';
import { snapshotPartBytes, splitSnapshots } from '../wire/snapshot_parts.ts';

const callDeadlineMs = 5_000;
const waitingMax = 256;
const bootstrapDeadlineMs = 2_000;

type Receive = (message: RaftMessage) => void;

const isLargeSnapshot = ({ body }: RaftMessage): boolean =>
  body.kind === 'snapshot' && body.snapshot.state.length > snapshotPartBytes;

export class PeerOutbox {
  readonly #pool: Calls;
  readonly #addressOf: (id: string) => string | undefined;
  readonly #metrics: ClusterMetrics;
  readonly #log: Logger;
  readonly #unlisted: Pick<UnlistedData, 'incarnation' | 'hear'>;
  /** The peers that a large snapshot is being sent to. */
  readonly #restoring = new Set<string>();
  readonly #waiting = new Map<string, RaftMessage[]>();
  readonly #busy = new Set<string>();
  /** The peer whose call is being handled: messages to it go with the response. */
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
    // Raft repeats a snapshot after an election timeout, which a large one may outlast.
    if (isLargeSnapshot(message) && (this.#restoring.has(to) || waiting.some(isLargeSnapshot))) return;
    if (waiting.length >= waitingMax) waiting.shift();
    waiting.push(message);
    this.#waiting.set(to, waiting);
  }

  /** Handles a peer's call with `run`, and returns the resulting messages to that peer. */
  answer(id: string, run: () => void): readonly RaftMessage[] {
    this.#answering = id;
    try {
      run();
    } finally {
      this.#answering = undefined;
    }
    // A response cannot be split, so a large snapshot waits for the next flush. A newer term must not overtake it.
    if (this.#restoring.has(id) || this.#waiting.get(id)?.some(isLargeSnapshot)) return [];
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

  /** Never rejects. Resolves with the peer's replies, or none if it was unreachable. */
  async #call(id: string, groupId: string, waiting: readonly RaftMessage[]): Promise<readonly RaftMessage[]> {
    const address = this.#addressOf(id);
    if (address === undefined) return [];
    try {
      const whole = raftToWire(groupId, waiting, this.#unlisted.incarnation);
      const isLarge = waiting.some(isLargeSnapshot);
      if (isLarge) this.#restoring.add(id);
      const replies: RaftMessage[] = [];
      for (const batch of isLarge ? splitSnapshots(whole) : [whole]) {
        const answer = await this.#pool.call(address, 'raft', batch, { deadlineMs: callDeadlineMs });
        this.#metrics.raftCalls.inc({ outcome: 'ok' });
        this.#unlisted.hear(id, Number(answer.unlistedIncarnation));
        replies.push(...raftFromWire(answer));
      }
      return replies;
    } catch (error) {
      this.#metrics.raftCalls.inc({ outcome: 'failed' });
      this.#log.debug({ peer: id, err: error }, 'Failed to deliver Raft messages');
      this.#waiting.delete(id);
      return [];
    } finally {
      this.#restoring.delete(id);
    }
  }

  #take(id: string): RaftMessage[] | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting;
  }

  /** Bootstrap messages are rare and are retried, so each is a call of its own. */
  sendBootstrap(message: BootstrapMessage): void {
    const address = this.#addressOf(nodeOf(message.to));
    if (address === undefined) return;
    this.#pool
      .call(address, 'birth', bootstrapToWire(message), { deadlineMs: bootstrapDeadlineMs })
      .catch((error: unknown) => {
        this.#log.debug({ peer: message.to, err: error }, 'Failed to deliver a bootstrap message');
      });
  }
}
