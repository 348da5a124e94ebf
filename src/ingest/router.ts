/**
 * Routes samples to the owners of their series: directly to a shard of this worker, otherwise over the peer channel.
 * It follows a moving shard until the deadline, so the outcome is final: stored, refused permanently, or unavailable.
 * Retries are safe because samples form a set. A retry is flagged, or the owner would count the samples it already
 * has as out of order.
 */
import { type Clock, CodedError, errorText, type Random } from '../base/index.ts';
import { placementShard } from '../cluster/index.ts';
import type { Labels, WriteBatch } from '../model/index.ts';
import type { ClusterView, HostedShards, PeerChannel } from '../shards/index.ts';
import { actorErrorCodes, notOwnerError } from '../shards/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';
import { type BatchPart, BatchSplitter } from './batch_split.ts';
import type { IngestOutcome } from './ingest_outcome.ts';
import { addOutcome, emptyOutcome } from './ingest_outcome.ts';
import { BatchCutter, ingestPieces, shortSamplesMax } from './long_batch.ts';
import { OwnerWatch } from './owner_watch.ts';
import { Senders } from './senders/senders.ts';
import { SentBatches } from './sent_batches.ts';

/** How long a batch may look for its owner: longer than a failover takes. */
const routeDeadlineMs = 15_000;
/** One attempt. */
const attemptDeadlineMs = 5_000;
/** Pause before the next attempt unless a new table comes first. */
const retryPauseMs = 200;

/** The result of the attempts to write one part. */
interface Attempts {
  /** A shard of this worker may still read the batch. */
  isHeld: boolean;
  /** A failed attempt may still have stored some samples. */
  mayBeStored: boolean;
}

type PartOutcome = AppendOutcome & Pick<IngestOutcome, 'verdicts'>;

interface PartResult {
  readonly part: BatchPart;
  /** Undefined: `error` says why not. */
  readonly appended: PartOutcome | undefined;
  readonly error: unknown;
  readonly isHeld: boolean;
}

export interface RouteOptions {
  /** Handed-over data: merged at any age under its own epoch. */
  readonly handOverEpoch?: number;
  /** The client gets an acknowledgement, so the required number of replicas must have the samples. */
  readonly isPromised?: boolean;
  /** No client waits for the result, so the write may be delayed to save work. */
  readonly mayWait?: boolean;
  /** Series may have the sender label, so the owner chooses between redundant senders. */
  readonly hasSenders?: boolean;
  /** See AppendOptions. */
  readonly isRuleResult?: boolean;
}

/** An append to a shard that this worker owns. */
export interface OwnAppend
  extends Pick<RouteOptions, 'isPromised' | 'mayWait' | 'hasSenders' | 'isRuleResult'> {
  readonly batch: WriteBatch;
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly isRepeated: boolean;
}

export class Router {
  readonly senders: Senders;
  readonly #view: ClusterView;
  readonly #hosted: HostedShards;
  readonly #peers: PeerChannel;
  readonly #clock: Clock;
  readonly #minInSync: number;
  readonly #splitter = new BatchSplitter();
  readonly #cutter = new BatchCutter();
  readonly #sent: SentBatches;
  readonly #owners: OwnerWatch;
  /** Shard of a target's labels, as long as the set lives. */
  #shardOf = new WeakMap<Labels, number>();
  /** The shard count that the cache is valid for. */
  #shards = 0;

  #isStopped = false;

  /** An acknowledged write must reach `minInSync` replicas. */
  constructor(
    view: ClusterView,
    hosted: HostedShards,
    peers: PeerChannel,
    clock: Clock,
    random: Random,
    minInSync = 1,
  ) {
    this.#minInSync = minInSync;
    this.#view = view;
    this.#hosted = hosted;
    this.#peers = peers;
    this.#clock = clock;
    this.senders = new Senders(view, clock);
    this.#owners = new OwnerWatch(view);
    this.#sent = new SentBatches(random.below(2 ** 32), clock);
  }

  /** No further attempts: what is under way ends with this one. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Where the target with these labels is scraped: its job and instance decide, whatever rules its series are placed by. */
  shardOf(labels: Labels): number {
    const shards = this.#view.table.shards.length;
    if (shards !== this.#shards) {
      // The first table may have another shard count than this node was started with.
      this.#shards = shards;
      this.#shardOf = new WeakMap();
    }
    let shard = this.#shardOf.get(labels);
    if (shard === undefined) {
      shard = placementShard(labels, shards);
      this.#shardOf.set(labels, shard);
    }
    return shard;
  }

  /** Never rejects: what could not be stored is counted in the outcome. Long batches go piece by piece (long_batch.ts). */
  ingest(batch: WriteBatch, options: RouteOptions = {}): Promise<IngestOutcome> {
    if (batch.refs.length <= shortSamplesMax) return this.#ingest(batch, options);
    const pieces = this.#cutter.pieces(batch);
    // Each piece waits for the one before.
    const inTurn = { ...options, mayWait: false };
    return ingestPieces(batch, pieces, (piece) => this.#ingest(piece, inTurn), this.#clock);
  }

  async #ingest(batch: WriteBatch, options: RouteOptions): Promise<IngestOutcome> {
    const parts = this.#splitter.split(batch, this.#view.table);
    const [first] = parts;
    const results =
      parts.length === 1 && first !== undefined
        ? [await this.#ingestPart(first, options)]
        : await Promise.all(parts.map((part) => this.#ingestPart(part, options)));
    this.#splitter.noteStoreRefs(batch);
    const outcome = emptyOutcome();
    for (const { appended, error, part, isHeld } of results) {
      if (isHeld) outcome.isHeld = true;
      if (appended !== undefined) addOutcome(outcome, appended);
      else if (isRefusal(error)) {
        outcome.firstError ??= errorText(error);
        outcome.exemplarsRefused += part.batch.exemplars?.length ?? 0;
      } else {
        outcome.unavailable += part.batch.refs.length;
        outcome.unavailableReason = errorText(error);
      }
    }
    this.#addVerdicts(outcome, batch, results);
    return outcome;
  }

  async #ingestPart(part: BatchPart, options: RouteOptions): Promise<PartResult> {
    const attempts = { isHeld: false, mayBeStored: false };
    try {
      const appended = await this.#write(part.shard, part.batch, options, attempts);
      return { part, appended, error: undefined, isHeld: attempts.isHeld };
    } catch (error) {
      return { part, appended: undefined, error, isHeld: attempts.isHeld };
    }
  }

  #addVerdicts(outcome: IngestOutcome, batch: WriteBatch, results: readonly PartResult[]): void {
    const [only] = results;
    if (results.length === 1 && only?.appended !== undefined) {
      const { verdicts } = only.appended;
      if (verdicts !== undefined) outcome.verdicts = verdicts;
      return;
    }
    const byShard = new Map(results.map((result) => [result.part.shard, result]));
    const verdictsOf = (shard: number): Uint8Array | 'none' | undefined => {
      const result = byShard.get(shard);
      return result !== undefined && result.appended === undefined ? 'none' : result?.appended?.verdicts;
    };
    if (results.every(({ part }) => verdictsOf(part.shard) === undefined)) return;
    outcome.verdicts = this.#splitter.mergeVerdicts(batch, verdictsOf);
  }

  /** Rejects with `shard_unavailable` after the deadline, or with the store's error. */
  write(shard: number, batch: WriteBatch, options: RouteOptions = {}): Promise<AppendOutcome> {
    return this.#write(shard, batch, options, { isHeld: false, mayBeStored: false });
  }

  async #write(
    shard: number,
    batch: WriteBatch,
    options: RouteOptions,
    attempts: Attempts,
  ): Promise<PartOutcome> {
    const deadlineMs = this.#clock.monotonicMs() + routeDeadlineMs;
    let wasUnknown = false;
    for (;;) {
      let reason: string;
      try {
        if (this.#view.owns(shard) && this.#hosted.isMine(shard)) {
          return await this.#writeHere(shard, batch, options, attempts);
        }
        return await this.#writeRemote(shard, batch, options, attempts);
      } catch (error) {
        if (!isPassing(error)) throw error;
        // The next attempt includes the series' labels.
        if (!wasUnknown && isUnknownStream(error)) {
          wasUnknown = true;
          continue;
        }
        if (!isReturned(error)) attempts.mayBeStored = true;
        reason = errorText(error);
      }
      if (this.#isStopped || this.#clock.monotonicMs() >= deadlineMs) {
        throw new CodedError(actorErrorCodes.unavailable, `shard ${shard} has no reachable owner: ${reason}`);
      }
      await this.#view.changed(retryPauseMs);
    }
  }

  async #writeHere(
    shard: number,
    batch: WriteBatch,
    options: RouteOptions,
    attempts: Attempts,
  ): Promise<PartOutcome> {
    const hosted = await this.#hosted.host(shard);
    // Opening a shard takes a while, and the handoff would miss what a former owner accepted now.
    if (!this.#view.owns(shard)) throw notOwnerError(shard, this.#view.self);
    const epoch = options.handOverEpoch ?? this.#view.sampleEpoch(shard);
    const bypassOutOfOrder = options.handOverEpoch !== undefined;
    const isRepeated = attempts.mayBeStored;
    try {
      return await this.appendOwn(hosted, { ...options, batch, epoch, bypassOutOfOrder, isRepeated });
    } catch (error) {
      if (!isReturned(error)) attempts.isHeld = true;
      throw error;
    }
  }

  appendOwn(
    { actor, store }: Awaited<ReturnType<HostedShards['host']>>,
    own: OwnAppend,
  ): Promise<AppendOutcome> {
    const { epoch, mayWait = false, isPromised = false, isRuleResult = false } = own;
    const append = (
      batch: WriteBatch,
      bypassOutOfOrder: boolean,
      isRepeated: boolean,
    ): Promise<AppendOutcome> =>
      this.withReplicas(store.shard, isPromised, () =>
        actor.ask<AppendOutcome>(
          (replyTo) => ({
            type: 'append',
            batch,
            epoch,
            bypassOutOfOrder,
            mayWait,
            isRepeated,
            isRuleResult,
            replyTo,
          }),
          attemptDeadlineMs,
        ),
      );
    if (own.hasSenders !== true) return append(own.batch, own.bypassOutOfOrder, own.isRepeated);
    return this.senders.append(store, own.batch, (chosen, kind) =>
      append(chosen, kind === 'fill', kind === 'repeat' || own.isRepeated),
    );
  }

  /**
   * Appends to a shard and checks that this node still owns it afterwards: an append may wait for the store, and a
   * former owner replicates to no one. For an acknowledged write, rejects with `too_few_copies` unless enough
   * replicas are in sync both before and after, since a replica that timed out meanwhile lacks the samples.
   */
  async withReplicas<T>(shard: number, isPromised: boolean, append: () => Promise<T>): Promise<T> {
    if (isPromised) this.#view.requireReplicas(shard, this.#minInSync);
    const epoch = this.#view.table.shards[shard]?.epoch;
    const outcome = await append();
    if (!this.#view.owns(shard) || this.#view.table.shards[shard]?.epoch !== epoch)
      throw notOwnerError(shard, this.#view.self);
    if (isPromised) this.#view.requireReplicas(shard, this.#minInSync);
    return outcome;
  }

  async #writeRemote(
    shard: number,
    batch: WriteBatch,
    { handOverEpoch, isPromised = false, hasSenders, isRuleResult }: RouteOptions,
    { mayBeStored }: Attempts,
  ): Promise<AppendOutcome> {
    const { owner = '' } = this.#view.table.shards[shard] ?? {};
    const { bytes, stream } = this.#sent.encode(shard, batch, mayBeStored, hasSenders, isRuleResult);
    const write = {
      shard,
      batch: bytes,
      epoch: handOverEpoch ?? 0,
      bypassOutOfOrder: handOverEpoch !== undefined,
      placedSince: this.#view.placedSince,
      isPromised,
    };
    try {
      return await this.#owners.whileOwner(shard, owner, this.#peers.append(owner, write));
    } catch (error) {
      this.#sent.end(shard, stream);
      throw error;
    }
  }
}

/** Codes of errors that another attempt won't change. */
const finalCodes: readonly string[] = [
  'bad_batch',
  'store_failed',
  'store_closed',
  actorErrorCodes.unknownShard,
  actorErrorCodes.tooFewReplicas,
];

/** Ownership and reachability errors are transient; store errors and bugs are not. */
function isPassing(error: unknown): boolean {
  return error instanceof CodedError && !finalCodes.includes(error.code);
}

function isUnknownStream(error: unknown): boolean {
  return error instanceof CodedError && error.code === actorErrorCodes.unknownStream;
}

/** Whether the shard's actor certainly did not take the batch. After any other error it still may. */
function isReturned(error: unknown): boolean {
  const codes: readonly string[] = ['mailbox_full', actorErrorCodes.tooFewReplicas];
  return error instanceof CodedError && codes.includes(error.code);
}

/** The samples themselves are at fault: sent again, they would be refused again. */
function isRefusal(error: unknown): boolean {
  return error instanceof CodedError && error.code === 'bad_batch';
}
