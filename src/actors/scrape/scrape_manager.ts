/**
 * Keeps one TargetActor running for each target that the control thread has assigned to this worker, while this node
 * owns its shard. Unchanged targets are not touched, so a reload or a move of other shards drops no scrape.
 */

import type { SkippedTargets } from '../../alerts/rules/index.ts';
import {
  BodyRoom,
  createHttpClient,
  createScrapeMetrics,
  FailureLog,
  type MetadataSize,
  type MetricMetadata,
  registerMetadataMetrics,
  ScrapeAdmission,
  type ScrapeConfig,
  ScrapeLoop,
  type ScrapeLoopDeps,
  type ScrapeMemory,
  type ScrapeMetrics,
  type Target,
  targetOffsetMs,
} from '../../collect/scrape/index.ts';
import type { Staleness, TargetWriter, WriterLease } from '../../collect/staleness/index.ts';
import {
  type Clock,
  errorText,
  type Logger,
  overloadReporter,
  Problems,
  type Random,
  type Registry,
  type Timer,
} from '../../lib/base/index.ts';
import { ColumnPool, type Labels, placementShard, TextCache, xxHash64 } from '../../lib/model/index.ts';
import type { ActorSystem, LocalActorRef } from '../../lib/runtime/index.ts';
import type { Router } from '../../storage/ingest/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import { lagMaxMs } from '../../storage/tsdb/index.ts';
import { sharedHostOf } from '../discovery/target_names.ts';
import type { ScrapeSettings, TargetsSync, TargetsUpdate } from '../worker/messages.ts';
import { AssignedTargets, type TargetKey, targetBytes } from './assigned_targets.ts';
import { sharedToleranceMs } from './compat/tolerance_0_10.ts';
import { type DetourReport, detourReport } from './detour_report.ts';
import { isScrapeMissed } from './missed_scrape.ts';
import { type FetchDeps, PeerFetches } from './peer_fetches.ts';
import { RouteHints } from './route_hints.ts';
import { ScrapeDrain } from './scrape_drain.ts';
import type { ScrapeGaps } from './scrape_gaps.ts';
import { ScrapePool } from './scrape_pool.ts';
import { shedProblems } from './shed_problems.ts';
import { skippedTargets } from './skipped_targets.ts';
import { type ScrapeSink, storeScrape } from './store_scrape.ts';
import { type TargetMessage, type TargetStatus, targetProps } from './target_actor.ts';
import { type ActiveTarget, listTargets } from './target_listing.ts';
import { TargetRoute } from './target_route.ts';
import { openTargetWriter } from './target_writer.ts';

export interface ScrapeDeps extends FetchDeps {
  readonly system: ActorSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
  readonly staleness: Staleness;
  readonly gaps?: Pick<ScrapeGaps, 'watch'>;
  readonly version: string;
  /** Seeds the scrape offsets, so that two clusters do not scrape a target at the same time. */
  readonly clusterName: string;
  /** Default: no limit. */
  readonly scrapeMemory?: ScrapeMemory | undefined;
  /** Replaces real connections. */
  readonly createClient?: typeof createHttpClient;
}

/** How often the targets that there was no room for are tried again, and how many. */
const readmission = { intervalMs: 100, targets: 250 };

/** Hash seeds are 32-bit. */
const textSeedMax = 2 ** 32;

interface RunningTarget {
  target: Target;
  /** A split changes it. */
  readonly shard: () => number;
  readonly lease: WriterLease;
  /** Its description by this worker, and before the first scrape also that by its former owner, if it had one. */
  readonly writers: () => TargetWriter[];
  /** Created for the first scrape, so that a move or reload of many targets does not stall the worker. */
  loop?: ScrapeLoop;
  /** Created with the loop, unless only this node may fetch the target. */
  route?: TargetRoute | undefined;
  /** Set if the target came with its shard. Empty after a restart. */
  readonly formerOwner: string | undefined;
  readonly status: TargetStatus;
  readonly refusal: string;
  readonly pool: ScrapePool;
  readonly actor: LocalActorRef<TargetMessage>;
  readonly offsetMs: number;
  hasMoved: boolean;
}

interface Job {
  readonly name: string;
  readonly assigned: AssignedTargets;
  readonly running: Map<TargetKey, RunningTarget>;
}

export class ScrapeManager {
  readonly fetches: PeerFetches;
  readonly #deps: ScrapeDeps;
  readonly #view: ClusterView;
  readonly #hosted: HostedShards;
  readonly #router: Router;
  readonly #metrics: ScrapeMetrics;
  readonly #seed: bigint;
  /** Label texts that many targets share. */
  readonly #texts: TextCache;
  readonly #columns = new ColumnPool();
  readonly #admission: ScrapeAdmission;
  readonly #bodyRoom: BodyRoom;
  #readmission: Timer | undefined;
  readonly #hints = new RouteHints();
  #jobs = new Map<string, Job>();
  /** Targets that have moved, changed or gone, and that are finishing a scrape. */
  readonly #retired = new Set<RunningTarget>();
  /** By shard, in the last table. */
  #owners: readonly string[] = [];
  /** The former owners of the shards that have moved to this node, until their targets have arrived. */
  readonly #formerOwners = new Map<number, string>();
  #sync: TargetsSync | undefined;
  /** Logs of failed scrapes, by path. */
  #logs: ReadonlyMap<string, FailureLog> = new Map();
  readonly #drain = new ScrapeDrain();
  readonly #isDemoted = (): boolean => this.#view.isDemoted(this.#view.self);
  readonly #isStored = (labels: Labels): boolean =>
    this.#hosted.store(placementShard(labels, this.#view.table.shards.length))?.hasSeries(labels) === true;
  #configuring: Promise<void> = Promise.resolve();
  #actorsStarted = 0;
  #sampleAgeMsMax = lagMaxMs;
  #timestampToleranceMs = Number.POSITIVE_INFINITY;
  readonly #toleranceMs = (): number =>
    sharedToleranceMs(this.#timestampToleranceMs, this.#view.hasOlderMembers);

  constructor(view: ClusterView, hosted: HostedShards, router: Router, deps: ScrapeDeps) {
    this.#deps = deps;
    this.#view = view;
    this.#hosted = hosted;
    this.#router = router;
    this.#admission = new ScrapeAdmission(deps.clock, overloadReporter('scrapes', deps), deps.scrapeMemory);
    this.#bodyRoom = new BodyRoom(this.#admission.bodyBytesMax);
    Problems.of(deps.registry).watch(() => [...this.#jobs.values()].flatMap(shedProblems));
    const poolOf = (job: string): ScrapePool | undefined => this.#jobs.get(job)?.assigned.pool;
    this.fetches = new PeerFetches({ ...deps, view, room: this.#bodyRoom, poolOf });
    this.#metrics = createScrapeMetrics(deps.registry);
    registerMetadataMetrics(deps.registry, () => this.#metadataSizes());
    this.#seed = xxHash64([deps.clusterName]);
    this.#texts = new TextCache(deps.random.below(textSeedMax));
    deps.staleness.hasAllTargets = (job, shard) =>
      !view.isSplitting &&
      !this.#jobs.get(job)?.assigned.refused.size &&
      this.#sync?.shards.includes(shard) === true &&
      (this.#jobs.has(job) ? this.#sync.completeJobs.has(job) : !deps.staleness.isConfigPartial);
  }

  /**
   * Applies a new set of jobs, one set at a time; unchanged jobs keep running. If this node lacks a job's TLS files,
   * that job's scrapes fail until they exist.
   */
  configure(settings: Omit<ScrapeSettings, 'storage'> & Partial<ScrapeSettings>): Promise<void> {
    this.#sampleAgeMsMax = Math.max(lagMaxMs, settings.storage?.outOfOrderWindowMs ?? 0);
    const { configs, timestampToleranceMs = Number.POSITIVE_INFINITY } = settings;
    // This comes from the flags, so it is the same in every call.
    this.#timestampToleranceMs = timestampToleranceMs;
    const done = this.#configuring.then(() => this.#configure(configs, settings.isPartial === true));
    // The caller gets the failure, which must not block the next set.
    this.#configuring = done.catch(() => undefined);
    return done;
  }

  async #configure(configs: readonly ScrapeConfig[], isPartial: boolean): Promise<void> {
    const created = new Map<string, ScrapePool>();
    let logs: ReadonlyMap<string, FailureLog>;
    try {
      for (const config of configs) {
        const known = this.#jobs.get(config.jobName)?.assigned.pool;
        if (known !== undefined && sameConfig(known.config, config)) continue;
        created.set(config.jobName, await this.#createPool(config, known !== undefined));
      }
      logs = await this.#openLogs(configs);
    } catch (error) {
      for (const pool of created.values()) this.#closeClient(pool);
      throw error;
    }
    this.#deps.staleness.isConfigPartial = isPartial;
    this.#sync = undefined;
    this.#replacePools(configs, created);
    this.#useLogs(logs);
  }

  /** `isReload`: the job already exists with another configuration. */
  async #createPool(config: ScrapeConfig, isReload: boolean): Promise<ScrapePool> {
    const { clock, log, createClient = createHttpClient } = this.#deps;
    const client = [config.httpClientConfig, clock, this.#bodyRoom] as const;
    const { pools, poolsFailed, poolReloads, poolReloadsFailed } = this.#metrics;
    const admission = this.#admission.ofJob(config.jobName);
    (isReload ? poolReloads : pools).inc();
    try {
      return new ScrapePool(config, await createClient(...client), admission);
    } catch (error) {
      (isReload ? poolReloadsFailed : poolsFailed).inc();
      log.error({ job: config.jobName, err: errorText(error) }, 'Cannot scrape the targets of this job yet');
      return new ScrapePool(config, await createClient(...client, true), admission);
    }
  }

  /** The logs of failed scrapes that the jobs name, each once, without those that cannot be opened. */
  async #openLogs(configs: readonly ScrapeConfig[]): Promise<ReadonlyMap<string, FailureLog>> {
    const { clock, log } = this.#deps;
    const logs = new Map<string, FailureLog>();
    for (const path of new Set(configs.map(({ scrapeFailureLogFile }) => scrapeFailureLogFile))) {
      try {
        if (path !== '') logs.set(path, await FailureLog.open(path, clock, log));
      } catch (error) {
        log.error({ path, err: errorText(error) }, 'Failed to open the scrape failure log');
      }
    }
    return logs;
  }

  #useLogs(logs: ReadonlyMap<string, FailureLog>): void {
    for (const { assigned } of this.#jobs.values()) {
      assigned.pool.failureLog = logs.get(assigned.pool.config.scrapeFailureLogFile);
    }
    this.#closeLogs(this.#logs);
    this.#logs = logs;
  }

  #closeLogs(logs: ReadonlyMap<string, FailureLog>): void {
    for (const [path, log] of logs) {
      log
        .close()
        .catch((error: unknown) =>
          this.#deps.log.warn({ path, err: errorText(error) }, 'Failed to close the scrape failure log'),
        );
    }
  }

  #replacePools(configs: readonly ScrapeConfig[], created: ReadonlyMap<string, ScrapePool>): void {
    const { poolTargets, poolTargetLimit } = this.#metrics;
    const before = this.#jobs;
    const pools = [...before.values()].map(({ assigned }) => assigned.pool);
    this.#jobs = new Map();
    for (const { jobName: name, targetLimit } of configs) {
      const pool = created.get(name);
      const job =
        before.get(name) ??
        (pool && { name, assigned: new AssignedTargets(pool, this.#isStored), running: new Map() });
      if (job === undefined) continue;
      this.#jobs.set(name, job);
      if (pool === undefined) continue;
      job.assigned.setPool(pool);
      this.#reconcile(job);
      poolTargetLimit.set({ scrape_job: name }, targetLimit);
    }
    for (const [name, job] of before) {
      if (this.#jobs.has(name)) continue;
      for (const running of job.running.values()) this.#stop(running);
      job.running.clear();
      for (const metric of [poolTargets, poolTargetLimit]) metric.remove({ scrape_job: name });
    }
    for (const pool of pools) this.#closeIfUnused(pool);
  }

  update(update: TargetsUpdate): void {
    const job = this.#jobs.get(update.job);
    if (job !== undefined) this.#reconcile(job, job.assigned.apply(update));
    this.#readmitLater();
  }

  #readmitLater(): void {
    const waiting = (): Job[] => [...this.#jobs.values()].filter(({ assigned }) => assigned.refused.size > 0);
    if (this.#readmission !== undefined || this.#drain.isDraining || waiting().length === 0) return;
    this.#readmission = this.#deps.clock.after(readmission.intervalMs, () => {
      this.#readmission = undefined;
      for (const job of waiting()) {
        this.#reconcile(job, job.assigned.admit(readmission.targets));
        if (job.assigned.refused.size === 0) this.#deps.staleness.review();
      }
      this.#readmitLater();
    });
  }

  synced(sync: TargetsSync): void {
    this.#sync = sync;
    for (const shard of sync.shards) this.#formerOwners.delete(shard);
    this.#deps.staleness.review();
  }

  /** Call after the view has changed. */
  followTable(): void {
    const { table, self } = this.#view;
    // A shard created by a split inherits its parent's previous owner.
    const before = table.shards.map((_, shard) => this.#owners[shard % this.#owners.length]);
    this.#owners = table.shards.map(({ owner }) => owner);
    const changed = [...this.#owners.keys()].filter(
      (shard) => this.#view.owns(shard) !== (before[shard] === self),
    );
    if (changed.length === 0) return;
    for (const shard of changed) this.#formerOwners.set(shard, before[shard] ?? '');
    for (const job of this.#jobs.values()) this.#reconcile(job);
    this.#deps.staleness.review();
  }

  /** Starts no further scrape, and resolves with whether those in flight were stored in time. */
  drain(): Promise<boolean> {
    const scraping = (): RunningTarget[] =>
      [...this.#allRunning(), ...this.#retired].filter(({ status }) => status.isScraping);
    const abandon = (): void => {
      for (const target of scraping()) this.#kill(target);
    };
    return this.#drain.run(this.#deps.clock, () => scraping().length > 0, abandon);
  }

  *#allRunning(): Generator<RunningTarget> {
    for (const { running } of this.#jobs.values()) yield* running.values();
  }

  /** Starts and stops the actors of these targets. */
  #reconcile(job: Job, keys = [...job.assigned.keys(), ...job.running.keys()]): void {
    const { pool, refusal } = job.assigned;
    for (const key of keys) {
      const known = job.running.get(key);
      const { target, isLocal = false } = job.assigned.get(key) ?? {};
      const isWanted = target !== undefined && this.#isMine(target, isLocal);
      if (isWanted && known?.pool === pool && known.refusal === refusal) {
        // The discovered labels may have changed.
        known.target = target;
        continue;
      }
      job.running.delete(key);
      if (isWanted) {
        const running = this.#start(job.assigned, target, isLocal, known);
        job.running.set(key, running);
        running.actor.onStopped(() => this.#stopped(job, key, running));
        if (known === undefined) this.#catchUp(running);
      }
      if (known !== undefined)
        this.#stop(known, !isWanted && (this.#view.isSplitting || !this.#view.owns(known.shard())));
    }
    if (job.assigned.refused.size === 0) job.assigned.refusedSinceMs = undefined;
    else job.assigned.refusedSinceMs ??= this.#deps.clock.nowMs();
    this.#metrics.poolTargets.set({ scrape_job: job.name }, job.running.size);
  }

  #isMine(target: Target, isLocal: boolean): boolean {
    const shard = this.#router.shardOf(target.publicLabels);
    return (isLocal || this.#view.owns(shard)) && this.#hosted.isMine(shard);
  }

  #catchUp({ target, offsetMs, actor }: RunningTarget): void {
    const shard = this.#router.shardOf(target.publicLabels);
    const formerOwner = this.#formerOwners.get(shard) ?? '';
    if (formerOwner === '' || !this.#view.owns(shard)) return;
    const isFormerOwnerUp = this.#view.isLive(formerOwner);
    const moved = { target, offsetMs, isFormerOwnerUp, store: () => this.#hosted.store(shard) };
    isScrapeMissed(moved, this.#deps.clock).then(
      (isMissed) => isMissed && actor.tell({ type: 'catchUp' }),
      (error: unknown) =>
        this.#deps.log.debug(
          { target: target.url, err: errorText(error) },
          'Failed to look up the last scrape',
        ),
    );
  }

  #start(
    assigned: AssignedTargets,
    target: Target,
    isLocal: boolean,
    replaced?: RunningTarget,
  ): RunningTarget {
    const { pool, refusal } = assigned;
    const { clock, system, staleness } = this.#deps;
    const { config } = pool;
    const { publicLabels } = target;
    const shard = (): number => this.#router.shardOf(publicLabels);
    assigned.unscraped++;
    const loop = (): ScrapeLoop => {
      if (running.loop === undefined) assigned.unscraped--;
      running.loop ??= this.#createLoop(running, isLocal, onNewSeries);
      return running.loop;
    };
    const { lease, describe, onNewSeries } = openTargetWriter(staleness, {
      target,
      config,
      shard,
      isLocal,
      loop,
      isUp: () => status.health === 'up',
      fetcher: () => running.route?.pinned,
    });
    const status: TargetStatus = { health: 'unknown', lastError: '', lastScrapeMs: 0, lastDurationMs: 0 };
    const offsetMs = targetOffsetMs(target.labels.hash(), target.intervalMs, this.#seed);
    const isNew = staleness.hasAllTargets(config.jobName, shard()) && !this.#formerOwners.has(shard());
    const watchGaps = this.#deps.gaps?.watch({ describe, intervalMs: target.intervalMs, isNew, isLocal });
    const sink = this.#sinkOf(target, shard(), () => running.hasMoved);
    const props = targetProps({
      admission: pool.admission,
      drain: this.#drain,
      isDemoted: isLocal ? undefined : this.#isDemoted,
      intervalMs: target.intervalMs,
      loop,
      offsetMs,
      sinceMs: clock.nowMs(),
      hasFormerOwner: Boolean(this.#formerOwners.get(shard())),
      status,
      refusal,
      timestampToleranceMs: this.#toleranceMs,
      ingest: (batch) => this.#drain.track(storeScrape(batch, sink, this.#view.deletions.last)),
      onStored: (timestampMs) => {
        watchGaps?.(timestampMs);
        return lease.wrote(timestampMs);
      },
    });
    const actor = system.spawn(props, `target-${++this.#actorsStarted}`);
    // A reload changes no owner, unless the target has not been scraped since it came.
    const hasArrived = !isNew && (replaced?.status.lastScrapeMs ?? 0) === 0;
    const running: RunningTarget = {
      target,
      shard,
      lease,
      writers: () => this.#writersOf(running, describe()),
      formerOwner: hasArrived ? (replaced?.formerOwner ?? this.#formerOwners.get(shard()) ?? '') : undefined,
      status,
      refusal,
      pool,
      actor,
      offsetMs,
      hasMoved: false,
    };
    pool.actors++;
    return running;
  }

  #sinkOf({ intervalMs }: Target, shard: number, hasMoved: () => boolean): ScrapeSink {
    return {
      router: this.#router,
      clock: this.#deps.clock,
      intervalMs,
      epoch: this.#view.sampleEpoch(shard),
      hasMoved,
      isStopping: () => this.#drain.isDraining,
    };
  }

  #writersOf({ status, shard }: RunningTarget, own: TargetWriter): TargetWriter[] {
    const former = status.lastScrapeMs === 0 && this.#deps.staleness.listedTarget(shard(), own.id);
    return former ? [own, former] : [own];
  }

  #createRoute({ pool, target, writers, lease, formerOwner }: RunningTarget): TargetRoute | undefined {
    const host = sharedHostOf(target);
    if (host === undefined) return undefined;
    const [, listed] = writers();
    return new TargetRoute({
      nodeId: this.#view.self,
      host,
      intervalMs: target.intervalMs,
      seed: Number(BigInt.asUintN(16, target.labels.hash())),
      formerOwner: listed && formerOwner,
      pinned: listed?.fetcher,
      onPinChange: lease.changed,
      client: pool.client,
      peers: () => this.fetches.peers,
      fetchAt: (peer, get) => this.fetches.fetch(peer, pool.config.jobName, target, get),
      connectAt: (peer, get) => this.fetches.connect(peer, pool.config.jobName, target, get),
      hints: this.#hints,
      clock: this.#deps.clock,
    });
  }

  #createLoop(
    running: RunningTarget,
    isLocal: boolean,
    onNewSeries: ScrapeLoopDeps['onNewSeries'],
  ): ScrapeLoop {
    const { clock, version } = this.#deps;
    const { pool, target } = running;
    running.route = isLocal ? undefined : this.#createRoute(running);
    const shard = running.shard();
    return new ScrapeLoop({
      target,
      config: pool.config,
      metricRelabeler: pool.metricRelabeler,
      client: running.route ?? pool.client,
      clock,
      metrics: this.#metrics,
      version,
      clusterId: this.#view.clusterId,
      onNewSeries,
      memory: { ...pool.admission, isStored: this.#isStored },
      placement: () => this.#view.placedSince,
      sampleAgeMsMax: () => this.#sampleAgeMsMax,
      texts: this.#texts,
      sharedText: (text) => this.#hosted.store(shard)?.sharedText(text) ?? text,
      columns: this.#columns,
      logFailure: (url, message) => pool.failureLog?.write(pool.config.jobName, url, message),
    });
  }

  /** The target finishes its scrape, as in Prometheus. `hasMoved`: it now runs on another node. */
  #stop(running: RunningTarget, hasMoved = false): void {
    running.lease.close();
    running.hasMoved = hasMoved;
    this.#retired.add(running);
    running.actor.tell({ type: 'retire' });
  }

  #stopped(job: Job, key: TargetKey, running: RunningTarget): void {
    this.#retired.delete(running);
    if (running.loop === undefined) job.assigned.unscraped--;
    else this.#deps.scrapeMemory?.use.discard?.(targetBytes);
    running.pool.actors--;
    this.#closeIfUnused(running.pool);
    if (job.running.get(key) !== running || this.#drain.isDraining) return;
    // It failed too often. The next change of the job or the table starts it again.
    job.running.delete(key);
    running.lease.close();
  }

  #closeIfUnused(pool: ScrapePool): void {
    const isCurrent = this.#jobs.get(pool.config.jobName)?.assigned.pool === pool;
    if (!isCurrent && pool.actors === 0) this.#closeClient(pool);
  }

  #kill({ actor, target }: RunningTarget): void {
    this.#deps.system
      .kill(actor)
      .catch((error: unknown) =>
        this.#deps.log.error({ target: target.url, err: errorText(error) }, 'Failed to stop a scrape loop'),
      );
  }

  #closeClient(pool: ScrapePool): void {
    pool.client
      .close()
      .catch((error: unknown) =>
        this.#deps.log.warn(
          { job: pool.config.jobName, err: errorText(error) },
          'Failed to close a scrape client',
        ),
      );
  }

  activeTargets(isBrief = false): ActiveTarget[] {
    return [...this.#jobs.values()].flatMap((job) => listTargets(job, this.#view.self, isBrief));
  }

  skipped(): SkippedTargets[] {
    return [...this.#jobs.values()].flatMap((job) => skippedTargets(job, this.#deps.clock.nowMs()));
  }

  detours(): DetourReport {
    const detours = [];
    for (const { route, pool, target } of this.#allRunning()) {
      const detour = route?.detour;
      if (detour !== undefined) detours.push({ ...detour, job: pool.config.jobName, url: target.url });
    }
    return detourReport(detours, this.fetches.isServing);
  }

  *#metadataSizes(): Generator<MetadataSize> {
    for (const [job, { running }] of this.#jobs) {
      const size = { job, families: 0, bytes: 0 };
      for (const { loop } of running.values()) {
        size.families += loop?.metadata.size ?? 0;
        size.bytes += loop?.metadata.bytes ?? 0;
      }
      yield size;
    }
  }

  /** The metadata that this worker's targets expose. */
  *metadata(): Generator<{ readonly target: Labels; readonly families: readonly MetricMetadata[] }> {
    for (const { target, loop } of this.#allRunning()) {
      yield { target: target.publicLabels, families: loop?.metadata.list() ?? [] };
    }
  }
}

/**
 * Configurations are plain data, so they are compared as text. Discovery and placement labels do not affect
 * the pool.
 */
function sameConfig(a: ScrapeConfig, b: ScrapeConfig): boolean {
  const text = (config: ScrapeConfig): string =>
    JSON.stringify({ ...config, serviceDiscoveryConfigs: [], placementLabels: [] });
  return text(a) === text(b);
}
