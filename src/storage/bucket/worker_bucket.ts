/** A shard worker's use of the bucket. Nothing else in the worker waits for it, except reads of old samples. */

import { join } from 'node:path';
import type { OutsideWork } from '../../lib/base/index.ts';
import { Counter, Gauge, type Problem, Problems, type Registry } from '../../lib/base/index.ts';
import type { Thread } from '../../lib/calls/index.ts';
import { DiskFileTree, type FileTree } from '../../lib/disk/index.ts';
import type { BucketAction, BucketOutcome, BucketReport } from '../../lib/model/index.ts';
import { type Bucket, DirectoryStore, openBucket } from '../objects/index.ts';
import { type BucketState, diskReserveBytes, type StoreAction, type StoreLayout } from '../shards/index.ts';
import type { ShardReader } from '../tsdb/index.ts';
import { actOnBucket } from './actions.ts';
import { BucketObjects, conflictText } from './bucket_objects.ts';
import { BucketRaft, hasBlocks, isClaimed, isUnanimous } from './bucket_state.ts';
import { claimBucket, needsClaim } from './claim.ts';
import { BucketClient } from './client.ts';
import { assertSoleWriter } from './conflict.ts';
import { recordDeletion } from './deletion_records.ts';
import { locationMismatch, Markers, ownPlace } from './locations.ts';
import { nextDueMs } from './next_due.ts';
import { verifyObjects } from './object_scrub.ts';
import type { BucketParts, BucketSettings } from './parts.ts';
import { RangeCache } from './range_cache.ts';
import { readingAhead } from './read_ahead.ts';
import { keptMs } from './revision.ts';
import { ShardManifests } from './shard_manifests.ts';
import { ShardMover } from './shard_mover.ts';
import { SlowReads } from './slow_reads.ts';
import { sweepIfDue } from './sweeper.ts';
import { Tasks } from './tasks.ts';

/** In the data directory. */
const folder = 'bucket';
/** Recalled and waiting blocks leave the smaller of these free, so that the node keeps accepting samples. */
const diskReserve = { bytes: 4 * 2 ** 30, share: 0.3 } as const;
/** The cache leaves this multiple of the disk's reserve free, which is more than a full disk needs to accept samples again. */
const cacheReserveFactor = 2;
/** How long a failed read of one object is reported, unless another succeeds. */
const failureShownMs = 30 * 60_000;
const shardsAtOnce = 2;
const noBucket: BucketSettings = { location: '', s3: {}, afterMs: 0, cacheBytes: 0, deleteDelayMs: 0 };

interface Options {
  readonly bucket?: BucketSettings | undefined;
  readonly minFreeBytes?: number;
  readonly dataPath: string;
  readonly layout: StoreLayout;
}

/** In place of the location and the local folder. */
export interface BucketAccess {
  readonly objects: Bucket;
  readonly files: FileTree;
}

interface Deps extends Omit<BucketParts, 'settings' | 'objects' | 'raft'> {
  readonly control: Thread;
  readonly registry: Registry;
  readonly bucketAccess?: BucketAccess;
}

export class WorkerBucket {
  readonly #parts: BucketParts;
  readonly #files: FileTree;
  readonly #cache: RangeCache;
  readonly #manifests: ShardManifests;
  readonly #markers: Markers;
  readonly #tasks: Tasks;
  readonly #movers = new WeakMap<ShardReader, ShardMover>();
  readonly #readAhead: ReturnType<typeof readingAhead>;
  readonly #minFreeBytes: number;
  readonly #workers: number;
  readonly #slowReads: SlowReads;
  readonly #isFirst: boolean;
  #isStarted = false;
  #claimRevision: number | undefined;

  private constructor(
    index: number,
    { bucket: settings = noBucket, dataPath, layout, minFreeBytes = 0 }: Options,
    deps: Deps,
  ) {
    const { clock, log, registry, bucketAccess } = deps;
    const { location, s3 } = settings;
    const open = async (): Promise<Bucket> =>
      bucketAccess?.objects ??
      (await openBucket(location, { ...s3, isUnmanaged: true }, clock)) ??
      DirectoryStore.existing(location);
    this.#minFreeBytes = minFreeBytes;
    this.#workers = layout.workers;
    this.#isFirst = index === 0;
    this.#files = bucketAccess?.files ?? new DiskFileTree(join(dataPath, folder));
    this.#cache = new RangeCache(
      this.#files,
      `cache-${index}`,
      settings.cacheBytes / layout.workers,
      clock,
      () => this.#spareCacheBytes(),
    );
    const objects = new BucketObjects(new BucketClient(location, open, deps), this.#cache, deps);
    this.#parts = {
      ...deps,
      settings,
      objects,
      raft: new BucketRaft(deps.control),
    };
    this.#manifests = new ShardManifests(this.#parts, this.#files, this.#cache);
    this.#markers = new Markers(this.#parts);
    this.#readAhead = readingAhead(this.#parts, this.#cache);
    this.#slowReads = new SlowReads(objects.client, clock);
    this.#tasks = new Tasks(clock, log);
    for (const { history } of deps.hosted.directories)
      history.spareDiskBytes = () => (this.#isInUse ? this.#spareDiskBytes() : undefined);
    Problems.of(registry).watch(() => [
      ...this.#problems(),
      ...this.#slowReads.problems(),
      ...this.#sizeProblems(),
      ...this.#settingProblems(),
    ]);
    if (location !== '') this.#registerMetrics(registry);
  }

  /** Reads only the local disk. */
  static async open(index: number, options: Options, deps: Deps): Promise<WorkerBucket> {
    const bucket = new WorkerBucket(index, options, deps);
    await Promise.all([bucket.#cache.open(), bucket.#manifests.open()]);
    // The caches of workers that the node no longer has.
    for (const name of index === 0 ? await bucket.#files.list('') : [])
      if (Number(name.replace('cache-', '')) >= options.layout.workers)
        await new RangeCache(bucket.#files, name, 0, deps.clock).open();
    if (bucket.#parts.settings.location !== '' || bucket.#cache.bytes > 0)
      bucket.#tasks.repeat(async () => {
        bucket.#cache.trim();
        await bucket.#cache.settled();
        return false;
      });
    for (const shard of deps.hosted.hosted) bucket.attach(shard);
    deps.view.onUpdate(() => bucket.#follow());
    return bucket;
  }

  /** To be called when a shard was opened, before it is read. */
  attach(shard: number): void {
    const list = this.#parts.hosted.store(shard)?.bucket.list;
    if (list === undefined) return;
    list.onSelect = (selection, pace) => {
      const refusal = pace && this.#slowReads.refusalOf(pace);
      if (refusal === undefined) this.#readAhead(shard, selection);
      return refusal;
    };
    this.#manifests.follow(shard);
  }

  #follow(): void {
    const { view, settings } = this.#parts;
    this.#manifests.followAll();
    const { claim, nodes } = view.state.bucket ?? {};
    if (claim?.revision !== this.#claimRevision) this.#tasks.reset();
    this.#claimRevision = claim?.revision;
    if (this.#isStarted || (settings.location === '' && nodes?.has(view.self) !== true)) return;
    this.#isStarted = true;
    const tasks = this.#tasks;
    if (this.#isFirst)
      tasks.repeat(() => tasks.attempt('announce the bucket settings', () => this.#announce()));
    if (settings.location === '') return;
    this.#parts.objects.client.prepare();
    tasks.repeat(() => this.#probe());
    tasks.repeat(() => tasks.attempt('claim or clean up the bucket', () => this.#keep()));
    tasks.repeat(() => tasks.attempt('look for newer manifests', () => this.#checkAgain()));
    tasks.repeat(() => this.#moveAll());
    tasks.repeat(() => tasks.attempt('delete an unused object', () => this.#parts.objects.leftovers.retry()));
  }

  /** Undefined while nothing can be committed. */
  get #state(): BucketState | undefined {
    const { view } = this.#parts;
    return view.table.version > 0 && view.hasQuorum && view.clusterId !== '' ? view.state.bucket : undefined;
  }

  get #mismatch(): string | undefined {
    const state = this.#parts.view.state.bucket;
    return state && locationMismatch(this.#parts, state);
  }

  async #announce(): Promise<void> {
    const { view, hosted, settings, raft } = this.#parts;
    const state = this.#state;
    if (state?.members.includes(view.self) !== true) return;
    const { nodeRetentionMs: retentionMs = 0, hasSizeLimit = false } = hosted.directories[0]?.history ?? {};
    const isDiskLow = this.#phase() === 'recalling' && (await this.#spareDiskBytes()) < 0;
    const node =
      settings.location === ''
        ? undefined
        : {
            retentionMs,
            hasSizeLimit,
            isDiskLow,
            afterMs: settings.afterMs,
            place: this.#markers.place(state),
            startedAtMs: state.starts.get(view.self),
          };
    if (JSON.stringify(node) !== JSON.stringify(state.nodes.get(view.self)))
      await raft.change({ type: 'node', nodeId: view.self, node });
  }

  async #space(): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
    const space = await this.#parts.hosted.damage.stores[0]?.integrity.files.space();
    return space ?? { freeBytes: Infinity, totalBytes: 0 };
  }

  /**
   * Disk space available for blocks. Range caches count as free, because they shrink on demand. Each worker's
   * cache is assumed to be as large as this one's.
   */
  async #spareDiskBytes(): Promise<number> {
    const { freeBytes, totalBytes } = await this.#space();
    const reserve = this.#minFreeBytes + Math.min(diskReserve.bytes, totalBytes * diskReserve.share);
    return freeBytes + this.#cache.bytes * this.#workers - reserve;
  }

  /**
   * Spare space is divided among the workers. A shortfall is not, because the other workers' caches may be
   * empty.
   */
  async #spareCacheBytes(): Promise<number> {
    const { freeBytes, totalBytes } = await this.#space();
    const spare = freeBytes - cacheReserveFactor * diskReserveBytes(this.#minFreeBytes, totalBytes);
    return Math.min(spare, spare / this.#workers);
  }

  get outside(): OutsideWork {
    return this.#parts.objects.client;
  }

  get #isInUse(): boolean {
    return ['waiting', 'active', 'recalling'].includes(this.#phase());
  }

  async #probe(): Promise<boolean> {
    const {
      objects: { client },
      view,
      log,
    } = this.#parts;
    if (client.outage === undefined) return false;
    const state = view.state.bucket;
    await client.probe(
      state !== undefined && (hasBlocks(state) || state.claim?.location === client.location),
    );
    if (client.outage !== undefined) return false;
    log.info({ location: client.location }, 'The bucket is available again');
    this.#tasks.reset();
    return false;
  }

  /** The owner of shard 0 does the work for the whole bucket, once all members are known to share it. */
  async #keep(): Promise<void> {
    const { view, hosted } = this.#parts;
    const state = this.#state;
    if (state === undefined) return;
    if (this.#mismatch !== undefined) return this.#isFirst ? this.#markers.exchange(state) : undefined;
    if (!view.owns(0) || !hosted.isMine(0)) return;
    const isNeeded = (one: BucketState): boolean => needsClaim(this.#parts, one);
    if (isNeeded(state)) await claimBucket(this.#parts, isNeeded);
    // The worker that found the conflict may have failed to record it in the bucket.
    else if (state.claim?.hasConflict) await assertSoleWriter(this.#parts, state);
    else await sweepIfDue(this.#parts, state);
  }

  /** Repeats a check that failed for a query, so that the status shows the reason for as long as it lasts. */
  async #checkAgain(): Promise<void> {
    const { restoreCheck } = this.#manifests;
    if (restoreCheck.isDue && restoreCheck.hasFailed) await restoreCheck.run();
  }

  async #moveAll(): Promise<boolean> {
    const waiting = this.#parts.hosted.hosted.values();
    let hasMore = false;
    const moveSome = async (): Promise<void> => {
      for (const shard of waiting)
        if (await this.#tasks.attempt(`move blocks of shard ${shard}`, () => this.#move(shard)))
          hasMore = true;
    };
    await Promise.all(Array.from({ length: shardsAtOnce }, moveSome));
    return hasMore;
  }

  async #move(shard: number): Promise<boolean> {
    const store = this.#parts.hosted.store(shard);
    if (store === undefined || !this.#manifests.isReplica(shard)) return false;
    await this.#manifests.fetch(shard);
    await this.#manifests.save(shard);
    // A node without peers keeps what is readable of a damaged Raft log, and may thus lose commits without a recovery.
    const isLost = (state: BucketState | undefined): boolean =>
      state !== undefined &&
      isClaimed(state) &&
      state.members.length === 1 &&
      this.#manifests.isAheadOf(state, shard);
    if (isLost(this.#state)) await claimBucket(this.#parts, isLost);
    return this.#moverOf(store).step();
  }

  #moverOf(store: ShardReader): ShardMover {
    const mover = this.#movers.get(store) ?? new ShardMover(this.#parts, this.#manifests, store);
    this.#movers.set(store, mover);
    return mover;
  }

  get #stores(): ShardReader[] {
    const { hosted } = this.#parts;
    return hosted.hosted.flatMap((shard) => hosted.store(shard) ?? []);
  }

  act(action: BucketAction): Promise<BucketOutcome> {
    return actOnBucket(this.#parts, action);
  }

  /** The bucket's part in an action that the stores have carried out. */
  async complete(action: StoreAction): Promise<void> {
    if (action.type === 'awaitDeletion' && this.#isFirst) await recordDeletion(this.#parts, action.number);
    if (action.type === 'snapshot') await this.#manifests.linkInto(join(action.path, folder));
    if (action.type === 'cleanTombstones')
      for (const store of this.#stores) this.#moverOf(store).appliesAllDeletions = true;
  }

  verify(pause: (done: number) => Promise<void>): AsyncIterable<string | undefined> {
    return verifyObjects(this.#parts, this.#manifests, pause);
  }

  report(): BucketReport {
    const { settings, clock } = this.#parts;
    const stores = this.#phase() === 'active' ? this.#stores : [];
    const times = stores.map((store) =>
      nextDueMs(store, this.#manifests.pointerOf(store.shard), settings.afterMs, clock.nowMs()),
    );
    const dueMs = Math.min(...times);
    return { ...this.#amounts(), ...(dueMs < Infinity && { nextDueMs: dueMs }) };
  }

  #amounts(): BucketReport {
    const { settings, view, objects } = this.#parts;
    const { pointers = [], claim } = view.state.bucket ?? {};
    const isMoving = settings.location !== '' && claim?.isRecalling !== true;
    const due = this.#stores.flatMap(({ shard, bucket }) =>
      isMoving && this.#manifests.isReplica(shard) ? bucket.olderThan(settings.afterMs) : [],
    );
    return {
      location: settings.location,
      state: this.#phase(),
      bucketBytes: sum(pointers, ({ bytes }) => bytes),
      bucketBlocks: sum(pointers, ({ blocks }) => blocks),
      localBytes: sum(
        this.#stores.map((store) => store.stats()),
        ({ walBytes, blocksBytes }) => walBytes + blocksBytes,
      ),
      pendingBytes: sum(due, ({ bytes }) => bytes),
      cacheBytes: this.#cache.bytes,
      cacheHits: this.#cache.hits,
      cacheMisses: this.#cache.misses,
      requestsLastDay: objects.client.requestsLastDay,
    };
  }

  #phase(): BucketReport['state'] {
    const state = this.#parts.view.state.bucket;
    if (this.#parts.settings.location === '') return 'off';
    if (state === undefined || !isClaimed(state)) return 'waiting';
    if (state.claim?.isRecalling) return hasBlocks(state) ? 'recalling' : 'recalled';
    return isUnanimous(state) && this.#mismatch === undefined ? 'active' : 'waiting';
  }

  #problems(): Problem[] {
    const {
      settings,
      objects: { client, damaged, failing },
      clock,
    } = this.#parts;
    if (settings.location === '') return this.#problemsWithoutBucket();
    for (const name of damaged.keys()) if (!this.#manifests.uses(name)) damaged.delete(name);
    for (const [name, { atMs }] of failing)
      if (clock.monotonicMs() > atMs + failureShownMs || !this.#manifests.uses(name)) failing.delete(name);
    const ofObjects = Array.from(
      damaged.values(),
      (fault): Problem => ({
        code: 'bucket_object_damaged',
        severity: 'error',
        message: `${fault} in ${settings.location}`,
      }),
    );
    if (client.outage === undefined)
      return [
        ...ofObjects,
        ...this.#tasks.problems(),
        ...Array.from(failing.values(), ({ problem }) => problem),
      ];
    return [
      ...ofObjects,
      {
        code: 'bucket_unavailable',
        severity: 'warning',
        message: `Failed to read the bucket: ${client.outage}`,
      },
    ];
  }

  #settingProblems(): Problem[] {
    const { view, settings } = this.#parts;
    const state = view.state.bucket;
    const own = state?.nodes.get(view.self);
    if (state === undefined || own === undefined) return [];
    if (state.claim?.hasConflict)
      return [{ code: 'bucket_refused', severity: 'error', message: conflictText(settings.location) }];
    if (ownPlace(this.#parts, state) !== undefined && this.#mismatch !== undefined)
      return [
        {
          code: 'bucket_mismatch',
          severity: 'warning',
          message: `No block moves, because ${this.#mismatch}`,
        },
      ];
    if (this.#phase() === 'recalling' && (own.isDiskLow || own.hasSizeLimit)) {
      const message = `The recall of blocks waits, because this node has ${own.isDiskLow ? 'little free disk space' : 'a retention size'}`;
      return [{ code: 'bucket_recall_paused', severity: 'warning', message }];
    }
    if (settings.afterMs < (keptMs(this.#parts, state) || Infinity)) return [];
    const message =
      'No block moves to the bucket, because the retention time is not longer than --storage.bucket.after';
    return [{ code: 'setting_without_effect', severity: 'warning', message }];
  }

  #sizeProblems(): Problem[] {
    if (!this.#isInUse) return [];
    const histories = this.#parts.hosted.directories.map(({ history }) => history);
    const endMs = Math.max(...histories.map(({ droppedForSizeMs }) => droppedForSizeMs));
    if (endMs <= 0) {
      if (!histories.some(({ hasSizeLimit, isOverSize }) => hasSizeLimit && isOverSize)) return [];
      const message =
        'The node exceeds its retention size, and keeps its blocks for the bucket until the disk is nearly full';
      return [{ code: 'bucket_size_exceeded', severity: 'warning', message }];
    }
    const message = `The disk was nearly full, so the retention size has deleted local blocks from before ${new Date(endMs).toISOString()}, which the bucket may lack`;
    return [{ code: 'bucket_blocks_dropped', severity: 'error', message }];
  }

  #problemsWithoutBucket(): Problem[] {
    const { view, hosted } = this.#parts;
    const [state, code] = [view.state.bucket, 'bucket_not_configured' as const];
    if (
      (state !== undefined && hasBlocks(state)) ||
      hosted.hosted.some((shard) => this.#manifests.pointerOf(shard).blocks > 0)
    )
      return [
        {
          code,
          severity: 'error',
          message:
            'Old blocks are in a bucket, but this node has no --storage.bucket.url, so queries of them are incomplete',
        },
      ];
    if (state === undefined || state.nodes.size === 0 || state.claim?.isRecalling) return [];
    return [
      {
        code,
        severity: 'warning',
        message: 'No block moves to the bucket, because this node has no --storage.bucket.url',
      },
    ];
  }

  #registerMetrics(registry: Registry): void {
    const { view, hosted } = this.#parts;
    const add = (name: string, help: string, value: () => number): void => {
      const collect = (): void => {
        metric.reset();
        metric.inc(value());
      };
      const options = { name, help, registers: [registry], collect };
      const metric: Counter | Gauge = name.endsWith('_total') ? new Counter(options) : new Gauge(options);
    };
    const owned = (field: 'bytes' | 'blocks'): number =>
      sum(
        view.state.bucket?.pointers.filter((_, shard) => view.owns(shard) && hosted.isMine(shard)) ?? [],
        (one) => one[field],
      );
    add('torchring_bucket_bytes', 'Size of the owned shards in the bucket.', () => owned('bytes'));
    add('torchring_bucket_blocks', 'Blocks of the owned shards in the bucket.', () => owned('blocks'));
    add(
      'torchring_bucket_pending_bytes',
      'Size of the local blocks that are old enough for the bucket.',
      () => this.#amounts().pendingBytes,
    );
    add('torchring_bucket_cache_bytes', 'Disk space of the bucket cache.', () => this.#cache.bytes);
    add(
      'torchring_bucket_cache_hits_total',
      'Ranges of objects that were read from the bucket cache.',
      () => this.#cache.hits,
    );
    add(
      'torchring_bucket_cache_misses_total',
      'Ranges of objects that had to be fetched.',
      () => this.#cache.misses,
    );
  }

  stop(): void {
    this.#tasks.stop();
    this.#parts.objects.client.close();
    this.#files.release();
  }
}

const sum = <T>(all: readonly T[], amount: (one: T) => number): number =>
  all.reduce((total, one) => total + amount(one), 0);
