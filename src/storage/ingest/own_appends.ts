/** Appends to the shards that this worker owns: in a round, as totals of deltas, or after the choice between redundant senders. */
import { assert, type Clock, CodedError } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import { actorErrorCodes, type ClusterView, type HostedShards, notOwnerError } from '../shards/index.ts';
import {
  type AppendOptions,
  type AppendOutcome,
  hasDeltas,
  isAnyInRanges,
  splitError,
} from '../tsdb/index.ts';
import type { EarlierTotals } from './earlier_totals.ts';
import type { RouteOptions } from './route_options.ts';
import type { Senders } from './senders/senders.ts';
import type { StoredSamples } from './stored_samples.ts';
import { WriteRounds } from './write_rounds.ts';

/** The least time that an attempt gets. */
export const attemptDeadlineMs = 5_000;

interface OwnAppend
  extends Pick<
    RouteOptions,
    'isPromised' | 'mayWait' | 'hasSenders' | 'isRuleResult' | 'isLate' | 'lastDeletion'
  > {
  /** The same object for all parts of a request. */
  readonly request: object;
  readonly batch: WriteBatch;
  readonly encoded?: AppendOptions['encoded'];
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly isRepeated: boolean;
  /** The last deletion that the routing node knew when it made this attempt. */
  readonly routedAtDeletion: number;
}

type HostedShard = Awaited<ReturnType<HostedShards['host']>>;

/** A client's write that waits for its round. */
interface GatheredWrite {
  readonly hosted: HostedShard;
  readonly request: object;
  readonly own: OwnAppend;
  readonly deadlineMs: number;
  readonly splits: number;
}

interface Deps {
  readonly clock: Clock;
  /** An acknowledged write must reach this many replicas. */
  readonly minInSync: number;
  readonly stored: StoredSamples;
  readonly senders: Senders;
  readonly totals: EarlierTotals;
}

export class OwnAppends {
  readonly #view: ClusterView;
  readonly #deps: Deps;
  readonly #rounds: WriteRounds<GatheredWrite, AppendOutcome>;

  constructor(view: ClusterView, deps: Deps) {
    this.#view = view;
    this.#deps = deps;
    this.#rounds = new WriteRounds(deps.clock, (writes) => this.#appendGathered(writes));
  }

  /** May throw. */
  append(
    hosted: HostedShard,
    own: OwnAppend,
    deadlineMs: number = attemptDeadlineMs,
  ): Promise<AppendOutcome> {
    this.#requireNotOvertaken(own);
    const appended = this.#append(hosted, own, deadlineMs);
    const mayBeOff = this.#deps.clock.isUncompared === true && this.#view.live.length > 1;
    return mayBeOff && own.isPromised === true ? appended.then(unlessRefusedByClock) : appended;
  }

  #append(hosted: HostedShard, own: OwnAppend, deadlineMs: number): Promise<AppendOutcome> {
    const { store } = hosted;
    assert(this.#view.owns(store.shard), 'ingest invariant violated: only the owner appends to a shard');
    if (own.isPromised === true && own.hasSenders !== true && !hasDeltas(own.batch))
      return this.#rounds.add(
        store.shard,
        { hosted, request: own.request, own, deadlineMs, splits: this.#view.splits },
        own.batch.refs.length,
      );
    const append = async (
      batch: WriteBatch,
      bypassOutOfOrder: boolean,
      isRepeated: boolean,
      more: Pick<AppendOptions, 'earlierTotals' | 'precondition'> = {},
    ): Promise<AppendOutcome> => {
      const [outcome] = await this.#ask(hosted, [batch], own, deadlineMs, {
        bypassOutOfOrder,
        isRepeated,
        earlierTotals: more.earlierTotals,
        precondition: () => {
          this.#requireNotOvertaken(own);
          more.precondition?.();
        },
      });
      return outcome as AppendOutcome;
    };
    if (hasDeltas(own.batch)) {
      assert(!own.bypassOutOfOrder, 'ingest invariant violated: a handoff carries totals, not deltas');
      return this.#deps.totals.append(store, own.batch, (earlierTotals) =>
        append(own.batch, false, true, { earlierTotals }),
      );
    }
    if (own.hasSenders !== true) return append(own.batch, own.bypassOutOfOrder, own.isRepeated);
    return this.#deps.senders.append(
      store,
      own.batch,
      deadlineMs,
      (chosen, kind, precondition) =>
        append(chosen, kind === 'fill', kind === 'repeat' || own.isRepeated, { precondition }),
      own.isLate === true ? (own.lastDeletion ?? 0) : undefined,
    );
  }

  /** The writes differ only in their batches. If the oldest one's view of the shard still holds, so do the others'. */
  #appendGathered(writes: readonly GatheredWrite[]): Promise<AppendOutcome[]> {
    const { hosted, own, splits } = writes[0] as GatheredWrite;
    const { shard } = hosted.store;
    if (!this.#view.isAt(splits)) throw splitError();
    if (this.#view.sampleEpoch(shard) !== own.epoch) throw notOwnerError(shard, this.#view.self);
    const deadlineMs = writes.reduce((longest, write) => Math.max(longest, write.deadlineMs), 0);
    const batches = writes.map((write) => write.own.batch);
    return this.#ask(hosted, batches, own, deadlineMs, {
      bypassOutOfOrder: own.bypassOutOfOrder,
      isRepeated: own.isRepeated,
      precondition: () => {
        for (const write of writes) this.#requireNotOvertaken(write.own);
      },
    });
  }

  /**
   * A delayed attempt may have been given up, and its retry acknowledged and deleted. Failing it is safe either way, since
   * a router that still waits tries again.
   */
  #requireNotOvertaken({ batch, isPromised, routedAtDeletion }: OwnAppend): void {
    if (isPromised === true && isAnyInRanges(batch, this.#view.deletions.after(routedAtDeletion)))
      throw new CodedError(actorErrorCodes.unavailable, 'a deletion of its samples has overtaken the write');
  }

  #ask(
    { actor, store }: HostedShard,
    batches: readonly WriteBatch[],
    own: OwnAppend,
    deadlineMs: number,
    terms: Pick<OwnAppend, 'bypassOutOfOrder' | 'isRepeated'> &
      Pick<AppendOptions, 'earlierTotals' | 'precondition'>,
  ): Promise<AppendOutcome[]> {
    const { epoch, mayWait = false, isPromised = false, isRuleResult = false } = own;
    // A sample that fills a gap of another sender is merged too.
    const isLate = own.isLate === true || own.hasSenders === true;
    return this.withReplicas(store.shard, isPromised, () =>
      actor.ask<AppendOutcome[]>(
        (replyTo) => ({
          type: 'append',
          batches,
          encoded: own.hasSenders === true || batches.length > 1 ? undefined : own.encoded,
          epoch,
          bypassOutOfOrder: terms.bypassOutOfOrder,
          isLate,
          lastDeletion: this.#appliedDeletion(own),
          mayWait,
          // A client resends a request whose response it did not get.
          isRepeated: terms.isRepeated || isPromised,
          isRuleResult,
          earlierTotals: terms.earlierTotals,
          precondition: terms.precondition,
          mayBeLiveElsewhere: (labels, timeMs) =>
            this.#deps.stored.mayBeLiveElsewhere(store.shard, labels, timeMs),
          replyTo,
        }),
        deadlineMs,
      ),
    );
  }

  /** The store drops the samples that the deletions after this one remove. Undefined if it drops none. */
  #appliedDeletion({ hasSenders, bypassOutOfOrder, isLate, lastDeletion }: OwnAppend): number | undefined {
    if (hasSenders === true) return undefined;
    if (bypassOutOfOrder && isLate !== true) return lastDeletion ?? 0;
    // A resent scrape does not wait until this node has learned of a deletion.
    return lastDeletion === undefined ? undefined : Math.min(lastDeletion, this.#view.deletions.last);
  }

  /**
   * Appends to a shard and checks that this node still owns it afterwards: an append may wait for the store, and a
   * former owner replicates to no one. For an acknowledged write, rejects with `too_few_copies` unless enough
   * replicas are in sync both before and after, since a replica that timed out meanwhile lacks the samples.
   */
  async withReplicas<T>(shard: number, isPromised: boolean, append: () => Promise<T>): Promise<T> {
    // A write may have waited for earlier samples. The new owner would never learn of what is stored here now.
    if (!this.#view.owns(shard)) throw notOwnerError(shard, this.#view.self);
    if (isPromised) this.#view.requireReplicas(shard, this.#deps.minInSync);
    const epoch = this.#view.table.shards[shard]?.epoch;
    const { splits } = this.#view;
    const outcome = await append();
    if (!this.#view.isAt(splits)) throw splitError();
    if (!this.#view.owns(shard) || this.#view.table.shards[shard]?.epoch !== epoch)
      throw notOwnerError(shard, this.#view.self);
    if (isPromised) this.#view.requireReplicas(shard, this.#deps.minInSync);
    return outcome;
  }
}

/** A sender drops what is refused, so a clock that the other nodes are about to correct must not decide that. */
function unlessRefusedByClock(outcome: AppendOutcome): AppendOutcome {
  if (outcome.tooFarInFuture + outcome.tooOld === 0) return outcome;
  throw new CodedError(
    actorErrorCodes.unavailable,
    "the owner has not compared its clock with the cluster's yet",
  );
}
