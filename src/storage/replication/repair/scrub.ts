/**
 * One pass over everything that a worker stores: it verifies the checksums on the disk, then reconciles each owned shard
 * with its other replicas over the whole retention.
 */
import { type Clock, delay, errorText, type Logger, type Random, shuffle } from '../../../lib/base/index.ts';
import type { ClusterView, GuardedStore, HostedShards } from '../../shards/index.ts';
import { type CheckScope, formatRange } from '../../tsdb/index.ts';
import type { AntiEntropy } from '../reconciliation/anti_entropy.ts';
import type { Reconciliation } from '../reconciliation/reconciliation.ts';

/** A background pass rests 49 times as long as it has worked, so it takes 2 % of the worker's time. */
const restFactor = 49;
const workSliceMs = 10;
const restMsMax = 60_000;
/** Newer samples may still be on their way to a replica. */
const settleMs = { background: 5 * 60_000, requested: 10_000 } as const;
/** Two attempts confirm a difference, and it can take two repairs: blocks, then samples. */
const attemptsMax = 6;
const retryMs = 2_000;
const findingsMax = 20;

export interface ScrubDeps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly antiEntropy: Pick<AntiEntropy, 'reconciliation'>;
  readonly checkStore: (store: GuardedStore, scope: CheckScope) => Promise<void>;
  /** Yields what is wrong with the objects in the bucket, and undefined for each intact block. */
  readonly bucket: { verify(pause: (done: number) => Promise<void>): AsyncIterable<string | undefined> };
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** `refill` and `verify` run at full speed. Only `verify`, the operator's request, reads the bucket. */
export type ScrubKind = 'background' | 'refill' | 'verify';

export class Scrub {
  readonly isRequested: boolean;
  readonly readsBucket: boolean;
  /** From 0 to 1. */
  progress = 0;
  comparedShards = 0;
  bucketBlocks = 0;
  /** Shards with a replica that was down, out of sync, still being written to or at another stage of the policy. */
  readonly skippedShards: Set<number> = new Set();
  readonly findings: string[] = [];
  readonly #deps: ScrubDeps;
  readonly #signal: AbortSignal;
  #workingSinceMs: number;

  constructor(kind: ScrubKind, deps: ScrubDeps, signal: AbortSignal) {
    this.isRequested = kind !== 'background';
    this.readsBucket = kind === 'verify';
    this.#deps = deps;
    this.#signal = signal;
    this.#workingSinceMs = deps.clock.monotonicMs();
  }

  async run(): Promise<void> {
    const { hosted, view, random, checkStore } = this.#deps;
    const { stores } = hosted.damage;
    // In random order, so that a node that restarts often does not always scrub the same shards.
    for (const [i, store] of shuffle([...stores], random).entries()) {
      const pause = (done: number): Promise<void> => this.#pause((i + done) / stores.length / 2);
      await checkStore(store, { shards: shuffle([...store.shards], random), pause });
    }
    // A daily download of the whole bucket would cost too much.
    for await (const finding of this.readsBucket
      ? this.#deps.bucket.verify((done) => this.#pause(0.5 + done * 0.4))
      : [])
      if (finding === undefined) this.bucketBlocks++;
      else if (this.findings.length < findingsMax) this.findings.push(finding);
    const owned = shuffle(
      stores.flatMap(({ shards }) => shards).filter((shard) => view.owns(shard)),
      random,
    );
    let open = owned.flatMap((shard) => this.#reconciliationOf(shard) ?? []);
    for (let attempt = 1; attempt <= attemptsMax && open.length > 0; attempt++) {
      if (attempt > 1) await delay(this.#deps.clock, retryMs, this.#signal);
      const left: Reconciliation[] = [];
      for (const [i, one] of open.entries()) {
        const result = await this.#attempt(one, Math.max(this.progress, 0.5 + i / open.length / 2));
        if (result === 'different') left.push(one);
        if (result === 'blocked' || result === 'partial') this.skippedShards.add(one.shard);
        else if (attempt === 1) this.comparedShards++;
      }
      open = left;
    }
    for (const { shard } of open) this.skippedShards.add(shard);
    this.progress = 1;
  }

  #reconciliationOf(shard: number): Reconciliation | undefined {
    const { view, clock, antiEntropy } = this.#deps;
    const { replicas = [], inSync = [], holders = [] } = view.table.shards[shard] ?? {};
    const isSettled = holders.length === 0 && !view.isUnlisted && view.hasQuorum;
    if (!isSettled || replicas.some((node) => !inSync.includes(node))) this.skippedShards.add(shard);
    if (!isSettled || inSync.length < 2) return undefined;
    const toMs = Math.floor(clock.nowMs()) - settleMs[this.isRequested ? 'requested' : 'background'];
    return antiEntropy.reconciliation(shard, { fromMs: 0, toMs });
  }

  async #attempt(reconciliation: Reconciliation, progress: number): ReturnType<Reconciliation['attempt']> {
    const { shard, confirmed } = reconciliation;
    const known = confirmed.size;
    try {
      return await reconciliation.attempt(() => this.#pause(progress));
    } catch (error) {
      this.#signal.throwIfAborted();
      this.#deps.log.debug({ shard, err: errorText(error) }, 'Failed to reconcile the replicas of a shard');
      return 'blocked';
    } finally {
      for (const [node, range] of [...confirmed].slice(known, known + findingsMax - this.findings.length))
        this.findings.push(
          `shard ${shard} differs on ${node} (${formatRange([range])}); merging the replicas`,
        );
    }
  }

  async #pause(progress: number): Promise<void> {
    const { clock } = this.#deps;
    this.#signal.throwIfAborted();
    this.progress = progress;
    const workedMs = clock.monotonicMs() - this.#workingSinceMs;
    if (workedMs < workSliceMs) return;
    await delay(clock, this.isRequested ? 0 : Math.min(workedMs * restFactor, restMsMax), this.#signal);
    this.#workingSinceMs = clock.monotonicMs();
  }
}
