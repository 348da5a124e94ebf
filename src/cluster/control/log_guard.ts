/**
 * Notices that this node started from an older copy of its disk, and keeps it from voting until it has caught up. It has
 * forgotten entries that it acknowledged, so its vote could elect a leader that lacks committed ones. The evidence is its
 * disk mark (`storage/lost_disk.ts`), which it finds in the leader's log, or which a candidate cites in its request.
 */

import type { RaftMessage } from '../raft/types.ts';
import { markedIndex } from '../storage/lost_disk.ts';
import type { ControlState } from './control_state.ts';

export class LogGuard {
  readonly #selfId: string;
  readonly #indexAtStart: number;
  #hasGoneBack = false;
  #hasCaughtUp = false;
  /** Where the logs of the other voters end, by their requests since this start. */
  readonly #logs = new Map<string, { readonly lastIndex: number; readonly lastTerm: number }>();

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
  admits({ from, body }: RaftMessage, voters: readonly string[]): boolean {
    if (body.kind === 'voteResponse') return !this.abstains;
    if (body.kind !== 'voteRequest' || this.#hasCaughtUp) return true;
    this.#logs.set(from, body);
    this.#hasGoneBack ||= (body.markedIndex ?? 0) > this.#indexAtStart;
    // A candidate whose log is as new as that of every voter has each committed entry that still exists.
    const isCovered = (voter: string): boolean => {
      const log = this.#logs.get(voter);
      return log !== undefined && (body.lastTerm - log.lastTerm || body.lastIndex - log.lastIndex) >= 0;
    };
    return !this.#hasGoneBack || voters.every((voter) => voter === this.#selfId || isCovered(voter));
  }

  /**
   * Returns the message to send, or undefined to drop it. `logged` is the state that results from this node's
   * whole log.
   */
  outgoing(message: RaftMessage, logged: () => ControlState): RaftMessage | undefined {
    if (message.body.kind !== 'voteRequest') return message;
    // Its pre-votes only tell the others where its log ends.
    if (this.abstains && !message.body.preVote) return undefined;
    const index = markedIndex(logged(), message.to);
    return index === 0 ? message : { ...message, body: { ...message.body, markedIndex: index } };
  }
}
