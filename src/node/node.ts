/**
 * The lifecycle of a node process; the files in wiring/ connect its parts. The start order matters: first the stores replay
 * their WAL while the listeners respond "not ready", then the node joins the cluster (peers must not rely on a node that
 * cannot serve yet), and finally scraping and rule evaluation start.
 */

import { cgroupCores } from '../../bin/cgroup_limits.mjs';
import { type ClusterNode, type ClusterOptions, startCluster } from '../cluster/index.ts';
import {
  type Clock,
  type Logger,
  Problems,
  type Random,
  repeat,
  type SharedLogLevel,
  setLogLevel,
  type Timer,
} from '../lib/base/index.ts';
import { DiskFileTree } from '../lib/disk/index.ts';
import { secretsOf } from '../lib/rpc/index.ts';
import type { ThreadGroup } from '../lib/runtime/index.ts';
import { DashboardCatalog, WebSettings } from '../server/web/index.ts';
import { systemMachine } from '../services/capacity/index.ts';
import { systemUse } from '../services/health/index.ts';
import { nodeZone, PodPeers, type StatefulSetFollower } from '../services/kubernetes/index.ts';
import { TargetSpreader } from '../services/limits/index.ts';
import {
  type CertificateWatch,
  InSyncProbe,
  StallWatch,
  UsageHistory,
  usageCall,
} from '../services/status/index.ts';
import { metricUseCall, UseCounts } from '../services/usage/index.ts';
import { MoveBudget } from '../storage/replication/index.ts';
import { registerAlertmanagerClusterMetrics } from './alertmanager_cluster_metrics.ts';
import { Notifications, notificationTexts } from './backends/notifications.ts';
import { takeoverAccess } from './backends/takeover_access.ts';
import { ConfigComparison } from './config/config_comparison.ts';
import { diskFiles } from './config/config_files.ts';
import { ConfigReloader } from './config/config_reloader.ts';
import { ConfigSource, type ReloadOptions } from './config/config_source.ts';
import { reportIneffectiveSettings } from './config/ineffective_settings.ts';
import type { LoadedConfig } from './config/load_config.ts';
import { checkChangedJobs, checkLogFiles } from './config/local_files.ts';
import type { OperatorResources } from './config/operator_resources.ts';
import { withoutReplicaLabel } from './config/replica_label.ts';
import { secretOfUser } from './config/shared/copy_exchange.ts';
import { diskStateFile } from './config/shared/kept_state.ts';
import { autoReloads, featuresWithoutEffect } from './flags/features.ts';
import type { ParsedNodeFlags } from './flags/flags.ts';
import { type ConfigStatus, createRegistry } from './own_metrics.ts';
import { type NodeApi, started } from './routes/node_api.ts';
import { hasPrometheusData } from './storage/data_directory.ts';
import { PowerMark } from './storage/power_mark.ts';
import { version } from './version.ts';
import { type NodeAccess, wireAccess } from './wiring/access.ts';
import { watchCertificates } from './wiring/certificates.ts';
import { clusterOptions } from './wiring/cluster_options.ts';
import { type ConfigServices, wireConfig } from './wiring/config.ts';
import { createContext, type NodeContext } from './wiring/context.ts';
import { HttpServer } from './wiring/http.ts';
import { type NodeServices, startServices } from './wiring/services.ts';
import { NodeStores } from './wiring/stores.ts';
import type { EarlyWorkers } from './worker/early_workers.ts';
import type { WorkerData } from './worker/worker_entry.ts';
import { workerSettings } from './worker/worker_settings.ts';
import { workerThreads } from './worker/worker_threads.ts';

const stopDeadlineMs = 10_000;
const touchMs = 10_000;

export interface NodeDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly logLevel: SharedLogLevel;
  readonly workers: EarlyWorkers;
}

export class TorchringNode {
  readonly #context: NodeContext;
  readonly #logLevel: SharedLogLevel;
  readonly #power: PowerMark;
  #touching: Timer | undefined;
  readonly #stores: NodeStores;
  readonly #reloader: ConfigReloader;
  readonly #notifications: Notifications;
  readonly #web: WebSettings;
  readonly #access: NodeAccess;
  readonly #api: NodeApi;
  readonly #http: HttpServer;
  readonly #dashboards: DashboardCatalog;
  readonly #certificates: CertificateWatch;
  readonly #useCounts: UseCounts;
  #threads: ThreadGroup<WorkerData> | undefined;
  #cluster: ClusterNode | undefined;
  #services: NodeServices | undefined;
  #shared: ConfigServices | undefined;
  #comparison: ConfigComparison | undefined;
  /** The default interval with which the dashboards were read. Undefined if they are to be read again. */
  #dashboardIntervalMs: number | undefined;
  #usage: UsageHistory | undefined;
  #operator: OperatorResources | undefined;
  #peers: PodPeers | undefined;
  #statefulSet: StatefulSetFollower | undefined;
  #stalls: StallWatch | undefined;
  #spreader: TargetSpreader | undefined;
  #stopping: Promise<void> | undefined;
  #onQuit: () => void = () => undefined;

  private constructor(flags: ParsedNodeFlags, deps: NodeDeps, source: ConfigSource, initial: LoadedConfig) {
    const { clock, random, log } = deps;
    this.#logLevel = deps.logLevel;
    setLogLevel(deps.logLevel, initial.prometheus.runtimeLogLevel ?? flags.logLevel);
    this.#web = new WebSettings(flags.webConfigFile, log);
    const configStatus = (): ConfigStatus => this.#reloader.status;
    const registry = createRegistry(configStatus, () => this.isReady);
    const settings = workerSettings(flags, initial);
    this.#context = createContext({ flags, settings, clock, random, log, registry });
    this.#power = new PowerMark(flags.storagePath, flags.storageFsync);
    this.#stores = new NodeStores(this.#context);
    this.#reloader = new ConfigReloader({
      source,
      offer: (own, options) => this.#offer(own, options),
      onReload: (isGood) => {
        if (isGood) this.#notifications.remove(notificationTexts.reloadFailed);
        else this.#notifications.add(notificationTexts.reloadFailed);
      },
      ...deps,
    });
    reportIneffectiveSettings(registry, flags, this.#reloader);
    Problems.of(registry).watch(() => [...this.#reloader.problems(), ...(this.#stalls?.problems() ?? [])]);
    const listenersMax = flags.webMaxNotificationsSubscribers;
    this.#notifications = new Notifications(listenersMax, () => clock.nowMs(), registry);
    this.#notifications.add(notificationTexts.starting);
    if (flags.isShadow) this.#notifications.add(notificationTexts.shadow);
    const config = (): LoadedConfig => this.#services?.applier.config ?? initial;
    const inSync = new InSyncProbe(clock);
    this.#useCounts = new UseCounts(flags.storagePath, this.#context);
    this.#dashboards = new DashboardCatalog(flags.webDashboardsPath, log);
    this.#api = {
      ...this.#context,
      useCounts: this.#useCounts,
      dashboards: this.#dashboards,
      services: () => this.#services,
      config,
      configStatus,
      notifications: this.#notifications,
      isReady: () => this.isReady,
      pendingSync: async () => {
        if (this.#operator?.isLoaded === false) return 'the Prometheus Operator objects';
        if (this.#services === undefined) return 'the cluster';
        return this.#services.takeover?.pendingSync() ?? inSync.pending(this.#services.cluster);
      },
      reload: (only) => this.reload(only),
      reloadCluster: async () => started({ services: () => this.#shared }).reloads.reloadAll(),
      quit: () => this.#onQuit(),
    };
    this.#access = wireAccess(this.#context, this.#web, { cluster: () => this.#cluster, config });
    this.#http = new HttpServer(this.#api, this.#web, this.#access);
    this.#certificates = watchCertificates(this.#context, this.#web, config);
  }

  /** Rejects with ConfigError or CodedError when the node can't start; nothing is left running then. */
  static async start(flags: ParsedNodeFlags, deps: NodeDeps): Promise<TorchringNode> {
    const paths = {
      prometheus: flags.configFile,
      alertmanager: flags.alertmanagerConfigFile,
      policy: flags.policyFile,
      access: flags.webAccessFile,
      isAgent: flags.isAgent,
    };
    const files = withoutReplicaLabel(diskFiles, flags.configFile, flags.kubernetesPod);
    const source = new ConfigSource(paths, files, flags.enableFeatures, process.env);
    const config = await source.load();
    // Checked before the engine is recorded in the data directory. The default engine is always available.
    if (flags.storageEngine !== 'level') {
      const { assertEngineLoads } = await import('../storage/tsdb/index.ts');
      await assertEngineLoads(flags.storageEngine);
    }
    const node = new TorchringNode(flags, deps, source, config);
    try {
      await node.#start(source, config, deps.workers);
    } catch (error) {
      await node.stop();
      throw error;
    }
    return node;
  }

  /** Calls `run` when somebody asks the node to stop over HTTP. */
  onQuit(run: () => void): void {
    this.#onQuit = run;
  }

  get isReady(): boolean {
    return (
      this.#stopping === undefined &&
      this.#services?.applier.hasPreparedWorkers === true &&
      this.#cluster?.shards.readyForService === true &&
      this.#cluster.health.servesClients
    );
  }

  async #start(source: ConfigSource, config: LoadedConfig, early: EarlyWorkers): Promise<void> {
    const { flags, settings, clock, random, log, registry } = this.#context;
    for (const feature of featuresWithoutEffect(flags.enableFeatures)) {
      log.warn({ feature }, 'This feature flag has no effect');
    }
    const takeover = await takeoverAccess(this.#api, this.#stores.existedAtStart);
    if (takeover === undefined && hasPrometheusData(flags.storagePath)) {
      log.warn(
        { path: flags.storagePath },
        'The data directory contains Prometheus data, which is left unchanged; --take-over imports it',
      );
    }
    const threadsStarted = this.#startThreads(early);
    // Awaited below, unless a listener fails first.
    threadsStarted.catch(() => undefined);
    await this.#useCounts.load();
    await this.#http.start();
    if (flags.operatorEnable) await this.#startOperator();
    if (flags.kubernetesPod !== '') this.#peers = new PodPeers(this.#context);
    await this.#peers?.start();
    const options = clusterOptions(this.#context, {
      peers: this.#peers,
      zone: await nodeZone(flags, this.#context.discoveryDeps),
      httpAddress: this.#http.address,
      hasStores: this.#stores.existedAtStart,
      configHash: config.hash,
      lostPowerSinceMs: this.#power.lostSinceMs(),
    });
    const cluster = await startCluster(options, { clock, random, log, registry, ready: threadsStarted });
    this.#cluster = cluster;
    this.#power.set();
    this.#touching = repeat(clock, touchMs, () => this.#power.touch(clock.nowMs()));
    this.#services = startServices(
      {
        ...this.#context,
        cluster,
        externalUrl: this.#http.externalUrl,
        web: this.#web,
        files: new DiskFileTree(settings.dataPath),
        use: systemUse,
        machine: systemMachine(settings.dataPath, cgroupCores(), this.#context.memory),
        onSynced: () => this.#power.clear(),
        moves: new MoveBudget({ bytesPerSecond: flags.clusterMaxMoveRate, clock, registry }),
      },
      takeover,
    );
    this.#stores.watch(this.#services);
    const { calls, capacity } = this.#services;
    const usage = new UsageHistory(this.#context, flags.storagePath);
    this.#usage = usage;
    calls.handle(usageCall, () => usage.report(settings.nodeId, capacity.diskSecondsUntilFull));
    calls.handle(metricUseCall, () => this.#useCounts.report());
    await this.#startConfig(source, config, options, this.#services);
    if (autoReloads(flags)) this.#reloader.watch(flags.configAutoReloadIntervalMs);
    if (flags.kubernetesStatefulSet !== '') await this.#followStatefulSet(cluster);
    this.#notifications.remove(notificationTexts.starting);
    this.#stalls = new StallWatch(clock);
    this.#spreader = new TargetSpreader({ ...this.#context, cluster, calls });
    log.info({ node: settings.nodeId, version }, 'Node started');
  }

  async #startConfig(
    source: ConfigSource,
    own: LoadedConfig,
    options: ClusterOptions,
    services: NodeServices,
  ): Promise<void> {
    const { cluster, calls, applier } = services;
    const shared = await wireConfig(this.#context, services, {
      own,
      source,
      reloader: this.#reloader,
      stateFile: diskStateFile(this.#context.settings.dataPath),
      isWitness: options.role === 'witness',
      digestKey: `${options.clusterName}\n${options.secret}`,
      secrets: async () => (options.isLoopbackOnly ? [await secretOfUser()] : secretsOf(options)),
      apply: (config) => this.#applyFiles(config),
    });
    this.#shared = shared;
    const config = (): LoadedConfig => applier.config ?? own;
    const hasOtherFiles = (): boolean =>
      shared.config.problems().some(({ code }) => code === 'config_mismatch');
    this.#comparison = new ConfigComparison({ ...this.#context, cluster, calls, config, hasOtherFiles });
    registerAlertmanagerClusterMetrics(this.#context.registry, cluster, config);
    this.#operator?.share(services.peerLists);
    await this.#reloader.start(own, () => checkLogFiles(own.prometheus).then(() => shared.config.start()));
  }

  async #offer(own: LoadedConfig, { only }: ReloadOptions): Promise<void> {
    const { config } = started({ services: () => this.#shared });
    if (only === undefined) {
      await checkLogFiles(own.prometheus);
      await checkChangedJobs(own.prometheus, config.own.prometheus);
      this.#dashboardIntervalMs = undefined;
    }
    await config.offer(own);
  }

  async #applyFiles(config: LoadedConfig): Promise<void> {
    const { runtimeLogLevel, global } = config.prometheus;
    await (this.#operator?.applyFiles(config) ?? this.#apply(config));
    this.#reloader.noteApplied(config);
    setLogLevel(this.#logLevel, runtimeLogLevel ?? this.#context.flags.logLevel);
    if (this.#dashboardIntervalMs !== global.scrapeIntervalMs)
      this.#dashboards.reload(global.scrapeIntervalMs);
    this.#dashboardIntervalMs = global.scrapeIntervalMs;
  }

  async #startOperator(): Promise<void> {
    const { OperatorResources } = await import('./config/operator_resources.ts');
    this.#operator = new OperatorResources(this.#context, (config) => this.#apply(config), this.#dashboards);
    await this.#operator.waitForObjects();
  }

  async #followStatefulSet(cluster: ClusterNode): Promise<void> {
    const { StatefulSetFollower } = await import('../services/kubernetes/index.ts');
    this.#statefulSet = new StatefulSetFollower(this.#context, cluster, () => this.#onQuit(), this.#peers);
    await this.#statefulSet.start();
  }

  async #startThreads(early: EarlyWorkers): Promise<void> {
    const { flags, settings, clock, log } = this.#context;
    await this.#stores.arrange();
    this.#threads = workerThreads(
      {
        settings,
        log: { level: this.#logLevel, format: flags.logFormat },
        onStarted: (ref) => this.#services?.applier.tellAll(ref),
      },
      { ...this.#context, early },
    );
    const startedMs = clock.monotonicMs();
    await this.#threads.start();
    const replayMs = Math.round(clock.monotonicMs() - startedMs);
    log.info({ workers: settings.layout.workers, replayMs }, 'WAL replay completed');
  }

  async #apply(config: LoadedConfig): Promise<void> {
    await this.#services?.applier.apply(config);
    this.#comparison?.plan();
    void this.#certificates.check();
  }

  /** Makes all nodes read their files. Rejects if this node's are invalid, and resolves with what is left to do. */
  async reload(only?: ReloadOptions['only']): Promise<string> {
    await this.#reloader.started;
    return started({ services: () => this.#shared }).reloads.reload(only);
  }

  /** The same for SIGHUP, whose sender is unknown. A failure is logged. */
  async reloadOnSignal(): Promise<void> {
    const outcome = await this.reload().then(
      () => 'done' as const,
      () => 'failed' as const,
    );
    if (this.#access.access() !== undefined)
      this.#access.audit.record({
        user: 'SIGHUP',
        action: 'reload',
        subject: '',
        outcome,
        status: 0,
        clientIP: '',
      });
  }

  /** Resolves at once, unless the node's StatefulSet has scaled it away, or replaces it while a peer is down. */
  async untilStopIsSafe(): Promise<void> {
    await this.#statefulSet?.untilStopIsSafe();
  }

  /** Leaves the cluster cleanly and closes everything. Further calls have no effect. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopInOrder();
    return this.#stopping;
  }

  async #stopInOrder(): Promise<void> {
    this.#notifications.add(notificationTexts.stopping);
    this.#reloader.stop();
    this.#statefulSet?.stop();
    this.#peers?.stop();
    this.#stalls?.stop();
    this.#certificates.stop();
    this.#spreader?.stop();
    this.#comparison?.stop();
    this.#usage?.stop();
    await Promise.all([this.#stores.stop(), this.#http.close(), this.#shared?.config.stop()]);
    await this.#useCounts.save();
    await this.#operator?.stop();
    await this.#services?.stop();
    this.#access.stop();
    await this.#cluster?.leave();
    await this.#web.passwords.close();
    this.#touching?.cancel();
    if (await this.#threads?.stop(stopDeadlineMs)) this.#power.clear();
    await this.#context.system.shutdown(stopDeadlineMs);
    await this.#context.queryLog.close();
    await this.#context.tracing.stop();
  }
}
