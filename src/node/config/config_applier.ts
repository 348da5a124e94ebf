/**
 * Distributes a loaded configuration and every cluster change: scrape settings and the shard table to each worker,
 * targets to discovery, groups to the rules, routes to alerting. A worker that starts later gets everything at once.
 */

import {
  configureCall,
  type DiscoveryManager,
  type LocalWorkers,
  type RuleCatalog,
  type RuleManager,
  type RuleOptions,
  type TargetAssigner,
  type TeamRouting,
  type WorkerMessage,
} from '../../actors/index.ts';
import { type ClusterParts, emptyTable, type ShardTable } from '../../cluster/index.ts';
import { withScrapeFeatures } from '../../collect/scrape/settings.ts';
import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import { compareBytes, isLoss } from '../../lib/model/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import type { Tracing } from '../../lib/tracing/index.ts';
import { readRights, ruleOwners } from '../../server/access/index.ts';
import type { AlertmanagerEndpoints } from '../../services/external_alertmanagers/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import type { SeriesLimitRounds } from '../../services/limits/index.ts';
import type { Takeover } from '../../services/takeover/index.ts';
import type { QueryLog } from '../../services/usage/index.ts';
import type { Owners } from '../../storage/documents/index.ts';
import type { BucketState, DeletionList } from '../../storage/shards/index.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { clusterState, type KnownCluster } from '../peers/cluster_state.ts';
import type { ReplicaVerifier } from '../peers/replica_verifier.ts';
import { longestKeptMs, storageSettings } from '../storage/storage_settings.ts';
import type { PrometheusConfig } from './config.ts';
import type { LoadedConfig } from './load_config.ts';
import { remoteStorageSettings } from './remote_storage_settings.ts';
import type { SettingsAgreement } from './settings_agreement.ts';

/** Pause before the configuration is sent again to a worker that did not accept it. */
const configureRetryMs = 10_000;

/**
 * The time after which a shard's new owner has scraped every target and evaluated every rule: two intervals of the slowest.
 * No instant query looks further back than the lookback, so rules wait no longer, and not at all for a slower job.
 */
function settleMsOf({ scrapeConfigs, global }: LoadedConfig['prometheus'], lookbackMs: number): number {
  const intervals = [
    global.evaluationIntervalMs,
    ...scrapeConfigs.map(({ scrapeIntervalMs }) => scrapeIntervalMs),
  ];
  return Math.min(lookbackMs, 2 * Math.max(0, ...intervals.filter((ms) => ms <= lookbackMs)));
}

interface Parts {
  readonly cluster: KnownCluster & ClusterParts<'events' | 'pendingGaps' | 'placement' | 'shards'>;
  readonly seriesLimits: Pick<SeriesLimitRounds, 'configure'>;
  readonly agreement: Pick<SettingsAgreement, 'configure'>;
  readonly bucketState?: () => BucketState;
  /** Workers get no shard table while this node and the Raft group disagree on the deletions. */
  readonly awaitsDeletions: () => boolean;
  readonly deletions: () => DeletionList;
  readonly gaps?: Pick<GapKeeper, 'list'>;
  readonly verifier?: Pick<ReplicaVerifier, 'stateFor'>;
  readonly workers: Pick<LocalWorkers, 'running' | 'layout' | 'noteTable'>;
  readonly owners: Pick<Owners, 'configure'>;
  readonly ruleCatalog: Pick<RuleCatalog, 'configure'>;
  readonly rules: Pick<RuleManager, 'setTable' | 'tellWorkers'>;
  readonly teamRouting: Pick<TeamRouting, 'configure'>;
  readonly discovery: Pick<DiscoveryManager, 'configure'>;
  readonly targets: Pick<TargetAssigner, 'configure' | 'setTable' | 'replayTo'>;
  readonly endpoints: Pick<AlertmanagerEndpoints, 'configure'>;
  readonly tracing: Pick<Tracing, 'configure'>;
  readonly queryLog: Pick<QueryLog, 'open' | 'use'>;
  readonly externalUrl: string;
  readonly clock: Clock;
  readonly log: Logger;
}

type Flags = Pick<
  ParsedNodeFlags,
  | 'isAgent'
  | 'isShadow'
  | 'agentMinTimeMs'
  | 'agentTruncateIntervalMs'
  | 'enableFeatures'
  | 'queryLookbackDeltaMs'
  | 'queryMaxConcurrency'
  | 'rulesResendDelayMs'
  | 'rulesForOutageToleranceMs'
  | 'rulesForGracePeriodMs'
  | 'storagePath'
  | 'retentionTimeMs'
  | 'scrapeAdjustTimestamps'
  | 'scrapeTimestampToleranceMs'
  | 'retentionSizeBytes'
>;

export class ConfigApplier {
  readonly #parts: Parts;
  readonly #flags: Flags;
  #config: LoadedConfig | undefined;
  #applying: Promise<void> = Promise.resolve();
  /** The configuration that each worker is running. */
  readonly #taken = new WeakMap<ActorRef<WorkerMessage>, LoadedConfig>();
  /** The last deletion that each worker was sent. */
  readonly #toldDeletion = new WeakMap<ActorRef<WorkerMessage>, number>();
  readonly #retries = new Set<Timer>();
  #unsubscribe: (() => void) | undefined;
  #hasSentTable = false;
  #isHeld = (): boolean => false;
  #wasHeld = false;
  #takeover: Pick<Takeover, 'isWaiting' | 'active'> = { isWaiting: false, active: undefined };

  constructor(parts: Parts, flags: Flags) {
    this.#parts = parts;
    this.#flags = flags;
  }

  /** The configuration that was applied last. */
  get config(): LoadedConfig | undefined {
    return this.#config;
  }

  /** Whether the workers have been sent what they need to serve: a configuration and a shard table. */
  get hasPreparedWorkers(): boolean {
    return this.#config !== undefined && this.#hasSentTable;
  }

  /** Scrapes, rules and workers get no shard table while `isHeld`. Call before the first configuration. */
  holdWhile(isHeld: () => boolean): void {
    this.#isHeld = () => {
      const result = isHeld();
      this.#wasHeld ||= result;
      return result;
    };
  }

  /** Call when the hold has ended. */
  release(): void {
    if (this.#wasHeld) this.#followTable();
  }

  /** Applies one configuration at a time. Rejects if a worker fails to take its part; the old one then stays on all. */
  apply(config: LoadedConfig): Promise<void> {
    const done = this.#applying.then(() => this.#apply(config));
    // The caller gets the failure, which must not block the next configuration.
    this.#applying = done.catch(() => undefined);
    return done;
  }

  /** Call before the first configuration, and whenever the takeover starts or stops the rules and the senders. */
  followTakeover({ isWaiting, active }: Pick<Takeover, 'isWaiting' | 'active'>): void {
    this.#applying = this.#applying.then(async () => {
      this.#takeover = { isWaiting, active };
      if (this.#config === undefined) return;
      // The rules must not wait for a worker that is restarting, or for a file that has become unreadable.
      this.#configureRules(this.#config);
      for (const worker of this.#parts.workers.running) this.#taken.delete(worker);
      this.#bringInLine();
      await this.#configureTracing(this.#config);
    });
  }

  async #apply(config: LoadedConfig): Promise<void> {
    const { workers, discovery, teamRouting, queryLog } = this.#parts;
    const opened = await queryLog.open(config.prometheus.global.queryLogFile).catch((error: unknown) => {
      this.#parts.log.error(
        { err: errorText(error) },
        'Failed to open the query log; queries are not logged',
      );
      return undefined;
    });
    const outcomes = await Promise.allSettled(
      workers.running.map((worker) => this.#configure(worker, config)),
    );
    const failure = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failure !== undefined) {
      this.#bringInLine();
      await opened?.close();
      throw failure.reason;
    }
    await this.#configureTracing(config);
    this.#config = config;
    queryLog.use(opened);
    this.#parts.targets.configure(config.prometheus.scrapeConfigs);
    discovery.configure(config.prometheus.scrapeConfigs);
    this.#parts.endpoints.configure(config.prometheus.alerting.alertmanagers);
    this.#parts.owners.configure(ruleOwners(config.access), config.policy.tenants?.label);
    this.#configureRules(config);
    teamRouting.configure(config.alertmanager);
    this.#unsubscribe ??= this.#followCluster();
    this.#setPlacement(config);
    this.#parts.seriesLimits.configure(config.policy.seriesLimits);
    this.#parts.agreement.configure(storageSettings(config.prometheus.storage, this.#flags).retentionMs);
    this.#bringInLine();
  }

  async #configureTracing(config: LoadedConfig): Promise<void> {
    await this.#parts.tracing
      .configure(this.#outgoing(config.prometheus).tracing)
      .catch((error: unknown) =>
        this.#parts.log.error({ err: errorText(error) }, 'Failed to configure the trace exporter'),
      );
  }

  #configureRules(config: LoadedConfig): void {
    this.#parts.ruleCatalog.configure({
      groups: config.ruleGroups,
      options: this.#ruleOptions(config.prometheus),
      readableBy: readRights(config.access),
    });
  }

  /** With `--shadow`, and before a takeover, the senders of samples and traces are not started at all. */
  #outgoing(config: PrometheusConfig): PrometheusConfig {
    const isSilent = this.#flags.isShadow || this.#takeover.isWaiting;
    return isSilent ? { ...config, remoteWrite: [], tracing: undefined } : config;
  }

  #setPlacement({ prometheus: { scrapeConfigs, storage }, policy }: LoadedConfig): void {
    const rules = scrapeConfigs
      .filter(({ placementLabels }) => placementLabels.length > 0)
      .map(({ jobName, placementLabels }) => ({ job: jobName, labels: placementLabels }))
      .sort((a, b) => compareBytes(a.job, b.job));
    const { cluster, clock } = this.#parts;
    const settings = storageSettings(storage, this.#flags, policy);
    cluster.placement.configure(rules, () => {
      const retentionMs = longestKeptMs(settings, cluster.raft, clock.nowMs());
      // Blocks outlive the retention by up to a tenth of it.
      return retentionMs > 0 ? retentionMs + Math.ceil(retentionMs / 10) : Number.POSITIVE_INFINITY;
    });
  }

  /** Updates workers that run another configuration: they started meanwhile, or accepted one that others refused. */
  #bringInLine(): void {
    for (const worker of this.#parts.workers.running) {
      if (this.#config !== undefined && this.#taken.get(worker) !== this.#config) this.tellAll(worker);
    }
  }

  /** Sends the full state to a restarted worker. */
  tellAll(worker: ActorRef<WorkerMessage>): void {
    const config = this.#config;
    if (config === undefined) return;
    this.#toldDeletion.delete(worker);
    // The cluster state goes first, so that writes and queries work even if the scrape jobs fail.
    this.#tellCluster(worker);
    this.#configure(worker, config)
      .then(() => this.#parts.targets.replayTo(worker))
      .finally(() => void this.#parts.rules.tellWorkers())
      .catch((error: unknown) => {
        this.#parts.log.error({ err: errorText(error) }, 'Failed to send the configuration to a worker');
        this.#tellAgainLater(worker);
      });
  }

  #tellAgainLater(worker: ActorRef<WorkerMessage>): void {
    const timer = this.#parts.clock.after(configureRetryMs, () => {
      this.#retries.delete(timer);
      const isBehind = this.#taken.get(worker) !== this.#config;
      if (isBehind && this.#parts.workers.running.includes(worker)) this.tellAll(worker);
    });
    this.#retries.add(timer);
  }

  /** Stops following cluster changes. */
  stop(): void {
    this.#unsubscribe?.();
    for (const timer of this.#retries) timer.cancel();
    this.#retries.clear();
  }

  async #configure(worker: ActorRef<WorkerMessage>, config: LoadedConfig): Promise<void> {
    const prometheus = this.#outgoing(config.prometheus);
    const { scrapeAdjustTimestamps, scrapeTimestampToleranceMs } = this.#flags;
    // `static_configs` would give every worker a copy of all targets.
    const jobs = prometheus.scrapeConfigs.map((job) => ({ ...job, serviceDiscoveryConfigs: [] }));
    const settings = {
      configs: withScrapeFeatures(jobs, this.#flags.enableFeatures),
      isPartial: config.isPartial === true,
      settleMs: settleMsOf(prometheus, this.#flags.queryLookbackDeltaMs),
      evaluationIntervalMs: prometheus.global.evaluationIntervalMs,
      timestampToleranceMs: scrapeAdjustTimestamps ? scrapeTimestampToleranceMs : 0,
      storage: storageSettings(prometheus.storage, this.#flags, config.policy),
      remoteStorage: remoteStorageSettings(prometheus, this.#flags),
      tracing: prometheus.tracing,
    };
    await callThread(worker, configureCall, settings);
    this.#taken.set(worker, config);
  }

  #ruleOptions({ global, alerting, storage }: PrometheusConfig): RuleOptions {
    const { isWaiting, active } = this.#takeover;
    return {
      ...(isWaiting && { isWaiting }),
      ...(active && { takenOver: { atMs: active.sinceMs, lacksInputs: active.cause !== 'complete' } }),
      defaultIntervalMs: global.evaluationIntervalMs,
      defaultQueryOffsetMs: global.ruleQueryOffsetMs,
      resendDelayMs: this.#flags.rulesResendDelayMs,
      externalLabels: global.externalLabels,
      externalUrl: this.#parts.externalUrl,
      alertRelabeling: [alerting.alertRelabelConfigs, global.metricNameValidationScheme],
      queryConcurrencyMax: this.#flags.queryMaxConcurrency,
      hasOutOfOrderWindow: storage.outOfOrderTimeWindowMs > 0,
      hasQueryLog: global.queryLogFile !== '',
      restore: {
        outageToleranceMs: this.#flags.rulesForOutageToleranceMs,
        gracePeriodMs: this.#flags.rulesForGracePeriodMs,
      },
    };
  }

  #followCluster(): () => void {
    return this.#parts.cluster.events.subscribe({
      onEntries: (space) => {
        if (space === 'policy' || space === 'bucket') this.tellWorkers();
      },
      onTable: () => this.#followTable(),
      onMembers: () => this.tellWorkers(),
      onFrozen: () => this.tellWorkers(),
    });
  }

  #table(): ShardTable | undefined {
    return this.#isHeld() ? undefined : this.#parts.cluster.shards.table();
  }

  #followTable(): void {
    const table = this.#table();
    if (table !== undefined) this.#parts.rules.setTable(table);
    this.tellWorkers();
  }

  /** Sends the shard table and the member list to the workers. */
  tellWorkers(): void {
    for (const worker of this.#parts.workers.running) this.#tellCluster(worker);
    const table = this.#table();
    if (table === undefined) return;
    this.#hasSentTable ||= !this.#parts.awaitsDeletions();
    this.#parts.targets.setTable(table);
  }

  #tellCluster(worker: ActorRef<WorkerMessage>): void {
    const { cluster, workers, awaitsDeletions, log } = this.#parts;
    const known = awaitsDeletions() ? undefined : this.#table();
    if (known !== undefined) workers.noteTable(known);
    const deletions = this.#parts.deletions();
    const state = {
      storeOf: workers.layout.storeOf,
      ...clusterState(cluster, known ?? emptyTable(this.#parts.workers.layout.shards)),
      ...(known && this.#parts.verifier?.stateFor(known)),
      bucket: this.#parts.bucketState?.(),
      gaps: this.#parts.gaps?.list,
      ...cluster.shards.unorderedWrites(deletions.learnedGeneration ?? 0),
      pendingLosses: cluster.pendingGaps.list.filter(isLoss),
    };
    const isTold = this.#toldDeletion.get(worker) === deletions.last;
    this.#toldDeletion.set(worker, deletions.last);
    worker
      .tellWhenRoom({ type: 'cluster', state: isTold ? state : { ...state, deletions } })
      .catch((error: unknown) => {
        this.#toldDeletion.delete(worker);
        log.error({ err: errorText(error) }, 'Failed to send the shard table to a worker');
      });
  }
}
