/**
 * Makes the replicas of a shard agree after a crash. Samples that were in flight are on some replicas only, and nobody
 * repeats them if they were scraped. So after a start or a change of owner, each replica compares the last minutes
 * before it with the other in-sync replicas, and writes what either side lacks to the owner, like a handoff.
 */
import { type Clock, CodedError, Counter, errorText, type Logger, type Registry } from '../../base/index.ts';
import type { Router } from '../../ingest/index.ts';
import type { SeriesColumns } from '../../model/index.ts';
import { decodeSeries } from '../../promql/index.ts';
import { ExecuteKind, encodeSelect, openResponse } from '../../query/index.ts';
import { type ClusterView, type HostedShards, isListed, type PeerChannel } from '../../shards/index.ts';
import type { AntiEntropy } from '../anti_entropy.ts';
import type { DigestRequest } from '../digest.ts';
import { unsharedSamples } from './unshared_samples.ts';

/** How much older than a shard's newest sample one in flight may be: a slow scrape that waited for a replica. */
const tailMs = 120_000;
/** Samples are fetched for this much time at most; a longer range is halved by digests first. */
const sliceMs = 15_000;
const batchSamples = 20_000;
const fetchDeadlineMs = 20_000;
/** What still differs after this many comparisons is left to anti-entropy. */
const attemptsMax = 20;
const tailsPerShardMax = 8;
/** Replicas apply a deletion at different moments, and merging then would undo it. */
const deletionPauseMs = 60_000;

interface Tail {
  readonly fromMs: number;
  readonly toMs: number;
  attempts: number;
  /** By node, from the last comparison. Only a difference that has not changed since is merged. */
  differences: ReadonlyMap<string, string>;
}

export interface TailMergeDeps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly antiEntropy: Pick<AntiEntropy, 'differences'>;
  readonly router: Pick<Router, 'write'>;
  readonly peers: Pick<PeerChannel, 'execute'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  readonly signal: AbortSignal;
}

export class TailMerge {
  readonly #deps: TailMergeDeps;
  /** The time ranges that are still to be compared, by shard, oldest first. */
  readonly #tails = new Map<number, Tail[]>();
  /** Each shard's newest timestamp at the start, before a catch-up could add any. */
  readonly #replayedMs = new Map<number, number>();
  /** By shard, of the last committed table. */
  #epochs: readonly number[] | undefined;
  readonly #merged: Counter;

  /** To be created after the WAL replay and before the first table. */
  constructor(deps: TailMergeDeps) {
    this.#deps = deps;
    for (const shard of deps.hosted.hosted) this.#replayedMs.set(shard, this.#newestMs(shard));
    this.#merged = new Counter({
      name: 'torchring_replication_merged_samples_total',
      help: 'Samples that only some replicas had after a crash, and that were sent to the others.',
      registers: [deps.registry],
    });
  }

  async tick(): Promise<void> {
    const { view, log, signal } = this.#deps;
    if (view.table.version === 0 || !view.hasQuorum) return;
    // A range is compared one tick after it was noted, when the records in flight have arrived.
    const due = [...this.#tails].flatMap(([shard, tails]) => tails.map((tail) => ({ shard, tail })));
    this.#followTable();
    for (const { shard, tail } of due) {
      if (signal.aborted) return;
      const isDone = await this.#compare(shard, tail).catch((error: unknown) => {
        log.debug(
          { shard, err: errorText(error) },
          'Failed to compare recent samples with a replica; retrying',
        );
        return false;
      });
      if (!isDone && tail.attempts < attemptsMax) continue;
      const rest = this.#tails.get(shard)?.filter((other) => other !== tail) ?? [];
      if (rest.length === 0) this.#tails.delete(shard);
      else this.#tails.set(shard, rest);
    }
  }

  #newestMs(shard: number): number {
    return this.#deps.hosted.store(shard)?.stats().maxTimeMs ?? Number.NEGATIVE_INFINITY;
  }

  #followTable(): void {
    const { view, hosted, clock } = this.#deps;
    const nowMs = clock.nowMs();
    const epochs = view.table.shards.map(({ epoch }) => epoch);
    // An owner may also lack what it sent to its replicas just before it crashed.
    for (const [shard, newestMs] of this.#replayedMs)
      this.#note(shard, newestMs, view.owns(shard) ? nowMs : newestMs);
    this.#replayedMs.clear();
    for (const shard of this.#epochs === undefined ? [] : hosted.hosted)
      if (epochs[shard] !== this.#epochs?.[shard]) this.#note(shard, this.#newestMs(shard), nowMs);
    this.#epochs = epochs;
  }

  #note(shard: number, newestMs: number, untilMs: number): void {
    if (newestMs === Number.NEGATIVE_INFINITY) return;
    const fromMs = Math.floor(Math.min(newestMs, this.#deps.clock.nowMs()) - tailMs);
    const tail = {
      fromMs,
      toMs: Math.ceil(Math.max(newestMs, untilMs)),
      attempts: 0,
      differences: new Map(),
    };
    this.#tails.set(shard, [...(this.#tails.get(shard) ?? []), tail].slice(-tailsPerShardMax));
  }

  /** Whether nothing is left to do for the range. */
  async #compare(shard: number, tail: Tail): Promise<boolean> {
    const { view, antiEntropy, log } = this.#deps;
    const entry = view.table.shards[shard];
    if (entry === undefined || !isListed(entry, view.self)) return true;
    if (!this.#isSettled(shard)) return false;
    tail.attempts++;
    const range = { shard, epoch: entry.epoch, fromMs: tail.fromMs, toMs: tail.toMs };
    const before = tail.differences;
    // A replica that is out of sync gets this one's samples when it catches up, and brings its own in the same way.
    const others = entry.inSync.filter((node) => node !== view.self);
    tail.differences = await antiEntropy.differences(range, others);
    for (const [node, difference] of tail.differences) {
      if (before.get(node) !== difference) continue;
      const samples = await this.#merge(range, node);
      log.debug({ shard, node, samples }, 'Merged samples that only some replicas had');
    }
    return tail.differences.size === 0;
  }

  /** Whether nothing but a crash can explain a difference between the in-sync replicas. */
  #isSettled(shard: number): boolean {
    const { view, hosted, clock } = this.#deps;
    const { inSync = [], holders = [] } = view.table.shards[shard] ?? {};
    const isDeleting = clock.monotonicMs() - hosted.damage.deletedAtMs < deletionPauseMs;
    if (!view.hasQuorum || view.isUnlisted || holders.length > 0 || isDeleting) return false;
    return inSync.includes(view.self) && inSync.every((node) => view.isLive(node));
  }

  /** Resolves with the number of samples that were written. */
  async #merge(range: DigestRequest, node: string): Promise<number> {
    const { fromMs, toMs } = range;
    if (toMs - fromMs <= sliceMs) return this.#mergeSlice(range, node);
    const middleMs = Math.floor((fromMs + toMs) / 2);
    let samples = 0;
    for (const half of [
      { ...range, toMs: middleMs },
      { ...range, fromMs: middleMs + 1 },
    ]) {
      if ((await this.#deps.antiEntropy.differences(half, [node])).size > 0)
        samples += await this.#merge(half, node);
    }
    return samples;
  }

  async #mergeSlice(range: DigestRequest, node: string): Promise<number> {
    const { view, hosted, router } = this.#deps;
    const { shard, epoch, fromMs, toMs } = range;
    const theirs = await this.#fetch(range, node);
    const ours = (await hosted.store(shard)?.select([], fromMs, toMs)) ?? [];
    let samples = 0;
    for (const batch of unsharedSamples(ours, theirs, batchSamples)) {
      if (!this.#isSettled(shard) || view.table.shards[shard]?.epoch !== epoch) break;
      // The owner replicates also those that it already has.
      await router.write(shard, batch, { handOverEpoch: view.sampleEpoch(shard) });
      samples += batch.refs.length;
    }
    this.#merged.inc(samples);
    return samples;
  }

  async #fetch({ shard, fromMs, toMs }: DigestRequest, nodeId: string): Promise<readonly SeriesColumns[]> {
    const { view, peers, signal } = this.#deps;
    const envelope = { tableVersion: view.table.version, deadlineMs: fetchDeadlineMs };
    const payload = encodeSelect(envelope, { matchers: [], fromMs, toMs }, 0);
    const execution = {
      nodeId,
      kind: ExecuteKind.Select,
      shards: [shard],
      payload,
      deadlineMs: fetchDeadlineMs,
    };
    const responses = (await peers.execute(execution, { signal })).map(openResponse);
    const unreadable = responses.find((response) => response.unreadable !== undefined)?.unreadable;
    if (unreadable !== undefined) throw new CodedError('unavailable', `${nodeId} ${unreadable.reason}`);
    return responses.flatMap((response) => decodeSeries(response.payload));
  }
}
