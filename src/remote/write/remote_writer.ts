/** Connects the shards that a worker owns to its `remote_write` queues, and stores their positions. */
import { isDeepStrictEqual } from 'node:util';
import { type RemoteWriteConfig, remoteWriteConfig } from '../../formats/remote/index.ts';
import { type Destination, Problems, type Registry, type Timer } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import type { BatchMetadata } from '../../lib/model/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import type { NewSeries, SampleParts, ShardReader } from '../../storage/tsdb/index.ts';
import { urlDigest, withNames } from '../names.ts';
import type { LabelSettings } from './chunk_builder.ts';
import { WriteMetrics } from './metrics.ts';
import { type Position, type Range, TimeRanges } from './position.ts';
import { isPositionNote, type Notes, PositionNotes } from './position_notes.ts';
import { Queue, type QueueDeps } from './queue.ts';

export interface WriterDeps extends Omit<QueueDeps, 'metrics'> {
  readonly view: Pick<ClusterView, 'owns' | 'sampleEpoch' | 'hasOthers'>;
  readonly hosted: Pick<HostedShards, 'hosted' | 'store' | 'change'>;
  readonly registry: Registry;
  /** In place of `newOwnerWaitMs`. */
  readonly newOwnerWaitMs?: number;
}

interface Ownership {
  readonly epoch: number;
  /** On the monotonic clock. */
  readonly sendsFromMs: number;
}

/** After a crash, what was sent within this time is sent again. */
const saveDelayMs = 1_000;
/**
 * A former owner's last scrapes may arrive after the new owner's first ones. Waiting for them, as long as the default scrape
 * timeout, keeps each series in order.
 */
const newOwnerWaitMs = 10_000;

export class RemoteWriter {
  readonly #deps: WriterDeps & QueueDeps;
  #queues: Queue[] = [];
  #notes = new PositionNotes([]);
  /** The observed shards, each with the ownership in which its feeds were made. */
  readonly #observed = new Map<ShardReader, Ownership>();
  #saveTimer: Timer | undefined;

  constructor(deps: WriterDeps) {
    this.#deps = { ...deps, metrics: new WriteMetrics(deps.registry) };
    Problems.of(deps.registry).watch(() => this.#queues.flatMap((queue) => queue.problems()));
  }

  /** Queues with unchanged settings keep running. The others start again where their predecessors are. */
  configure(configs: readonly RemoteWriteConfig[], labels: LabelSettings): void {
    const named = withNames(configs, remoteWriteConfig.initial());
    const kept = named.map((config) =>
      this.#queues.find((queue) => isDeepStrictEqual([queue.config, queue.labels], [config, labels])),
    );
    const notes = new Map([...this.#observed.keys()].map((store) => [store, this.#exactNotes(store)]));
    for (const queue of this.#queues) if (!kept.includes(queue)) queue.close();
    this.#queues = named.map((config, i) => kept[i] ?? new Queue(config, labels, this.#deps));
    this.#notes = new PositionNotes(
      named.map(({ name, url }, i) => ({ name, ...(configs[i]?.name === '' && { url: urlDigest(url) }) })),
    );
    this.reconcile(notes);
    // Records the new set of entries, so that the next reload can tell an added entry from an edited one.
    for (const store of this.#observed.keys()) void this.#savePosition(store, { isForced: true });
    this.#saveLater();
  }

  /** The shard's position notes as they will be once its actor has stored what the feeds have sent. */
  #exactNotes(store: ShardReader): Notes {
    const positions = new Map<string, Position>();
    for (const queue of this.#queues) {
      const feed = queue.feedOf(store.shard);
      if (feed !== undefined) positions.set(queue.config.name, feed.position);
    }
    const stored = [...store.metadata().values()].filter(isPositionNote);
    const exact = this.#notes.write(store.metadata(), positions, this.#deps.clock.nowMs());
    return new Map([...stored, ...exact].map((note) => [note.metric, note]));
  }

  /** To be called when the shard table changes, and when a shard is opened. `unstored` notes replace a shard's own. */
  reconcile(unstored?: ReadonlyMap<ShardReader, Notes>): void {
    const { view, hosted } = this.#deps;
    for (const [store, { epoch }] of this.#observed) {
      if (
        this.#queues.length > 0 &&
        !store.isRetired &&
        view.owns(store.shard) &&
        view.sampleEpoch(store.shard) === epoch
      )
        continue;
      store.observer = undefined;
      this.#observed.delete(store);
      for (const queue of this.#queues) queue.detach(store.shard);
    }
    if (this.#queues.length === 0) return;
    for (const shard of hosted.hosted) {
      const store = hosted.store(shard);
      if (store === undefined || store.isRetired || !view.owns(shard)) continue;
      const ownership = this.#observed.get(store) ?? this.#newOwnership(shard);
      this.#observed.set(store, ownership);
      for (const queue of this.#queues) {
        if (queue.feedOf(shard) !== undefined) continue;
        const positions = this.#notes.read(unstored?.get(store) ?? store.metadata());
        queue.attach(store, positions.get(queue.config.name), ownership.sendsFromMs);
      }
      store.observer ??= {
        accepted: (parts, series) => this.#accepted(store, parts, series),
        blockReceived: (fromMs, toMs) => this.#blockReceived(store, fromMs, toMs),
      };
    }
  }

  #newOwnership(shard: number): Ownership {
    const { view, clock, newOwnerWaitMs: waitMs = newOwnerWaitMs } = this.#deps;
    return {
      epoch: view.sampleEpoch(shard),
      sendsFromMs: clock.monotonicMs() + (view.hasOthers ? waitMs : 0),
    };
  }

  /** The positions that go with a handoff of the shard, limited to the samples that this node has. */
  handoffNotes(store: ShardReader): BatchMetadata[] {
    const { maxTimeMs } = store.stats();
    const positions = new Map<string, Position>();
    for (const [name, { sinceMs, unsent }] of this.#notes.read(store.metadata())) {
      const held = new TimeRanges(unsent.list.map(([fromMs, toMs]) => [fromMs, Math.min(toMs, maxTimeMs)]));
      if (held.first !== undefined) positions.set(name, { sinceMs, unsent: held });
    }
    return this.#notes.write(new Map(), positions, 0);
  }

  /** Every destination has been sent the shard's samples before this time. Works on any replica. */
  sentBeforeMs(store: ShardReader): number {
    const positions = this.#notes.read(store.metadata());
    // A replica without a position may not have received it yet.
    const starts = this.#queues.map(
      ({ config }) => positions.get(config.name)?.unsent.first?.[0] ?? Number.NEGATIVE_INFINITY,
    );
    return starts.length === 0 ? Number.NEGATIVE_INFINITY : Math.min(...starts);
  }

  failing(): Destination[] {
    return this.#queues
      .filter(({ client }) => client.isSilent)
      .map(({ config }) => ({
        name: config.name,
        title: `the remote write receiver ${shownUrl(config.url)}`,
      }));
  }

  async reaches(name: string, signal: AbortSignal): Promise<boolean> {
    return this.#queues.find(({ config }) => config.name === name)?.client.reaches(signal) ?? false;
  }

  async flush(): Promise<void> {
    await Promise.all(this.#queues.map((queue) => queue.flush()));
    await this.#savePositions();
  }

  stop(): void {
    for (const queue of this.#queues.splice(0)) queue.close();
    this.reconcile();
    this.#saveTimer?.cancel();
  }

  #accepted(store: ShardReader, parts: SampleParts, series: () => Iterable<NewSeries>): BatchMetadata[] {
    const range = rangeOf(parts);
    const { metrics } = this.#deps;
    const histograms = parts.histograms?.histogramCount ?? 0;
    metrics.incoming.samples += parts.count - histograms;
    metrics.incoming.histograms += histograms;
    metrics.incoming.exemplars += parts.exemplars?.length ?? 0;
    metrics.highestMs = Math.max(metrics.highestMs, range[1]);
    const handedOff = parts.metadata?.some(isPositionNote)
      ? this.#notes.read(new Map(parts.metadata.map((note) => [note.metric, note])))
      : undefined;
    let changed: Map<string, Position> | undefined;
    for (const queue of this.#queues) {
      const feed = queue.feedOf(store.shard);
      if (feed === undefined) continue;
      const { queued } = feed;
      if (handedOff !== undefined) feed.acceptHandoff(handedOff.get(queue.config.name));
      const position = feed.accept(parts, series, range);
      if (position !== undefined) changed = new Map(changed).set(queue.config.name, position);
      if (feed.queued > queued || feed.needsRead) queue.noteMore(feed, feed.queued - queued);
    }
    return changed === undefined
      ? []
      : this.#notes.write(store.metadata(), changed, this.#deps.clock.nowMs());
  }

  #blockReceived(store: ShardReader, fromMs: number, toMs: number): void {
    for (const queue of this.#queues) {
      const feed = queue.feedOf(store.shard);
      if (feed?.acceptBlock(fromMs, toMs) !== true) continue;
      feed.hasAdvanced = true;
      queue.noteMore(feed, 0);
    }
    void this.#savePosition(store);
  }

  #saveLater(): void {
    this.#saveTimer?.cancel();
    if (this.#queues.length === 0) return;
    this.#saveTimer = this.#deps.clock.after(saveDelayMs, () => {
      void this.#savePositions();
      this.#saveLater();
    });
  }

  async #savePositions(): Promise<void> {
    await Promise.all([...this.#observed.keys()].map((store) => this.#savePosition(store)));
  }

  /** If that fails, the stored positions only cause more repeats. */
  #savePosition(store: ShardReader, { isForced = false } = {}): Promise<unknown> | undefined {
    const feeds = this.#queues
      .flatMap((queue) => queue.feedOf(store.shard) ?? [])
      .filter((feed) => isForced || feed.hasAdvanced);
    if (feeds.length === 0) return undefined;
    for (const feed of feeds) feed.wantRewrite();
    const epoch = this.#observed.get(store)?.epoch ?? 0;
    return this.#deps.hosted.change(store.shard, { type: 'saveNotes', epoch }).catch(() => undefined);
  }
}

/** Empty, from Infinity to -Infinity, without samples. */
function rangeOf({ count, times }: Pick<SampleParts, 'count' | 'times'>): Range {
  let fromMs = Number.POSITIVE_INFINITY;
  let toMs = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < count; i++) {
    const timeMs = times[i] as number;
    if (timeMs < fromMs) fromMs = timeMs;
    if (timeMs > toMs) toMs = timeMs;
  }
  return [fromMs, toMs];
}
