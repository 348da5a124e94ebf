/** Appends to the shards that this worker owns: in a round, as totals of deltas, or after the choice between redundant senders. */
import { assert, type Clock, CodedError } from '../../lib/base/index.ts';
import {
  actorErrorCodes,
  assertFence,
  type ClusterView,
  type HostedShards,
  mayBeOvertaken,
  type Write,
  writeKinds,
} from '../shards/index.ts';
import { type AppendOptions, type AppendOutcome, hasDeltas } from '../tsdb/index.ts';
import type { EarlierTotals } from './earlier_totals.ts';
import type { Senders } from './senders/senders.ts';
import type { StoredSamples } from './stored_samples.ts';
import { WriteRounds } from './write_rounds.ts';

/** The least time that an attempt gets. */
export const attemptDeadlineMs = 5_000;

const roundSamplesMax = 16_384;

type HostedShard = Awaited<ReturnType<HostedShards['host']>>;

interface Attempt {
  readonly hosted: HostedShard;
  readonly write: Write;
  readonly deadlineMs: number;
}

type Options = Pick<AppendOptions, 'bypassOutOfOrder' | 'earlierTotals' | 'precondition'>;

interface Deps {
  readonly clock: Clock;
  readonly hosted: Pick<HostedShards, 'host'>;
  /** An acknowledged write must reach this many replicas. */
  readonly minInSync: number;
  readonly stored: StoredSamples;
  readonly senders: Senders;
  readonly totals: EarlierTotals;
}

export class OwnAppends {
  readonly #view: ClusterView;
  readonly #deps: Deps;
  readonly #rounds: WriteRounds<Attempt, AppendOutcome>;
  /** Apart from those of clients, because each rule of a group may have to wait for the results before it. */
  readonly #ruleRounds: WriteRounds<Attempt, AppendOutcome>;

  constructor(view: ClusterView, deps: Deps) {
    this.#view = view;
    this.#deps = deps;
    const options = {
      run: (attempts: readonly Attempt[]) => this.#runGroup(attempts),
      sizeMax: roundSamplesMax,
    };
    this.#rounds = new WriteRounds(deps.clock, options);
    this.#ruleRounds = new WriteRounds(deps.clock, options);
  }

  async append(write: Write, deadlineMs: number = attemptDeadlineMs): Promise<AppendOutcome> {
    // A write that is stale already must not open a shard, or fail the others of its round.
    assertFence(this.#view, write);
    const hosted = await this.#deps.hosted.host(write.fence.shard);
    const mayBeOff = this.#deps.clock.isUncompared === true && this.#view.live.length > 1;
    const attempt = { hosted, write, deadlineMs };
    // A repeated result loses the samples of the deletions since its own evaluation, so it cannot share a record.
    if (write.kind === 'rule' && !write.isRepeated && this.#view.hasOthers)
      return this.#ruleRounds.add(write.fence.shard, attempt, write.batch.refs.length);
    if (!writeKinds[write.kind].isAcknowledged) return this.#appendAlone(attempt);
    // Writes that are judged by other rules share a round's messages and commits, but each needs its own record.
    const sharesRecord = write.kind === 'client' && !hasDeltas(write.batch) && !mayBeOvertaken(write);
    const outcome = await this.#rounds.add(
      sharesRecord ? write.fence.shard : attempt,
      attempt,
      write.batch.refs.length,
    );
    return mayBeOff ? unlessRefusedByClock(outcome) : outcome;
  }

  /** Throws `too_few_copies`. To be called before and after an acknowledged write: a replica that has left meanwhile lacks it. */
  requireReplicas(shard: number): void {
    if (this.#view.owns(shard)) this.#view.requireReplicas(shard, this.#deps.minInSync);
  }

  async #runGroup(attempts: readonly Attempt[]): Promise<AppendOutcome[]> {
    return attempts.length > 1 ? this.#ask(attempts) : [await this.#appendAlone(attempts[0] as Attempt)];
  }

  #appendAlone(attempt: Attempt): Promise<AppendOutcome> {
    const {
      hosted: { store },
      write,
      deadlineMs,
    } = attempt;
    const { kind, batch, fence } = write;
    const alone = async (write: Write, options?: Options): Promise<AppendOutcome> =>
      (await this.#ask([{ ...attempt, write }], options))[0] as AppendOutcome;
    if (hasDeltas(batch)) {
      assert(!writeKinds[kind].isMerged, 'ingest invariant violated: a handoff carries totals, not deltas');
      return this.#deps.totals.append(store, batch, (earlierTotals) => alone(write, { earlierTotals }));
    }
    if (!writeKinds[kind].hasSenders) return alone(write);
    return this.#deps.senders.append(
      store,
      batch,
      deadlineMs,
      (chosen, use, precondition) =>
        alone(
          { kind, fence, batch: chosen, isRepeated: use === 'repeat' || write.isRepeated },
          { bypassOutOfOrder: use === 'fill', precondition },
        ),
      kind === 'held' ? fence.lastDeletion : undefined,
    );
  }

  async #ask(attempts: readonly Attempt[], given?: Options): Promise<AppendOutcome[]> {
    const { hosted, write } = attempts[0] as Attempt;
    const { shard } = write.fence;
    const { isAcknowledged } = writeKinds[write.kind];
    const writes = attempts.map((one) => one.write);
    const mayBeLiveElsewhere: AppendOptions['mayBeLiveElsewhere'] = (labels, timeMs) =>
      this.#deps.stored.mayBeLiveElsewhere(shard, labels, timeMs);
    if (isAcknowledged) this.requireReplicas(shard);
    const outcomes = await hosted.actor.ask<AppendOutcome[]>(
      (replyTo) => ({ type: 'append', writes, options: { mayBeLiveElsewhere, ...given }, replyTo }),
      attempts.reduce((longest, { deadlineMs }) => Math.max(longest, deadlineMs), 0),
    );
    if (isAcknowledged) this.requireReplicas(shard);
    return outcomes;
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
