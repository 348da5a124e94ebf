/**
 * One `remote_write` destination in one worker: fills requests from the feeds of the owned shards, oldest first. A shard
 * is in one request at a time, which keeps its series in order.
 */

import type { RemoteWriteConfig } from '../../formats/remote/index.ts';
import { errorText, type Logger, type Problem, type Timer } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import type { EndpointDeps } from '../endpoint.ts';
import { noCounts, type Segment } from './chunk.ts';
import { ChunkBuilder, type LabelSettings } from './chunk_builder.ts';
import { Delivery } from './delivery.ts';
import { type ListMetadata, MetadataLookup, sendMetadataPeriodically } from './metadata.ts';
import { QueueMetrics, type QueueStatus, type WriteMetrics } from './metrics.ts';
import type { Position } from './position.ts';
import type { ListHeartbeats } from './refused_batch.ts';
import { type Buffers, type FeedStore, readSamplesMax, ShardFeed } from './shard_feed.ts';
import { WriteClient } from './write_client.ts';

export interface QueueDeps extends EndpointDeps {
  /** The node's workers share `max_shards` and the memory that it implies. */
  readonly workers: number;
  readonly metadata: ListMetadata;
  readonly typeAndUnitLabels?: boolean;
  readonly heartbeats: ListHeartbeats;
  readonly metrics: WriteMetrics;
  readonly log: Logger;
}

/** No shard gets further ahead of the slowest: receivers refuse samples an hour older than their newest. */
const leadMsMax = 15 * 60_000;
const readRetryMs = 10_000;
/** Repair gets this long to replace a damaged block before its range is skipped. */
const readWaitMaxMs = 10 * 60_000;
const problemAfterMs = 60_000;
const problemForMs = 5 * 60_000;
const never = Number.POSITIVE_INFINITY;

export class Queue {
  readonly config: RemoteWriteConfig;
  readonly labels: LabelSettings;
  readonly #deps: QueueDeps;
  readonly #log: Logger;
  readonly #feeds = new Map<number, ShardFeed>();
  readonly #buffers: Buffers;
  readonly #builder: ChunkBuilder;
  readonly #client: WriteClient;
  readonly #delivery: Delivery;
  readonly #lookup: MetadataLookup;
  readonly #metrics: QueueMetrics;
  readonly #metadataTimer: Timer;
  readonly #requestsMax: number;
  readonly #batchSize: number;
  #requests = 0;
  #isReading = false;
  /** Feeds whose last read failed. */
  readonly #unreadable = new WeakMap<ShardFeed, { readonly sinceMs: number; readonly retryMs: number }>();
  #timer: Timer | undefined;
  #wakeMs = never;
  /** Entries that waited for a fuller batch at the last check, plus those accepted since. */
  #waiting = 0;
  #flushed: PromiseWithResolvers<void> | undefined;
  #isClosed = false;

  constructor(config: RemoteWriteConfig, labels: LabelSettings, deps: QueueDeps) {
    const { clock } = deps;
    const { capacity, maxShards, maxSamplesPerSend } = config.queueConfig;
    const identity = { remote_name: config.name, url: shownUrl(config.url) };
    const log = deps.log.child(identity);
    const metrics = new QueueMetrics(deps.metrics, identity, () => this.#status(), clock);
    const client = new WriteClient(config, { ...deps, log });
    this.config = config;
    this.labels = labels;
    this.#deps = deps;
    this.#log = log;
    this.#metrics = metrics;
    this.#client = client;
    this.#requestsMax = Math.max(1, Math.floor(maxShards / deps.workers));
    this.#batchSize = Math.max(1, maxSamplesPerSend);
    this.#buffers = {
      capacity: Math.max(this.#batchSize, capacity * this.#requestsMax),
      accepted: 0,
      read: 0,
    };
    const activeSeries = (): number =>
      [...this.#feeds.values()].reduce((sum, { store }) => sum + store.stats().series, 0);
    this.#builder = new ChunkBuilder(config, labels, activeSeries, (reason, counts) =>
      metrics.dropped(reason, counts),
    );
    this.#lookup = new MetadataLookup(deps.metadata, clock, deps.typeAndUnitLabels);
    const delivery = new Delivery(config, { ...deps, client, metrics, log, describe: this.#lookup.describe });
    this.#delivery = delivery;
    const metadataDeps = { list: deps.metadata, client, delivery, metrics, clock, log };
    this.#metadataTimer = sendMetadataPeriodically(config.metadataConfig, metadataDeps);
    client.onFailureChange = () => this.#wake(0);
  }

  get client(): Pick<WriteClient, 'isSilent' | 'reaches'> {
    return this.#client;
  }

  feedOf(shard: number): ShardFeed | undefined {
    return this.#feeds.get(shard);
  }

  attach(store: FeedStore, position: Position | undefined, readsFromMs: number): void {
    const deps = {
      sendsExemplars: this.config.sendExemplars,
      readsFromMs,
      builder: this.#builder,
      buffers: this.#buffers,
      clock: this.#deps.clock,
    };
    this.#feeds.set(store.shard, new ShardFeed(store, position, deps));
    this.#wake(0);
  }

  detach(shard: number): void {
    this.#feeds.get(shard)?.close();
    this.#feeds.delete(shard);
    this.#wake(0);
  }

  /** A feed has taken `count` entries. */
  noteMore(feed: ShardFeed, count: number): void {
    if (this.#client.failure !== undefined) return;
    this.#waiting += count;
    const isDue = this.#waiting >= this.#batchSize || feed.needsRead;
    this.#wake(isDue ? 0 : this.config.queueConfig.batchSendDeadlineMs);
  }

  /** Sends without waiting for full batches. Resolves when nothing is left, or the receiver fails. */
  flush(): Promise<void> {
    this.#flushed ??= Promise.withResolvers();
    this.#wake(0);
    return this.#flushed.promise;
  }

  problems(): Problem[] {
    const nowMs = this.#deps.clock.monotonicMs();
    const { failure } = this.#client;
    const { refusal } = this.#delivery;
    const { url } = this.#metrics.labels;
    const problems: Problem[] = [];
    if (failure !== undefined && nowMs - failure.sinceMs >= problemAfterMs) {
      const message = `Remote write to ${url} is failing and will catch up when it recovers: ${failure.reason}`;
      problems.push({ code: 'remote_write_failing', severity: 'warning', message });
    }
    if (refusal !== undefined && nowMs - refusal.atMs < problemForMs) {
      const message = `The remote write receiver ${url} refused samples: ${refusal.reason.split('\n', 1)[0]}`;
      problems.push({ code: 'remote_write_refused', severity: 'warning', message });
    }
    return problems;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#metadataTimer.cancel();
    for (const feed of this.#feeds.values()) feed.close();
    this.#feeds.clear();
    this.#client.close();
    this.#metrics.remove();
    this.#endFlush();
  }

  #endFlush(): void {
    this.#flushed?.resolve();
    this.#flushed = undefined;
  }

  #wake(delayMs: number): void {
    const { clock } = this.#deps;
    const wakeMs = clock.monotonicMs() + delayMs;
    if (this.#isClosed || wakeMs >= this.#wakeMs) return;
    this.#timer?.cancel();
    this.#wakeMs = wakeMs;
    this.#timer = clock.after(delayMs, () => {
      this.#wakeMs = never;
      this.#pump();
    });
  }

  #pump(): void {
    if (this.#isClosed) return;
    // More requests would only add to a failing receiver's load.
    if (this.#client.failure === undefined) {
      let horizonMs = never;
      for (const feed of this.#feeds.values())
        if (!this.#unreadable.has(feed)) horizonMs = Math.min(horizonMs, feed.progressMs + leadMsMax);
      while (this.#requests < this.#requestsMax && this.#sendBatch(horizonMs));
      this.#readNext(horizonMs);
    }
    if (this.#client.failure !== undefined || (this.#requests === 0 && !this.#isReading)) this.#endFlush();
  }

  /** Returns whether it started a request. */
  #sendBatch(horizonMs: number): boolean {
    const ready = [...this.#feeds.values()].filter((feed) => feed.isReady);
    ready.sort((a, b) => a.progressMs - b.progressMs);
    this.#waiting = ready.reduce((sum, { queued }) => sum + queued, 0);
    if (ready[0] === undefined) return false;
    const { batchSendDeadlineMs } = this.config.queueConfig;
    const waitMs = ready[0].progressMs + batchSendDeadlineMs - this.#deps.clock.nowMs();
    const isUrgent = this.#flushed !== undefined || ready.some((feed) => feed.isCatchingUp);
    // A longer wait than the deadline means that the clock was set back.
    if (this.#waiting < this.#batchSize && !isUrgent && waitMs > 0 && waitMs <= batchSendDeadlineMs) {
      this.#wake(waitMs);
      return false;
    }
    const segments: Segment[] = [];
    const taken = new Map<ShardFeed, number>();
    let room = this.#batchSize;
    for (const feed of ready) {
      const count = feed.take(room, horizonMs, segments);
      if (count > 0) taken.set(feed, count);
      room -= count;
      if (room === 0) break;
    }
    if (segments.length > 0) void this.#send(segments, taken);
    return segments.length > 0;
  }

  async #send(segments: readonly Segment[], taken: ReadonlyMap<ShardFeed, number>): Promise<void> {
    this.#requests++;
    this.#lookup.expire();
    try {
      await this.#delivery.deliver(segments);
    } catch (error) {
      if (this.#isClosed) return;
      this.#log.error(
        { err: errorText(error) },
        'Failed to encode a remote write request; dropping its samples',
      );
    }
    for (const [feed, count] of taken) feed.done(count);
    this.#requests--;
    this.#pump();
  }

  #readNext(horizonMs: number): void {
    if (this.#isReading || this.#buffers.read >= readSamplesMax) return;
    const nowMs = this.#deps.clock.monotonicMs();
    let next: ShardFeed | undefined;
    for (const feed of this.#feeds.values()) {
      if (!feed.needsRead || feed.progressMs > horizonMs) continue;
      const firstMs = this.#flushed === undefined ? feed.readsFromMs : nowMs;
      const waitMs = (this.#unreadable.get(feed)?.retryMs ?? firstMs) - nowMs;
      if (waitMs > 0) this.#wake(waitMs);
      else if (next === undefined || feed.progressMs < next.progressMs) next = feed;
    }
    if (next !== undefined) void this.#read(next);
  }

  async #read(feed: ShardFeed): Promise<void> {
    const { sampleAgeLimitMs } = this.config.queueConfig;
    this.#isReading = true;
    try {
      await feed.read(sampleAgeLimitMs > 0 ? this.#deps.clock.nowMs() - sampleAgeLimitMs : -never);
      this.#unreadable.delete(feed);
    } catch (error) {
      this.#noteUnreadable(feed, error);
    }
    this.#isReading = false;
    this.#wake(0);
  }

  #noteUnreadable(feed: ShardFeed, error: unknown): void {
    const nowMs = this.#deps.clock.monotonicMs();
    const fields = { shard: feed.store.shard, err: errorText(error) };
    const sinceMs = this.#unreadable.get(feed)?.sinceMs ?? nowMs;
    if (sinceMs === nowMs) this.#log.warn(fields, 'Failed to read samples for remote write; retrying');
    const isHopeless = nowMs - sinceMs >= readWaitMaxMs;
    this.#unreadable.set(feed, { sinceMs, retryMs: nowMs + (isHopeless ? 0 : readRetryMs) });
    if (!isHopeless) return;
    const [fromMs, toMs] = feed.skip() ?? [];
    this.#log.error({ ...fields, fromMs, toMs }, 'Remote write skipped samples that cannot be read');
  }

  #status(): QueueStatus {
    const pending = noCounts();
    let progressMs = never;
    for (const feed of this.#feeds.values()) {
      feed.pending(pending);
      progressMs = Math.min(progressMs, feed.progressMs);
    }
    return {
      ...this.config.queueConfig,
      pending,
      lagSeconds: Math.max(0, this.#deps.clock.nowMs() - progressMs) / 1000,
      requests: this.#requests,
      newestWaitingMs: () => this.#newestWaitingMs(),
    };
  }

  /**
   * A backlog has not been relabeled yet, so it may hold nothing to send. It counts only while other samples wait in
   * memory, which shows that the receiver is the reason for it.
   */
  #newestWaitingMs(): number {
    const feeds = [...this.#feeds.values()];
    if (feeds.every(({ queued }) => queued === 0)) return -never;
    return Math.max(...feeds.map((feed) => feed.newestUnsentMs()));
  }
}
