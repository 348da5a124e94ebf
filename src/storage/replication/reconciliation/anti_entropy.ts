/**
 * Starts this worker's reconciliations and responds to those of other nodes. A replica reconciles the minutes before its
 * start or a change of owner, since records in flight are on some replicas only and nobody repeats a scrape. An owner
 * reconciles each quarter of an hour. The scrub reconciles the whole retention.
 */

import {
  CodedError,
  Counter,
  errorText,
  type Logger,
  type Random,
  type Registry,
} from '../../../lib/base/index.ts';
import { type BatchMetadata, descendantsOf, WriteBatchBuilder } from '../../../lib/model/index.ts';
import {
  compressSamples,
  type HostedShards,
  isListed,
  missedDeletionError,
  type PeerChannel,
} from '../../shards/index.ts';
import {
  compactedBlockRangeMs,
  digestSliceMs,
  formatRange,
  sliceAt,
  type TimeRange,
} from '../../tsdb/index.ts';
import { compareKind, decodeRequest, RemoteReplica, Responder } from './protocol.ts';
import { Reconciliation, type ReconciliationDeps } from './reconciliation.ts';
import { LocalReplica } from './replica.ts';

/** How much older than a shard's newest sample one in flight may be: a slow scrape that waited for a replica. */
const inFlightMs = 120_000;
/** A quarter of an hour is compared this long after its end. */
const settleMs = 5 * 60_000;
/** A new owner starts this far back. */
const lookBackMs = 2 * 3_600_000;
/** Spreads the quarter-hourly work of many shards. */
const periodicPerTickMax = 2;
const retryMs = { crash: 0, periodic: 30_000 } as const;
/** What still differs after this many attempts is left to the next trigger. */
const attemptsMax = 20;
const jobsPerShardMax = 8;
/** A replica may have to decode a day of samples, or to send its block. */
const requestDeadlineMs = 120_000;

interface Job {
  readonly trigger: keyof typeof retryMs;
  readonly reconciliation: Reconciliation;
  readonly range: TimeRange;
  /** After a start: the other replicas that have stayed in sync since then, and so have copied nothing from this one. */
  independent: readonly string[];
  attempts: number;
  dueMs: number;
}

export interface AntiEntropyDeps
  extends Pick<ReconciliationDeps, 'view' | 'router' | 'shareBlock' | 'clock'> {
  readonly hosted: ReconciliationDeps['hosted'] & Pick<HostedShards, 'hosted' | 'isMine' | 'splits'>;
  readonly peers: Pick<PeerChannel, 'execute'>;
  /** The notes that make remote write send samples with these timestamps. */
  readonly resendNotes?: (times: Float64Array) => readonly BatchMetadata[];
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
}

export class AntiEntropy {
  readonly #deps: AntiEntropyDeps;
  readonly #responder: Responder;
  readonly #metrics: Record<'compared' | 'differences' | 'merged', Counter>;
  readonly #stopped = new AbortController();
  readonly #jobs = new Set<Job>();
  /** Each shard's newest timestamp at the start, before a catch-up could add any. */
  readonly #replayedMs: Map<number, number>;
  /** By shard, of the last committed table. */
  #epochs: readonly number[] | undefined;
  /** The number of splits that the shards of the jobs and of `#replayedMs` reflect. */
  #splits: number;
  /** By owned shard, where the next quarter-hourly range begins. */
  readonly #nextFromMs = new Map<number, number>();

  /** To be created after the WAL replay and before the first table. */
  constructor(deps: AntiEntropyDeps) {
    this.#deps = deps;
    this.#splits = deps.hosted.splits.length;
    this.#responder = new Responder(deps.clock);
    this.#replayedMs = new Map(deps.hosted.hosted.map((shard) => [shard, this.#newestMs(shard)]));
    const counter = (name: string, help: string): Counter =>
      new Counter({ name, help, registers: [deps.registry] });
    this.#metrics = {
      compared: counter(
        'torchring_replication_compared_spans_total',
        'Time ranges compared with another replica by anti-entropy.',
      ),
      differences: counter(
        'torchring_replication_differences_total',
        'Time ranges in which anti-entropy found a replica to differ.',
      ),
      merged: counter(
        'torchring_replication_merged_samples_total',
        'Samples that only some replicas had, and that were sent to the others.',
      ),
    };
  }

  stop(): void {
    this.#stopped.abort(new CodedError('canceled', 'the worker is stopping'));
    this.#responder.stop();
  }

  /** Responds to another node's request. Rejects unless this node is in sync in the requester's epoch. */
  async answer(payload: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const { self, table } = this.#deps.view;
    const request = decodeRequest(payload);
    const { shard, epoch } = request;
    if (table.shards[shard]?.epoch !== epoch || !table.shards[shard].inSync.includes(self))
      throw new CodedError(
        'unavailable',
        `${self} is not an in-sync replica of shard ${shard} in epoch ${epoch}`,
      );
    const { deletions } = this.#deps.view;
    if (deletions.appliedTo(this.#deps.hosted.store(shard)) < deletions.last) throw missedDeletionError(self);
    const response = await this.#responder.respond(request, new LocalReplica(shard, this.#deps));
    return request.method === 'series' ? compressSamples(response) : response;
  }

  /** The caller makes the attempts. Differences are expected after a crash; otherwise they are logged and counted. */
  reconciliation(shard: number, range: TimeRange, isAfterCrash = false): Reconciliation {
    const { compared, differences, merged } = this.#metrics;
    return new Reconciliation(shard, range, {
      ...this.#deps,
      router: isAfterCrash ? this.#resendingRouter() : this.#deps.router,
      replicaOn: (node) => this.#replicaOn(node, shard),
      onCompared: () => compared.inc(),
      onMerged: (samples) => merged.inc(samples),
      onConfirmed: (node, differing) => {
        if (isAfterCrash) return;
        differences.inc();
        const fields = { shard, node, span: formatRange([differing]) };
        this.#deps.log.error(fields, 'Anti-entropy found a replica that differs from its owner');
      },
    });
  }

  /**
   * An owner may return from a crash with samples that no other node has, and take the shard back with the remote write
   * position of its substitute. They are then duplicates to it, which it would never send.
   */
  #resendingRouter(): ReconciliationDeps['router'] {
    const { router, resendNotes } = this.#deps;
    return {
      write: (shard, batch, options) =>
        router.write(shard, { ...batch, metadata: resendNotes?.(batch.timestamps) ?? [] }, options),
    };
  }

  /** To be called every second, one call at a time. */
  async tick(): Promise<void> {
    const { view, clock } = this.#deps;
    if (view.table.version === 0 || !view.hasQuorum) return;
    // A new job waits one tick, for the records in flight.
    const due = Map.groupBy(
      [...this.#jobs].filter(({ dueMs }) => dueMs <= clock.monotonicMs()),
      ({ trigger }) => trigger,
    );
    this.#followSplits();
    this.#addAfterCrash();
    this.#addPeriodic();
    for (const job of [
      ...(due.get('crash') ?? []),
      ...(due.get('periodic')?.slice(0, periodicPerTickMax) ?? []),
    ])
      if (!this.#stopped.signal.aborted) await this.#attempt(job);
  }

  async #attempt(job: Job): Promise<void> {
    const { view, clock, log } = this.#deps;
    const { shard } = job.reconciliation;
    const entry = view.table.shards[shard];
    const isWanted =
      job.trigger === 'crash' ? entry !== undefined && isListed(entry, view.self) : view.owns(shard);
    const failed = (error: unknown): void =>
      log.debug({ shard, err: errorText(error) }, 'Failed to reconcile the replicas of a shard; retrying');
    const result = isWanted ? await this.#reconcile(job, entry?.inSync ?? []).catch(failed) : 'equal';
    if (result !== 'blocked') job.attempts++;
    job.dueMs = clock.monotonicMs() + retryMs[job.trigger];
    if (result === 'equal' || result === 'partial' || job.attempts >= attemptsMax) this.#jobs.delete(job);
  }

  /** Without an independent replica, no comparison shows which samples only this one had: remote write repeats them all. */
  async #reconcile(job: Job, inSync: readonly string[]): ReturnType<Reconciliation['attempt']> {
    const { router, resendNotes } = this.#deps;
    const { range, reconciliation } = job;
    const independent = job.independent.filter((node) => inSync.includes(node));
    if (independent.length === 0 && job.independent.length > 0) {
      const metadata = resendNotes?.(Float64Array.of(range.fromMs, range.toMs)) ?? [];
      const batch = { ...new WriteBatchBuilder().finish(), metadata };
      if (metadata.length > 0) await router.write(reconciliation.shard, batch, { handOverEpoch: 0 });
    }
    job.independent = independent;
    return reconciliation.attempt();
  }

  #add(trigger: Job['trigger'], shard: number, range: TimeRange, independent: readonly string[] = []): void {
    const same = [...this.#jobs].filter(
      (job) => job.reconciliation.shard === shard && job.trigger === trigger,
    );
    if (same.length >= jobsPerShardMax) this.#jobs.delete(same[0] as Job);
    const reconciliation = this.reconciliation(shard, range, trigger === 'crash');
    this.#jobs.add({ trigger, reconciliation, range, independent, attempts: 0, dueMs: 0 });
  }

  /** What was still to be compared for a shard is compared for each of its halves. */
  #followSplits(): void {
    const later = this.#deps.view.table.splits?.slice(this.#splits) ?? [];
    if (later.length === 0) return;
    this.#splits += later.length;
    for (const { trigger, reconciliation, range, independent } of [...this.#jobs])
      for (const half of descendantsOf(reconciliation.shard, later).slice(1))
        this.#add(trigger, half, range, independent);
    for (const times of [this.#replayedMs, this.#nextFromMs])
      for (const [shard, timeMs] of [...times])
        for (const half of descendantsOf(shard, later)) times.set(half, timeMs);
  }

  #addAfterCrash(): void {
    const { view, hosted, clock } = this.#deps;
    const nowMs = clock.nowMs();
    const add = (shard: number, newestMs: number, untilMs: number, independent?: string[]): void => {
      if (newestMs < 0) return;
      let fromMs = Math.max(0, Math.floor(Math.min(newestMs, nowMs) - inFlightMs));
      // An idle shard has only blocks. Their stored digests cover a whole day, while a few minutes would have to be decoded.
      if (independent === undefined && hosted.store(shard)?.stats().series === 0)
        fromMs -= fromMs % compactedBlockRangeMs;
      this.#add('crash', shard, { fromMs, toMs: Math.ceil(Math.max(newestMs, untilMs)) }, independent);
    };
    // An owner may also lack what it sent to its replicas just before it crashed.
    for (const [shard, newestMs] of this.#replayedMs) {
      const others = view.table.shards[shard]?.inSync.filter((node) => node !== view.self);
      add(shard, newestMs, view.owns(shard) ? nowMs : newestMs, others);
    }
    this.#replayedMs.clear();
    const epochs = view.table.shards.map(({ epoch }) => epoch);
    for (const shard of this.#epochs === undefined ? [] : hosted.hosted)
      if (epochs[shard] !== this.#epochs?.[shard]) add(shard, this.#newestMs(shard), nowMs);
    this.#epochs = epochs;
  }

  #addPeriodic(): void {
    const { view, hosted, clock } = this.#deps;
    const endMs = sliceAt(clock.nowMs() - settleMs) * digestSliceMs;
    for (const [shard, { owner, inSync }] of view.table.shards.entries()) {
      if (owner !== view.self) this.#nextFromMs.delete(shard);
      if (owner !== view.self || inSync.length < 2 || !hosted.isMine(shard)) continue;
      const fromMs = this.#nextFromMs.get(shard) ?? Math.max(0, endMs - lookBackMs);
      if (fromMs < endMs) this.#add('periodic', shard, { fromMs, toMs: endMs - 1 });
      this.#nextFromMs.set(shard, endMs);
    }
  }

  #newestMs(shard: number): number {
    return this.#deps.hosted.store(shard)?.stats().maxTimeMs ?? Number.NEGATIVE_INFINITY;
  }

  #replicaOn(nodeId: string, shard: number): ReturnType<ReconciliationDeps['replicaOn']> {
    const { view, peers, random } = this.#deps;
    const send = async (payload: Uint8Array): Promise<Uint8Array> => {
      const execution = {
        nodeId,
        kind: compareKind,
        shards: [shard],
        payload,
        deadlineMs: requestDeadlineMs,
      };
      const [response] = await peers.execute(execution, { signal: this.#stopped.signal });
      if (response === undefined)
        throw new CodedError('unavailable', `${nodeId} has no worker for shard ${shard}`);
      return response;
    };
    const target = { shard, epoch: view.table.shards[shard]?.epoch ?? 0 };
    return new RemoteReplica({ ...target, read: random.below(2 ** 47) }, send);
  }
}
