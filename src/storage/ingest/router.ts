/**
 * Routes samples to the owners of their series: directly to a shard of this worker, otherwise over the peer channel.
 * It follows a moving shard until the deadline, so the outcome is final: stored, refused permanently, or unavailable.
 * Retries are safe because samples form a set. A retry is flagged, or the owner would count the samples it already
 * has as out of order.
 */

import {
  assert,
  type Clock,
  CodedError,
  errorText,
  inSlices,
  type Logger,
  Pace,
  silentLogger,
} from '../../lib/base/index.ts';
import { type Labels, placementShard, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import {
  actorErrorCodes,
  type ClientOrigin,
  type ClusterView,
  compressSamples,
  dropsDeleted,
  fenceOf,
  type HostedShards,
  needsExactPlacement,
  type PeerChannel,
  type Write,
  type WriteOrigin,
  writeKinds,
} from '../shards/index.ts';
import { type AppendOutcome, splitError } from '../tsdb/index.ts';
import { type BatchPart, BatchSplitter, noVerdict, Placer } from './batch_split.ts';
import { EarlierTotals, type TotalsDeps } from './earlier_totals.ts';
import {
  addOutcome,
  countDeferredAsUnavailable,
  emptyOutcome,
  type IngestOutcome,
} from './ingest_outcome.ts';
import { BatchCutter, ingestParts, isShort } from './long_batch.ts';
import { attemptDeadlineMs, OwnAppends } from './own_appends.ts';
import { OwnerWatch } from './owner_watch.ts';
import { RecentRefusals } from './refused_series.ts';
import { Senders } from './senders/senders.ts';
import { encodeSentBatch } from './sent_batches.ts';
import { type SelectFromCluster, StoredSamples } from './stored_samples.ts';

/** How long a batch is retried while its shard has no reachable owner. Longer than a failover takes. */
export const routeDeadlineMs = 15_000;
/** Pause before the next attempt unless a new table comes first. */
const retryPauseMs = 200;
/** How long a forwarded write follows a shard that moves. A new table reaches all nodes well within this. */
const followMoveMs = 2_000;

/** The result of the attempts to write one part. */
interface Attempts {
  /** The number of shards among which the shard was chosen. A split changes it, and so may a node's first table. */
  readonly shards: number;
  /** No attempt starts after this, on the monotonic clock. */
  readonly untilMs: number;
  /** A shard of this worker may still read the batch. */
  isHeld: boolean;
  /** A failed attempt may still have stored some samples. */
  mayBeStored: boolean;
}

type PartOutcome = AppendOutcome & Pick<IngestOutcome, 'verdicts'>;

export class Router {
  readonly own: OwnAppends;
  readonly senders: Senders;
  readonly refusals: RecentRefusals;
  readonly owners: OwnerWatch;
  readonly #view: ClusterView;
  readonly #hosted: HostedShards;
  readonly #peers: PeerChannel;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #splitter = new BatchSplitter();
  readonly #cutter = new BatchCutter();
  /** Caches the shard of each target's label set. */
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
    select: SelectFromCluster,
    minInSync = 1,
    log: Logger = silentLogger,
    totals: TotalsDeps = { reportGap: () => undefined, isTableCurrent: async () => true },
  ) {
    this.#view = view;
    this.#hosted = hosted;
    this.#peers = peers;
    this.#clock = clock;
    this.#log = log;
    const stored = new StoredSamples(view, select, clock);
    this.senders = new Senders(view, stored, {
      clock,
      log,
      storeOf: (shard) => hosted.store(shard),
      resend: (batch, lastDeletion) => this.ingest(batch, { kind: 'held', lastDeletion }),
      write: (shard, batch) => this.write(shard, batch, { kind: 'notes' }),
    });
    const earlier = new EarlierTotals(
      view,
      stored,
      (shard) => this.write(shard, new WriteBatchBuilder().finish()),
      { ...totals, clock, log },
    );
    this.refusals = new RecentRefusals(clock, () => view.policy);
    this.owners = new OwnerWatch(view);
    this.own = new OwnAppends(view, {
      clock,
      hosted,
      minInSync,
      stored,
      senders: this.senders,
      totals: earlier,
    });
  }

  /** Whether this worker owns the shard. */
  isOwn(shard: number): boolean {
    return this.#view.owns(shard) && this.#hosted.isMine(shard);
  }

  /** Lets the attempts in progress finish, and starts no more. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * The shard that decides where this target is scraped. Only its job and instance count, whatever placement
   * rules its series have.
   */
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

  /**
   * Never rejects: samples that could not be stored are counted in the outcome. Long batches are written in
   * pieces (long_batch.ts).
   */
  ingest(batch: WriteBatch, origin: WriteOrigin = { kind: 'internal' }): Promise<IngestOutcome> {
    if (!isShort(batch)) return this.#ingestLong(batch, origin);
    const outcome = this.#ingest(batch, origin);
    clientOf(origin).onStarted?.();
    return outcome;
  }

  async #ingest(batch: WriteBatch, origin: WriteOrigin, isRepeated = false): Promise<IngestOutcome> {
    const parts = this.#splitter.split(batch, this.#view.table);
    const [first] = parts;
    if (parts.length === 1 && first !== undefined) {
      const outcome = await this.#ingestPart(first, origin, isRepeated);
      this.#splitter.noteStoreRefs(batch);
      this.#splitter.end(batch);
      return outcome;
    }
    const outcomes = await Promise.all(parts.map((part) => this.#ingestPart(part, origin, isRepeated)));
    return this.#joined(batch, parts, outcomes);
  }

  async #ingestLong(batch: WriteBatch, origin: WriteOrigin): Promise<IngestOutcome> {
    const pace = Pace.ofIngestion(this.#clock);
    const { table, placedSince } = this.#view;
    const parts = await inSlices(this.#splitter.splitInSteps(batch, table), pace);
    // Each piece waits for the one before.
    const inTurn: WriteOrigin = origin.kind === 'scrape' ? { ...origin, kind: 'generated' } : origin;
    // A target may be spread during its first scrape. Route the remaining pieces by the new rules, so that
    // their series are not created twice.
    const route = (piece: BatchPart): Promise<IngestOutcome> =>
      parts[0]?.batch === batch && this.#view.placedSince !== placedSince
        ? this.#ingest(piece.batch, inTurn)
        : this.#ingestPart(piece, inTurn, false, table.shards.length);
    let samplesLeft = batch.refs.length;
    const ingest = (piece: BatchPart): Promise<IngestOutcome> => {
      const outcome = route(piece);
      samplesLeft -= piece.batch.refs.length;
      if (samplesLeft === 0) clientOf(origin).onStarted?.();
      return outcome;
    };
    const outcomes = await ingestParts(parts, this.#cutter, ingest, pace);
    return this.#joined(batch, parts, outcomes);
  }

  async #ingestPart(
    { shard, batch }: BatchPart,
    origin: WriteOrigin,
    isRepeated: boolean,
    shards = this.#view.table.shards.length,
  ): Promise<IngestOutcome> {
    const outcome = emptyOutcome();
    const { forwarded } = clientOf(origin);
    const attempts = this.#newAttempts(origin, isRepeated, shards);
    try {
      // An earlier attempt of another worker has used up the time, and may still be at work.
      if (this.#clock.monotonicMs() >= attempts.untilMs)
        throw noOwnerError(shard, 'it did not respond in time');
      const appended = await this.#write(shard, batch, origin, attempts);
      addOutcome(outcome, appended);
      if (appended.verdicts !== undefined) outcome.verdicts = appended.verdicts;
      countDeferredAsUnavailable(outcome);
      if (attempts.mayBeStored) {
        // Exemplars that an earlier attempt has stored now look out of order.
        outcome.exemplarsRefused -= outcome.exemplarsOutOfOrder;
        outcome.exemplarsOutOfOrder = 0;
      }
    } catch (error) {
      if (this.#isRenumbered(attempts) || this.#isMisplaced(shard, batch, origin))
        return {
          ...(await this.#ingest(withoutStoreRefs(batch), origin, true)),
          ...(attempts.isHeld && { isHeld: true }),
        };
      outcome.verdicts = new Uint8Array(batch.refs.length).fill(noVerdict);
      // The decoders refuse invalid samples one by one, so an invalid batch of a client is a bug, and no reason to drop it.
      const isOfClient = writeKinds[origin.kind].isAcknowledged === true;
      if (!(error instanceof CodedError) || (isOfClient && isRefusal(error)))
        this.#log.error({ shard, err: error }, 'Failed to store samples because of an internal error');
      if (isRefusal(error) && !isOfClient) {
        outcome.firstError = errorText(error);
        outcome.exemplarsRefused = batch.exemplars?.length ?? 0;
      } else {
        outcome.unavailable = batch.refs.length;
        outcome.unavailableReason = errorText(error);
        const hasTime = attempts.untilMs - this.#clock.monotonicMs() > retryPauseMs;
        if (forwarded !== undefined && isTransient(error) && hasTime) outcome.needsRetry = true;
      }
    }
    if (outcome.limited + outcome.unavailable > 0 && outcome.verdicts && !outcome.needsRetry)
      this.refusals.note(batch, outcome.verdicts);
    if (attempts.isHeld) outcome.isHeld = true;
    return outcome;
  }

  #isRenumbered({ shards }: Attempts): boolean {
    return shards !== this.#view.table.shards.length;
  }

  /** Deltas and the samples of redundant senders must be split again when the placement rules have changed. Other samples may go to their former shard. */
  #isMisplaced(shard: number, batch: WriteBatch, { kind }: WriteOrigin): boolean {
    if (this.#view.placedSince === 0 || !needsExactPlacement(kind, batch)) return false;
    const placer = new Placer(this.#view.table);
    return batch.refs.some((ref) => placer.shardOf(batch.series.at(ref) as Labels) !== shard);
  }

  /** `outcomes` are those of the parts. */
  #joined(batch: WriteBatch, parts: readonly BatchPart[], outcomes: readonly IngestOutcome[]): IngestOutcome {
    this.#splitter.noteStoreRefs(batch);
    const routed = parts.reduce((samples, part) => samples + part.batch.refs.length, 0);
    assert(routed === batch.refs.length, 'ingest invariant violated: each sample goes to one shard');
    const sum = emptyOutcome();
    for (const outcome of outcomes) addOutcome(sum, outcome);
    if (outcomes.some(({ verdicts }) => verdicts !== undefined)) {
      const byShard = new Map(parts.map(({ shard }, at) => [shard, outcomes[at]?.verdicts]));
      sum.verdicts = this.#splitter.mergeVerdicts(batch, parts, (shard) => byShard.get(shard));
    }
    if (sum.isHeld !== true) this.#splitter.release(parts);
    this.#splitter.end(batch);
    return sum;
  }

  /** Rejects with `shard_unavailable` after the deadline, with `shard_split` after a split, or with the store's error. */
  write(
    shard: number,
    batch: WriteBatch,
    origin: WriteOrigin = { kind: 'internal' },
  ): Promise<AppendOutcome> {
    return this.#write(
      shard,
      batch,
      origin,
      this.#newAttempts(origin, false, this.#view.table.shards.length),
    );
  }

  #newAttempts(origin: WriteOrigin, isRepeated: boolean, shards: number): Attempts {
    const deadlineMs = ('deadlineMs' in origin ? origin.deadlineMs : undefined) ?? routeDeadlineMs;
    return {
      shards,
      untilMs: clientOf(origin).untilMs ?? this.#clock.monotonicMs() + deadlineMs,
      isHeld: false,
      mayBeStored: isRepeated,
    };
  }

  async #write(
    shard: number,
    batch: WriteBatch,
    origin: WriteOrigin,
    attempts: Attempts,
  ): Promise<PartOutcome> {
    const { forwarded } = clientOf(origin);
    let followUntilMs: number | undefined;
    for (let attempt = 0; ; attempt++) {
      let reason: string;
      forwarded?.signal?.throwIfAborted();
      try {
        if (this.#view.isSplitting || this.#isRenumbered(attempts)) throw splitError();
        const fence = fenceOf(
          this.#view,
          shard,
          'lastDeletion' in origin ? origin.lastDeletion : forwarded?.lastDeletion,
        );
        const epoch = 'epoch' in origin ? origin.epoch : undefined;
        const write = {
          kind: origin.kind,
          fence,
          batch,
          isRepeated: attempts.mayBeStored || this.#hasLostItsPlace(shard, origin, attempt),
          epoch,
          encoded: undefined,
        };
        return await (this.isOwn(shard)
          ? this.#writeHere(write, attempts)
          : this.#writeRemote(write, origin, attempts));
      } catch (error) {
        if (!isTransient(error) || this.#isRenumbered(attempts) || this.#isMisplaced(shard, batch, origin))
          throw error;
        // Only the entry can plan a write under a newer fence, or wait for a failover. Late metadata does no harm.
        if (forwarded !== undefined && batch.refs.length > 0) {
          followUntilMs ??= this.#clock.monotonicMs() + followMoveMs;
          if (!hasMoved(error) || this.#clock.monotonicMs() >= followUntilMs) throw error;
        }
        if (!isReturned(error)) attempts.mayBeStored = true;
        reason = errorText(error);
      }
      if (this.#isStopped || this.#clock.monotonicMs() >= attempts.untilMs) throw noOwnerError(shard, reason);
      await this.#view.changed(retryPauseMs);
      if (this.#isMisplaced(shard, batch, origin)) throw new CodedError(actorErrorCodes.unavailable, reason);
    }
  }

  /** Whether a later write of a client may reach the shard before this attempt does. */
  #hasLostItsPlace(shard: number, origin: WriteOrigin, attempt: number): boolean {
    if (origin.kind !== 'client') return false;
    // The entry may already send later writes to the owner directly.
    const isDetour = origin.forwarded !== undefined && !this.isOwn(shard);
    return attempt > 0 || isDetour || origin.mayBeOvertaken?.() === true;
  }

  /** Neither a mailbox nor an open stream loses anything, so repeating a slow append would only add to the load that delays it. */
  #deadlineOf({ untilMs }: Attempts): number {
    return Math.max(attemptDeadlineMs, Math.round(untilMs - this.#clock.monotonicMs()));
  }

  async #writeHere(write: Write, attempts: Attempts): Promise<PartOutcome> {
    try {
      const appended = this.own.append(write, this.#deadlineOf(attempts));
      return await this.owners.whileOwner([write.fence.shard], this.#view.self, appended);
    } catch (error) {
      if (!isReturned(error)) attempts.isHeld = true;
      throw error;
    }
  }

  async #writeRemote(write: Write, origin: WriteOrigin, attempts: Attempts): Promise<AppendOutcome> {
    const { forwarded } = clientOf(origin);
    // The owner's quorum fence would only see this worker, and not the one that acknowledges the write.
    if (forwarded?.hasQuorum === true && !this.#view.hasQuorum)
      throw new CodedError(actorErrorCodes.unavailable, `${this.#view.self} has no quorum`);
    const {
      kind,
      fence: { shard, placedSince, lastDeletion },
      epoch = 0,
    } = write;
    const { owner = '' } = this.#view.table.shards[shard] ?? {};
    const { isAcknowledged = false, isMerged = false } = writeKinds[kind];
    const bytes = encodeSentBatch(write);
    const sent = {
      shard,
      batch: isMerged ? compressSamples(bytes) : bytes,
      epoch,
      bypassOutOfOrder: isMerged,
      placedSince,
      // Otherwise the request's number applies.
      lastDeletion:
        dropsDeleted(write) || kind === 'held' || forwarded !== undefined ? lastDeletion : undefined,
      isAcknowledged,
    };
    return this.owners.whileOwner(
      [shard],
      owner,
      this.#peers.append(owner, sent, this.#deadlineOf(attempts)),
    );
  }
}

/** Empty for the writes that no client has sent. */
const clientOf = (origin: WriteOrigin): Omit<ClientOrigin, 'kind'> =>
  origin.kind === 'client' || origin.kind === 'redundantClient' ? origin : {};

const noOwnerError = (shard: number, reason: string): CodedError =>
  new CodedError(actorErrorCodes.unavailable, `shard ${shard} has no reachable owner: ${reason}`);

const withoutStoreRefs = ({ storeRefs: _, ...batch }: WriteBatch): WriteBatch => batch;

/** Codes of errors that another attempt won't change. */
const finalCodes: readonly string[] = [
  'bad_batch',
  'store_failed',
  'store_closed',
  actorErrorCodes.unknownShard,
  actorErrorCodes.tooFewReplicas,
];

/** Ownership and reachability errors are transient; store errors and bugs are not. */
function isTransient(error: unknown): boolean {
  return error instanceof CodedError && !finalCodes.includes(error.code);
}

const hasMoved = (error: unknown): boolean =>
  error instanceof CodedError && error.code === actorErrorCodes.notOwner;

/** Whether the shard's actor certainly did not take the batch. After any other error it still may. */
function isReturned(error: unknown): boolean {
  const codes: readonly string[] = ['mailbox_full', actorErrorCodes.tooFewReplicas];
  return error instanceof CodedError && codes.includes(error.code);
}

/** Whether the samples themselves are invalid, so that a retry would be refused too. */
function isRefusal(error: unknown): boolean {
  return error instanceof CodedError && error.code === 'bad_batch';
}
