/**
 * One pass over everything that a worker stores: it verifies the checksums on the disk, then compares each owned shard
 * with its other replicas over the whole retention.
 */
import { type Clock, delay, errorText, type Logger, type Random, shuffle } from '../../base/index.ts';
import type { ClusterView, GuardedStore, HostedShards } from '../../shards/index.ts';
import { type CheckScope, formatRange } from '../../tsdb/index.ts';
import type { AntiEntropy } from '../anti_entropy.ts';
import type { DigestRequest } from '../digest.ts';
import { spansOf } from './spans.ts';

/** A background pass rests 49 times as long as it has worked, so it takes 2 % of the worker's time. */
const restFactor = 49;
const workSliceMs = 10;
const restMsMax = 60_000;
/** Newer samples may still be on their way to a replica. */
const settleMs = { background: 5 * 60_000, requested: 10_000 } as const;
/** A difference counts when it is seen unchanged in this many comparisons in a row. */
const looksMax = 3;
const lookAgainMs = 2_000;
const findingsMax = 20;

export interface ScrubDeps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly antiEntropy: Pick<AntiEntropy, 'differences' | 'repair'>;
  readonly checkStore: (store: GuardedStore, scope: CheckScope) => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

interface Difference {
  readonly request: DigestRequest;
  readonly node: string;
  readonly fingerprint: string;
}

export class Scrub {
  readonly isRequested: boolean;
  /** From 0 to 1. */
  progress = 0;
  comparedShards = 0;
  /** Shards with a replica that was down, out of sync or still being written to. */
  readonly skippedShards: Set<number> = new Set();
  readonly findings: string[] = [];
  readonly #deps: ScrubDeps;
  readonly #signal: AbortSignal;
  #workingSinceMs: number;

  constructor(isRequested: boolean, deps: ScrubDeps, signal: AbortSignal) {
    this.isRequested = isRequested;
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
    const owned = shuffle(
      stores.flatMap(({ shards }) => shards).filter((shard) => view.owns(shard)),
      random,
    );
    const differences: Difference[] = [];
    for (const [i, shard] of owned.entries())
      differences.push(...(await this.#compare(shard, 0.5 + i / owned.length / 2)));
    await this.#repair(differences);
    this.progress = 1;
  }

  /** Resolves with the first difference of each replica: a repair covers the whole shard. */
  async #compare(shard: number, progress: number): Promise<Difference[]> {
    const { hosted, view, clock } = this.#deps;
    const { epoch = 0, replicas = [], inSync = [], holders = [] } = view.table.shards[shard] ?? {};
    const isSettled = holders.length === 0 && !view.isUnlisted && view.hasQuorum;
    const nodes = isSettled ? inSync.filter((node) => node !== view.self) : [];
    if (!isSettled || replicas.some((node) => !inSync.includes(node))) this.skippedShards.add(shard);
    if (nodes.length === 0) return [];
    const toMs = Math.floor(clock.nowMs()) - settleMs[this.isRequested ? 'requested' : 'background'];
    const found: Difference[] = [];
    const stats = hosted.store(shard)?.stats();
    // Another replica may have much older samples, too many for one span.
    const minTimeMs = Math.min(
      stats?.minTimeMs ?? toMs,
      ...hosted.unevenRetention.map(({ fromMs }) => fromMs),
    );
    for (const span of spansOf({ fromMs: 0, toMs }, stats && { ...stats, minTimeMs })) {
      const equal = nodes.filter((node) => !found.some((difference) => difference.node === node));
      const more = await this.#differences({ shard, epoch, ...span }, equal);
      if (more === undefined) return found;
      found.push(...more);
      await this.#pause(progress);
    }
    this.comparedShards++;
    return found;
  }

  /** Undefined when the replicas cannot be compared now. */
  async #differences(request: DigestRequest, nodes: readonly string[]): Promise<Difference[] | undefined> {
    const { antiEntropy, view, log } = this.#deps;
    try {
      const found = await antiEntropy.differences(request, nodes);
      const { epoch, inSync = [] } = view.table.shards[request.shard] ?? {};
      if (epoch === request.epoch && nodes.every((node) => inSync.includes(node)))
        return Array.from(found, ([node, fingerprint]) => ({ request, node, fingerprint }));
    } catch (error) {
      log.debug({ shard: request.shard, err: errorText(error) }, 'Failed to compare the replicas of a shard');
    }
    this.skippedShards.add(request.shard);
    return undefined;
  }

  async #repair(suspected: readonly Difference[]): Promise<void> {
    const { clock, antiEntropy } = this.#deps;
    let remaining = suspected;
    for (let look = 1; look < looksMax && remaining.length > 0; look++) {
      await delay(clock, lookAgainMs, this.#signal);
      const confirmed: Difference[] = [];
      for (const { request, node, fingerprint } of remaining) {
        const [again] = (await this.#differences(request, [node])) ?? [];
        if (again?.fingerprint === fingerprint) confirmed.push(again);
        else if (again !== undefined) this.skippedShards.add(request.shard);
      }
      remaining = confirmed;
    }
    for (const { request, node } of remaining) {
      await antiEntropy.repair(request, node);
      if (this.findings.length < findingsMax)
        this.findings.push(
          `shard ${request.shard} differs on ${node} (${formatRange([request])}); merging the replicas`,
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
