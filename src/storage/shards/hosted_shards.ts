/**
 * The shards of one worker: their stores, opened at start with the WAL replayed, and one actor each. Reads go
 * directly to the stores, over any set of shards; changes go through the actors.
 */

import { join } from 'node:path';
import {
  assert,
  type Clock,
  errorText,
  Gauge,
  type Logger,
  Problems,
  type Registry,
} from '../../lib/base/index.ts';
import {
  type Matcher,
  type PartsPlan,
  PastChanges,
  type ShardFault,
  type Split,
  type UnevenRetention,
} from '../../lib/model/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import {
  type ActiveSeriesRequest,
  type Cardinality,
  type ClusterHistory,
  copyStore,
  type FsyncPolicy,
  type Loss,
  type OpenEngine,
  openStoreDirectory,
  type SeriesQuotas,
  type SeriesReserve,
  type ShardReader,
  type ShardStore,
  type StoreDirectory,
  type StoreFiles,
  StoreIntegrity,
  type StoreSettings,
  splitError,
  type TimeRange,
} from '../tsdb/index.ts';
import { StoreDeletions03 } from './compat/store_deletions_0_3.ts';
import { registerHeadMetrics } from './head_metrics.ts';
import { migrationProblems } from './migration_problem.ts';
import { ShardGroups, seriesCounter } from './shard_groups.ts';
import type { ShardChange, ShardMessage } from './shard_messages.ts';
import { splitProblems } from './split_problem.ts';
import { StoreDamage } from './store_damage.ts';
import {
  noteSplits,
  type StoreLayout,
  storeFolder,
  storeOfShard,
  storesOfWorker,
  workerOfShard,
} from './store_layout.ts';

export interface HostedShardsOptions {
  readonly dataPath: string;
  readonly layout: StoreLayout;
  readonly workerIndex: number;
  readonly storage: StoreSettings;
  readonly fsync: FsyncPolicy;
  readonly openEngine: OpenEngine;
  /** Without it, damaged data is neither quarantined nor repaired. */
  readonly storeFiles?: (path: string) => StoreFiles;
  /** The node's cache of block pages and indexes. */
  readonly blockCacheBytes?: number | undefined;
  /** Decides on new series near the memory limit. */
  readonly reserve?: SeriesReserve | undefined;
  readonly quotas?: SeriesQuotas | undefined;
}

export interface ReadableShards {
  readonly stores: readonly ShardReader[];
  /** Why a shard has no store, or one that is in doubt. */
  readonly unopened: Map<number, ShardFault>;
  readonly pastChanges: PastChanges;
  readonly groups: ShardGroups;
  readonly onRead: (range: TimeRange) => void;
}

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

interface HostedShard {
  readonly store: ShardReader;
  readonly actor: ActorRef<ShardMessage>;
}

type StartActor = (store: ShardStore) => ActorRef<ShardMessage>;

/** The node's default cache of block pages and indexes. */
const cacheBytesOfNode = 256 << 20;
/** Shards that are opened at the same time. */
const opensAtOnce = 4;
/** A block waits for the transfer rate limit. */
const changeDeadlineMs = 3_600_000;
const barrierDeadlineMs = 10_000;

export class HostedShards {
  readonly damage: StoreDamage;
  readonly deletions03: StoreDeletions03;
  readonly #options: HostedShardsOptions;
  readonly #deps: Deps;
  readonly #directories = new Map<number, StoreDirectory>();
  readonly #stores = new Map<number, ShardStore>();
  readonly #shards = new Map<number, HostedShard>();
  #startActor: StartActor | undefined;
  #splits: readonly Split[] = [];
  #isDividing = false;
  /** The cluster's number of shards, once it is known. */
  shardCount: number;
  /** Shards with data here that can't be read, and why. */
  readonly #unopened = new Map<number, string>();
  readonly #unopenedCount: Gauge;
  /** Cached, because queries pass the same shard lists until the next table. */
  readonly #ownOf = new WeakMap<readonly number[], readonly number[]>();
  readonly pastChanges: PastChanges = new PastChanges();
  readonly #groups: ShardGroups;
  /** For the whole cluster, as the control thread last reported it. */
  unevenRetention: readonly UnevenRetention[] = [];
  /** The shards that `openForReads` is opening. */
  readonly opening: Map<number, Promise<unknown>> = new Map();
  /** Called when a shard was opened, before it accepts any change. */
  onOpened: (shard: number) => void = () => undefined;
  /** Why a result from this replica needs a warning. */
  doubtOf: (shard: number) => string | undefined = () => undefined;

  private constructor(options: HostedShardsOptions, deps: Deps) {
    this.#options = options;
    this.shardCount = Math.max(options.layout.shards, options.layout.storeOf?.length ?? 0);
    this.#deps = deps;
    this.damage = new StoreDamage(deps.clock);
    this.deletions03 = new StoreDeletions03(this.damage.stores, deps.clock);
    this.#groups = new ShardGroups(deps.clock);
    this.#unopenedCount = new Gauge({
      name: 'torchring_shards_unopened',
      help: 'Shards with data on this node that could not be opened.',
      registers: [deps.registry],
    });
    registerHeadMetrics(deps.registry, () => this.#directories.values());
    Problems.of(deps.registry).watch(() =>
      [...this.#directories].flatMap(([store, directory]) =>
        [migrationProblems, splitProblems].flatMap((problemsOf) => problemsOf(storeFolder(store), directory)),
      ),
    );
  }

  /**
   * Opens this worker's stores and replays every shard that has data. One that can't be read is left out until it can
   * be. Rejects with StoreError when a store can't be opened.
   */
  static async open(options: HostedShardsOptions, deps: Deps): Promise<HostedShards> {
    const hosted = new HostedShards(options, deps);
    const stores = storesOfWorker(options.workerIndex, options.layout);
    const shards = await Promise.all(stores.map((store) => hosted.#openStore(store)));
    hosted.#noteSplits();
    await hosted.#openAll(shards.flat());
    await hosted.damage.assess((shard) => hosted.store(shard));
    for (const store of hosted.#stores.values()) hosted.#distrustStamps(store, ['detected']);
    for (const directory of hosted.directories) await directory.confirmTime();
    return hosted;
  }

  /** Resolves with the shards that have data in it. */
  #openStore(store: number): Promise<number[]> {
    const files = this.#options.storeFiles?.(join(this.#options.dataPath, storeFolder(store)));
    if (files === undefined) return this.#openDirectory(store, undefined);
    const integrity = new StoreIntegrity(files, this.#deps);
    return integrity.retryAfterRepair(() => this.#openDirectory(store, integrity));
  }

  async #openDirectory(store: number, integrity: StoreIntegrity | undefined): Promise<number[]> {
    const { dataPath, storage, layout, fsync, openEngine } = this.#options;
    const { clock, log, registry } = this.#deps;
    const directory = await openStoreDirectory(join(dataPath, storeFolder(store)), {
      ...shareOf(storage, layout),
      distrustsClock: true,
      isLeftover: (shard) => layout.hasLeftovers === true && storeOfShard(shard, layout) !== store,
      reserve: this.#options.reserve,
      quotas: this.#options.quotas,
      pastChanges: this.pastChanges,
      ...(integrity && { integrity }),
      cacheBytes: Math.ceil((this.#options.blockCacheBytes ?? cacheBytesOfNode) / layout.stores),
      fsync,
      openEngine,
      log,
      registry,
      clock,
    });
    const withData = await directory.listShards().catch(async (error: unknown) => {
      await directory.close();
      throw error;
    });
    // Stores differ in size, so an equal share of the size limit would delete history before `shareSizeLimit`.
    directory.sizeWeight = layout.stores;
    this.#directories.set(store, directory);
    const shards = (): number[] =>
      [...Array(this.shardCount).keys()].filter((shard) => storeOfShard(shard, layout) === store);
    const { walCopies } = directory.splitter.record;
    if (integrity !== undefined)
      this.damage.stores.push({
        directory,
        integrity,
        walCopies,
        get shards() {
          return shards();
        },
      });
    return withData;
  }

  /** A few at a time, so that reading and replaying overlap. */
  async #openAll(shards: readonly number[]): Promise<void> {
    const waiting = [...shards];
    const open = async (): Promise<void> => {
      for (let shard = waiting.shift(); shard !== undefined; shard = waiting.shift()) {
        await this.#open(shard).catch((error: unknown) => this.#noteUnopened(shard as number, error));
      }
    };
    await Promise.all(Array.from({ length: opensAtOnce }, open));
  }

  #noteUnopened(shard: number, error: unknown): void {
    this.#unopened.set(shard, errorText(error));
    this.#unopenedCount.set(this.#unopened.size);
    this.#deps.log.error(
      { shard, err: errorText(error) },
      'Failed to open a shard; continuing without it and retrying',
    );
  }

  /** The splits that any store has applied. */
  get splits(): readonly Split[] {
    return this.#splits;
  }

  /** The number of shards before any split, according to the data directory. */
  get firstShardCount(): number {
    return this.#splits[0]?.from ?? this.#options.layout.shards;
  }

  /** Whether a split is unfinished. A crash can leave some stores behind the others. */
  get isDividing(): boolean {
    return (
      this.#isDividing ||
      this.directories.some(({ splitter }) => splitter.record.splits.length < this.#splits.length)
    );
  }

  #noteSplits(): void {
    for (const { splitter } of this.directories)
      if (splitter.record.splits.length > this.#splits.length) this.#splits = splitter.record.splits;
    noteSplits(this.#options.layout, this.#splits);
    this.shardCount = Math.max(this.shardCount, 2 * (this.#splits.at(-1)?.from ?? 0));
  }

  /** Applies the splits that the stores lack, and replaces the shards and their actors. Has to be repeated after a rejection. */
  async split(splits: readonly Split[], stopActors: () => Promise<void>): Promise<void> {
    this.#isDividing = true;
    const divide = async (directory: StoreDirectory): Promise<ShardStore[]> => {
      for (const split of splits.slice(directory.splitter.record.splits.length)) {
        // The losses of a store that was lost whole already name the shards of the map.
        if (split.from >= (this.#options.layout.storeOf?.length ?? 0))
          await this.damage.divide(directory, split.from);
        await directory.splitter.split(split);
      }
      // A half that is not hosted could hold data unnoticed.
      const own = Object.keys(directory.splitter.record.firstIds)
        .map(Number)
        .filter(
          (shard) =>
            !this.#options.layout.hasLeftovers ||
            this.#directories.get(storeOfShard(shard, this.#options.layout)) === directory,
        );
      return Promise.all(own.map((shard) => directory.openShard(shard)));
    };
    const divided = this.directories.map(divide);
    await Promise.allSettled(divided);
    const halves = (await Promise.all(divided)).flat();
    // Stop the actors only now: a store that is not retired and has no actor would acknowledge writes without
    // replicating them.
    await stopActors();
    const stores = new Set([...this.#stores.values(), ...halves].filter(({ isRetired }) => !isRetired));
    this.#noteSplits();
    for (const map of [this.#stores, this.#shards]) map.clear();
    this.#isDividing = false;
    for (const store of stores) this.#add(store);
    for (const { splitter } of this.directories) void splitter.copyWals();
  }

  get unopenedCount(): number {
    return this.#unopened.size;
  }

  get directories(): StoreDirectory[] {
    return [...this.#directories.values()];
  }

  /** The oldest time that the node's current retention limits keep for the shard. */
  async retainedFromMs(shard: number): Promise<number> {
    const directory = this.#directories.get(storeOfShard(shard, this.#options.layout));
    return (await directory?.retentionStatus())?.retainedFromMs ?? Number.NEGATIVE_INFINITY;
  }

  /** How far the policy has removed and downsampled the shard's samples. */
  stageOf(shard: number): StoreDirectory['stage'] {
    return this.#directories.get(storeOfShard(shard, this.#options.layout))?.stage ?? { id: 0, beforeMs: 0 };
  }

  /** A new node gets its shard-to-store map with its first table, before it stores anything. */
  adoptStoreMap(storeOf: StoreLayout['storeOf']): void {
    this.#options.layout.storeOf ??= storeOf;
  }

  isMine(shard: number): boolean {
    return workerOfShard(shard, this.#options.layout) === this.#options.workerIndex;
  }

  /** Shards with a store open here. */
  get hosted(): number[] {
    return [...this.#stores.keys()];
  }

  /** Gives each shard an actor, from now on when it is opened. Only that actor gets the store for writing. */
  startActors(startActor: StartActor): void {
    this.#startActor = startActor;
    for (const [shard, store] of this.#stores) this.#shards.set(shard, { store, actor: startActor(store) });
  }

  /** The shard's actor, opening the shard at its first use. */
  async host(shard: number): Promise<HostedShard> {
    if (!this.#shards.has(shard)) await this.#open(shard);
    const hosted = this.#shards.get(shard);
    assert(hosted !== undefined, 'the actors are started before a shard is used');
    return hosted;
  }

  async #open(shard: number): Promise<void> {
    const directory = this.#directories.get(storeOfShard(shard, this.#options.layout));
    if (directory === undefined) throw new RangeError(`shard ${shard} belongs to another worker`);
    const store = await directory.openShard(shard);
    if (this.#isDividing || store.isRetired) throw splitError();
    if (this.#stores.has(shard)) return;
    if (this.#unopened.has(shard)) this.#distrustStamps(store, ['detected', 'repairing']);
    this.#add(store);
  }

  #add(store: ShardStore): void {
    const { shard } = store;
    this.#stores.set(shard, store);
    if (this.#startActor !== undefined) this.#shards.set(shard, { store, actor: this.#startActor(store) });
    this.#unopened.delete(shard);
    this.#unopenedCount.set(this.#unopened.size);
    this.onOpened(shard);
  }

  /** For a shard whose data is all in the bucket. Until it is open, it counts as unreadable rather than empty. */
  openForReads(shard: number): void {
    if (this.opening.has(shard)) return;
    this.#unopened.set(shard, 'the shard is being opened');
    this.opening.set(
      shard,
      this.#openAll([shard]).then(() => this.opening.delete(shard)),
    );
  }

  /** Whether the shard is open, or has data here that could not be opened. */
  hasData(shard: number): boolean {
    return this.#stores.has(shard) || this.#unopened.has(shard);
  }

  #distrustStamps(store: ShardStore, states: readonly Loss['state'][]): void {
    if (this.damage.losses.some(({ shard, state }) => shard === store.shard && states.includes(state)))
      store.syncTarget.forgetStamps();
  }

  store(shard: number): ShardReader | undefined {
    return this.#stores.get(shard);
  }

  /** Resolves when the shard's actor has made the change; at once if the shard is not open. */
  async change(shard: number, change: ShardChange): Promise<void> {
    const deadlineMs = change.type === 'barrier' ? barrierDeadlineMs : changeDeadlineMs;
    await this.#shards.get(shard)?.actor.ask<void>((replyTo) => ({ ...change, replyTo }), deadlineMs);
  }

  configure(settings: StoreSettings): void {
    const share = shareOf(settings, this.#options.layout);
    for (const directory of this.#directories.values()) directory.configure(share);
  }

  follow(cluster: ClusterHistory): void {
    for (const directory of this.#directories.values()) directory.follow(cluster);
  }

  /** Divides the node's retention size among its stores in proportion to what they hold. */
  async shareSizeLimit(nodeBytes: number): Promise<void> {
    for (const directory of this.directories) {
      const { bytes } = await directory.retentionStatus();
      directory.sizeWeight = this.#options.layout.stores * (bytes > 0 ? Math.min(1, bytes / nodeBytes) : 1);
    }
  }

  /** Flushes the head, compacts and applies retention as due, one shard at a time. */
  async maintain(appliesAllDeletions = false): Promise<void> {
    for (const directory of this.#directories.values()) await directory.maintain(appliesAllDeletions);
  }

  /** The cardinality of the wanted shards' heads, with one result per store. */
  cardinality(isWanted: (shard: number) => boolean, topMax: number): Promise<Cardinality[]> {
    const counted = [...this.#directories].map(([store, directory]) => {
      const hosted = this.hosted.filter((shard) => storeOfShard(shard, this.#options.layout) === store);
      const wanted = hosted.filter(isWanted);
      return directory.cardinality(wanted.length === hosted.length ? undefined : wanted, topMax);
    });
    return Promise.all(counted);
  }

  async eachActiveSeries(request: ActiveSeriesRequest): Promise<void> {
    await this.#directories.get(storeOfShard(request.shard, this.#options.layout))?.eachActiveSeries(request);
  }

  /** Copies every store to a folder below `path` that has the name it has here. Rejects with StoreError. */
  async copyTo(path: string): Promise<void> {
    const splits = this.#splits;
    for (const [store, { splitter }] of this.#directories) {
      const shards = this.hosted.filter((shard) => storeOfShard(shard, this.#options.layout) === store);
      const stores = shards.flatMap((shard) => this.#stores.get(shard) ?? []);
      await copyStore(join(path, storeFolder(store)), stores, this.#options.openEngine, splitter.record);
      if (this.#isDividing || this.#splits !== splits) throw splitError();
    }
  }

  /** Divides the shards into groups that a query reads one after the other. */
  groups(shards: readonly number[], plan: PartsPlan): readonly (readonly number[])[] {
    return this.#grouped(shards, plan).groups;
  }

  /** How many series in memory pass the matchers; may be a minute old. */
  seriesCount(shards: readonly number[], matchers: readonly Matcher[]): number {
    return this.#grouped(shards, { selections: [matchers], spanMs: 0 }).series;
  }

  #grouped(shards: readonly number[], plan: PartsPlan): ReturnType<ShardGroups['of']> {
    return this.#groups.of(
      shards,
      plan,
      seriesCounter(plan, (shard) => this.store(shard)),
    );
  }

  /** The given shards that belong to this worker's stores. */
  ownOf(shards: readonly number[]): readonly number[] {
    let own = this.#ownOf.get(shards);
    if (own === undefined) {
      own = shards.filter((shard) => this.isMine(shard));
      this.#ownOf.set(shards, own);
    }
    return own;
  }

  /** The stores of the given shards that are open here, for a query to read. */
  readable(shards: readonly number[]): ReadableShards {
    const stores: ShardReader[] = [];
    const unopened = new Map<number, ShardFault>();
    // This runs over all shards for each small query, so it is kept minimal.
    for (const shard of shards) {
      const store = this.#stores.get(shard);
      const doubt = this.doubtOf(shard);
      if (doubt !== undefined) unopened.set(shard, { kind: 'doubt', reason: doubt });
      if (store !== undefined) stores.push(store);
      else if (this.#unopened.has(shard))
        unopened.set(shard, { kind: 'unreadable', reason: this.#unopened.get(shard) as string });
    }
    const onRead = (range: TimeRange): void => this.damage.explainLosses(shards, range, unopened);
    return { stores, unopened, pastChanges: this.pastChanges, groups: this.#groups, onRead };
  }

  /** Retries the shards that could not be opened. */
  async reopen(): Promise<void> {
    await this.#openAll([...this.#unopened.keys()]);
  }

  async close(): Promise<void> {
    for (const directory of this.#directories.values()) await directory.close();
  }
}

/** One store's share of the node's limits. */
function shareOf(settings: StoreSettings, { stores }: StoreLayout): StoreSettings {
  return {
    ...settings,
    retentionBytes: Math.ceil(settings.retentionBytes / stores),
    exemplarsMax: Math.ceil(settings.exemplarsMax / stores),
  };
}
