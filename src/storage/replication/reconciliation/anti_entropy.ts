/**
 * Starts this worker's reconciliations and responds to those of other nodes. They audit the sync: an owner reconciles each quarter
 * of an hour, and the scrub the whole retention. Each replica also reconciles the downsampled days at the ends of a deletion.
 */

import {
  CodedError,
  Counter,
  errorText,
  type Logger,
  type Random,
  type Registry,
} from '../../../lib/base/index.ts';
import { descendantsOf } from '../../../lib/model/index.ts';
import {
  compressSamples,
  type HostedShards,
  isListed,
  missedDeletionError,
  type PeerChannel,
} from '../../shards/index.ts';
import { digestSliceMs, formatRange, sliceAt, type TimeRange } from '../../tsdb/index.ts';
import { DeletionEnds } from './deletion_ends.ts';
import { compareKind, decodeRequest, RemoteReplica, Responder } from './protocol.ts';
import { Reconciliation, type ReconciliationDeps } from './reconciliation.ts';
import { LocalReplica } from './replica.ts';

/** A quarter of an hour is compared this long after its end. */
const settleMs = 5 * 60_000;
/** A new owner starts this far back. */
const lookBackMs = 2 * 3_600_000;
/** Spreads the quarter-hourly work of many shards. */
const periodicPerTickMax = 2;
const retryMs = { periodic: 30_000, deletion: 10_000 } as const;
/** After this many attempts, remaining differences wait for the next trigger. */
const attemptsMax = 20;
const jobsPerShardMax = 8;
/** A replica may have to decode a day of samples, or to send its block. */
const requestDeadlineMs = 120_000;

interface Job {
  readonly shard: number;
  readonly range: TimeRange;
  readonly trigger: keyof typeof retryMs;
  readonly reconciliation: Reconciliation;
  attempts: number;
  dueMs: number;
}

export interface AntiEntropyDeps
  extends Pick<ReconciliationDeps, 'view' | 'router' | 'shareBlock' | 'clock'> {
  readonly hosted: ReconciliationDeps['hosted'] & Pick<HostedShards, 'hosted' | 'isMine' | 'splits'>;
  readonly peers: Pick<PeerChannel, 'execute'>;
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
  readonly #deletionEnds: DeletionEnds;
  /** The number of splits that the shards of the jobs reflect. */
  #splits: number;
  /** By owned shard, where the next quarter-hourly range begins. */
  readonly #nextFromMs = new Map<number, number>();

  /** To be created after the WAL replay and before the first table. */
  constructor(deps: AntiEntropyDeps) {
    this.#deps = deps;
    this.#splits = deps.hosted.splits.length;
    this.#responder = new Responder(deps.clock);
    this.#deletionEnds = new DeletionEnds(deps);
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

  /** The caller makes the attempts. Differences are expected after a deletion; otherwise they are logged and counted. */
  reconciliation(shard: number, range: TimeRange, trigger: Job['trigger'] = 'periodic'): Reconciliation {
    const { compared, differences, merged } = this.#metrics;
    return new Reconciliation(shard, range, {
      ...this.#deps,
      replicaOn: (node) => this.#replicaOn(node, shard),
      onCompared: () => compared.inc(),
      onMerged: (samples) => merged.inc(samples),
      onConfirmed: (node, differing) => {
        if (trigger !== 'periodic') return;
        differences.inc();
        const fields = { shard, node, span: formatRange([differing]) };
        this.#deps.log.error(fields, 'Anti-entropy found a replica that differs from its owner');
      },
    });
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
    for (const range of this.#deletionEnds.take())
      for (const shard of this.#deps.hosted.hosted) this.#addDeletion(shard, range);
    this.#addPeriodic();
    for (const job of [
      ...(due.get('deletion')?.slice(0, periodicPerTickMax) ?? []),
      ...(due.get('periodic')?.slice(0, periodicPerTickMax) ?? []),
    ])
      if (!this.#stopped.signal.aborted) await this.#attempt(job);
  }

  async #attempt(job: Job): Promise<void> {
    const { view, clock, log } = this.#deps;
    const { shard } = job.reconciliation;
    const entry = view.table.shards[shard];
    const isWanted =
      job.trigger === 'periodic' ? view.owns(shard) : entry !== undefined && isListed(entry, view.self);
    const failed = (error: unknown): void =>
      log.debug({ shard, err: errorText(error) }, 'Failed to reconcile the replicas of a shard; retrying');
    const result = isWanted ? await job.reconciliation.attempt().catch(failed) : 'equal';
    if (result !== 'blocked') job.attempts++;
    job.dueMs = clock.monotonicMs() + retryMs[job.trigger];
    if (result === 'equal' || result === 'partial' || job.attempts >= attemptsMax) this.#jobs.delete(job);
    // The other replica is about to reach the same stage of the policy.
    if (result === 'partial' && job.trigger === 'deletion' && job.attempts < attemptsMax)
      this.#jobs.add({ ...job, reconciliation: this.reconciliation(shard, job.range, job.trigger) });
  }

  #add(trigger: Job['trigger'], shard: number, range: TimeRange): void {
    const same = [...this.#jobs].filter(
      (job) => job.reconciliation.shard === shard && job.trigger === trigger,
    );
    if (same.length >= jobsPerShardMax) this.#jobs.delete(same[0] as Job);
    const reconciliation = this.reconciliation(shard, range, trigger);
    this.#jobs.add({ trigger, shard, reconciliation, range, attempts: 0, dueMs: 0 });
  }

  /** Merges the range into the shard's single deletion job, so that many deletions cost one comparison. */
  #addDeletion(shard: number, range: TimeRange): void {
    const earlier = [...this.#jobs].filter((job) => job.shard === shard && job.trigger === 'deletion');
    const ranges = [range, ...earlier.map((job) => job.range)];
    for (const job of earlier) this.#jobs.delete(job);
    this.#add('deletion', shard, {
      fromMs: Math.min(...ranges.map(({ fromMs }) => fromMs)),
      toMs: Math.max(...ranges.map(({ toMs }) => toMs)),
    });
  }

  /** After a split, both halves of a shard inherit its pending comparisons. */
  #followSplits(): void {
    const later = this.#deps.view.table.splits?.slice(this.#splits) ?? [];
    if (later.length === 0) return;
    this.#splits += later.length;
    for (const { trigger, reconciliation, range } of [...this.#jobs])
      for (const half of descendantsOf(reconciliation.shard, later).slice(1)) this.#add(trigger, half, range);
    for (const [shard, timeMs] of [...this.#nextFromMs])
      for (const half of descendantsOf(shard, later)) this.#nextFromMs.set(half, timeMs);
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
