/**
 * Notices that this node started from an older copy of its disk, and keeps it from voting until it has caught up. It has
 * forgotten entries that it acknowledged, so its vote could elect a leader that lacks committed ones. The evidence is its
 * disk mark (`lost_disk.ts`), which it finds in the leader's log, or which a candidate cites in its request. Counts ticks.
 */
import { markedIndex } from '../lost_disk.ts';
import type { RaftMessage } from '../raft/types.ts';
import type { ControlState } from './control_state.ts';

/** Voters with intact logs have elected a leader by then, if they are a quorum. */
const electionTicks = 100;

export class LogGuard {
  readonly #selfId: string;
  readonly #indexAtStart: number;
  #hasGoneBack = false;
  #hasCaughtUp = false;
  /** For how long all voters have been up without a leader. */
  #stuckTicks = 0;

  constructor(selfId: string, indexAtStart: number) {
    this.#selfId = selfId;
    this.#indexAtStart = indexAtStart;
  }

  get hasGoneBack(): boolean {
    return this.#hasGoneBack;
  }

  get abstains(): boolean {
    return this.#hasGoneBack && !this.#hasCaughtUp;
  }

  tick(isStuck: boolean): void {
    this.#stuckTicks = isStuck ? this.#stuckTicks + 1 : 0;
  }

  /**
   * Call when the state is current. Only the first call counts, because later marks were written by this
   * process.
   */
  caughtUp(state: ControlState): void {
    if (this.#hasCaughtUp) return;
    this.#hasCaughtUp = true;
    this.#hasGoneBack ||= markedIndex(state, this.#selfId) > this.#indexAtStart;
  }

  /** Whether Raft may see the message. */
  admits({ body }: RaftMessage, voters: number): boolean {
    if (body.kind !== 'voteRequest' || this.#hasCaughtUp) return true;
    const isAhead = (body.markedIndex ?? 0) > this.#indexAtStart;
    this.#hasGoneBack ||= isAhead;
    if (!this.#hasGoneBack) return true;
    // With two voters, the other one has every committed entry. If most voters started from older copies, a
    // newer log is the best available.
    return isAhead && (voters <= 2 || this.#stuckTicks >= electionTicks);
  }

  /**
   * Returns the message to send, or undefined to drop it. `logged` is the state that results from this node's
   * whole log.
   */
  outgoing(message: RaftMessage, logged: () => ControlState): RaftMessage | undefined {
    if (message.body.kind !== 'voteRequest') return message;
    if (this.abstains) return undefined;
    const index = markedIndex(logged(), message.to);
    return index === 0 ? message : { ...message, body: { ...message.body, markedIndex: index } };
  }
}
