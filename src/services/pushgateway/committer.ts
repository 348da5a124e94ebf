/**
 * Runs on the Raft leader: orders all changes, checks them and commits them in batches. One batch is in flight at a
 * time, so other Raft commands wait behind one at most.
 */

import {
  type ClusterParts,
  type EntryUpdate,
  ProposalError,
  proposalErrorCodes,
} from '../../cluster/index.ts';
import { type Clock, FairPool, inSlices, type Logger, type OnRefusal } from '../../lib/base/index.ts';
import { type Change, type Decision, decide, neverMs, removeGroups } from './changes.ts';
import { decodeGroup } from './group.ts';
import { GroupIndex } from './group_index.ts';
import { recordRemovals } from './removals.ts';
import { newPace, type Steps } from './steps.ts';

export type Outcome =
  | { readonly kind: 'committed' }
  /**
   * The change may have been committed, but it cannot be committed after a change that is submitted later.
   */
  | { readonly kind: 'retry' }
  | { readonly kind: 'refused'; readonly status: number; readonly message: string };

type Cluster = ClusterParts<'raft'>;

interface Waiting {
  readonly change: Change;
  readonly term: number;
  readonly resolve: (outcome: Outcome) => void;
}

/** A batch is closed at this size. Its last change, even a wipe, still fits into the command. */
const batchBytes = 128 * 1024;
const updateOverheadBytes = 40;
/** The IDs of more removed groups may not fit into the command of a wipe. */
const removedPerCommandMax = 2_000;
const waitingMax = 512;
const sweepIntervalMs = 1_000;
/** Each leader commits this before it reads the groups. */
const inUseMarker = { key: 'in-use', payload: Buffer.from('true'), expiresAtMs: neverMs };

export class Committer {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #onRefusal: OnRefusal | undefined;
  readonly #waiting: Waiting[] = [];
  readonly #consumers = new FairPool<object>();
  #current: { readonly term: number; readonly index: GroupIndex } | undefined;
  #isRunning = false;
  #nextSweepMs = 0;

  constructor(deps: { cluster: Cluster; clock: Clock; log: Logger; onRefusal?: OnRefusal }) {
    this.#onRefusal = deps.onRefusal;
    this.#cluster = deps.cluster;
    this.#clock = deps.clock;
    this.#log = deps.log;
  }

  /** The change is proposed in `term` or never, so that a delayed message cannot undo later changes. */
  async submit(change: Change, term: number): Promise<Outcome> {
    const [place, consumer = ''] = [{}, 'holder' in change ? change.holder : ''];
    if (!this.#leadsIn(term)) return { kind: 'retry' };
    if (!this.#consumers.take({ limit: waitingMax }, place, consumer)) {
      this.#onRefusal?.('push_queue', consumer);
      return { kind: 'retry' };
    }
    const outcome = new Promise<Outcome>((resolve) => this.#waiting.push({ change, term, resolve }));
    if (!this.#isRunning) void this.#drain();
    return outcome.finally(() => this.#consumers.delete(place));
  }

  #leadsIn(term: number): boolean {
    return this.#cluster.raft.isLeader() && this.#cluster.raft.term() === term;
  }

  async #drain(): Promise<void> {
    this.#isRunning = true;
    try {
      while (this.#waiting[0] !== undefined) await this.#commitBatch(this.#waiting[0].term);
    } catch (error) {
      // The index may contain changes that were not committed.
      this.#current = undefined;
      for (const { resolve } of this.#waiting.splice(0)) resolve({ kind: 'retry' });
      if (!(error instanceof ProposalError))
        this.#log.error({ err: error }, 'Failed to commit pushed metrics');
    } finally {
      this.#isRunning = false;
    }
  }

  async #commitBatch(term: number): Promise<void> {
    if (this.#current?.term !== term) {
      // Once this marker is applied, every earlier proposal has either been applied or never will be.
      await this.#propose(term, [{ space: 'pushState', put: inUseMarker }]);
      this.#current = { term, index: await inSlices(this.#buildIndex(), newPace(this.#clock)) };
    }
    const { index } = this.#current;
    await this.#sweep(index, term);
    const decisions = await inSlices(this.#decideBatch(index), newPace(this.#clock));
    await this.#commit(term, decisions);
    for (const { refusal } of decisions) {
      const outcome: Outcome =
        refusal === undefined
          ? { kind: 'committed' }
          : { kind: 'refused', status: refusal.statusCode, message: refusal.message };
      this.#waiting.shift()?.resolve(outcome);
    }
  }

  *#buildIndex(): Steps<GroupIndex> {
    const index = new GroupIndex();
    for (const entry of [...this.#cluster.raft.keyed('push').entries()]) {
      yield* index.put(entry, decodeGroup(entry.payload));
      yield;
    }
    return index;
  }

  /** Expired groups must neither count towards the limits nor conflict with a push. */
  async #sweep(index: GroupIndex, term: number): Promise<void> {
    if (this.#clock.monotonicMs() < this.#nextSweepMs) return;
    this.#nextSweepMs = this.#clock.monotonicMs() + sweepIntervalMs;
    const expired = index.keysExpiredAt(this.#clock.nowMs());
    const decision = await inSlices(removeGroups(index, expired), newPace(this.#clock));
    if (expired.length > 0) await this.#commit(term, [decision]);
  }

  async #commit(term: number, decisions: readonly Decision[]): Promise<void> {
    const updates = decisions.flatMap((decision) => decision.updates);
    const removed = decisions.flatMap((decision) => decision.removed ?? []);
    if (removed.length > 0) {
      const record = recordRemovals(removed, Math.floor(this.#clock.nowMs()));
      if (removed.length > removedPerCommandMax) await this.#propose(term, [record]);
      else updates.push(record);
    }
    await this.#propose(term, updates);
  }

  *#decideBatch(index: GroupIndex): Steps<Decision[]> {
    const decisions: Decision[] = [];
    let bytes = 0;
    for (const { change } of [...this.#waiting]) {
      const decision = yield* decide(index, change, Math.floor(this.#clock.nowMs()));
      decisions.push(decision);
      for (const update of decision.updates)
        bytes += updateOverheadBytes + ('put' in update ? update.put.payload.length : 0);
      if (bytes >= batchBytes) break;
    }
    return decisions;
  }

  async #propose(term: number, updates: readonly EntryUpdate[]): Promise<void> {
    if (!this.#leadsIn(term)) throw new ProposalError(proposalErrorCodes.noLeader, 'the leader has changed');
    await this.#cluster.raft.proposer.proposeAsLeader({ kind: 'updateEntries', updates });
  }
}
