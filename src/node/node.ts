/**
 * One node, put together: configuration, threads, cluster, actors, listeners. Only here do all rooms meet. The order of
 * start matters: the stores, whose logs are replayed while the listeners say "not ready", then the cluster (others must not
 * count on a node that can't answer yet), then what scrapes and evaluates.
 */

import { hostname } from 'node:os';
import { join } from 'node:path';
import type { FastifyInstance } from 'fastify';
import {
  AlertService,
  controlName,
  controlProps,
  DiscoveryManager,
  LocalWorkers,
  QueryService,
  RuleManager,
  RuleSources,
  SharedDiscoveries,
} from '../actors/index.ts';
import { SilenceStore } from '../alerting/index.ts';
import { createAlertmanagerMetrics } from '../alertmanager/index.ts';
import { alertmanagerApi, prometheusApi } from '../api/index.ts';
import { type Clock, delay, type Logger, type Random, type Registry } from '../base/index.ts';
import { type ClusterNode, type ClusterOptions, startCluster } from '../cluster/index.ts';
import { createDiscoveryMetrics } from '../discovery/index.ts';
import { AnchoredRegex, formatDuration } from '../model/index.ts';
import { QueryMetrics } from '../reads/index.ts';
import { Deletions, MoveBudget } from '../replication/index.ts';
import { type AlertSink, createRuleMetrics, ruleGroupKey } from '../rules/index.ts';
import { ActorSystem, NodeLink, type ThreadGroup } from '../runtime/index.ts';
import { PresentTable } from '../shards/index.ts';
import type { TracingConfig } from '../tracing/index.ts';
import { type SpanExporter, Tracing } from '../tracing/index.ts';
import { type HttpListener, hostAndPort, listen, routePrefix, WebSettings } from '../web/index.ts';
import { AlertSender } from './alertmanagers/alert_sender.ts';
import { AlertmanagerEndpoints } from './alertmanagers/alertmanager_endpoints.ts';
import { Admin, actOnStores } from './backends/admin.ts';
import { type AlertmanagerParts, NodeAlertmanagerBackend } from './backends/alertmanager_backend.ts';
import { Notifications, notificationTexts } from './backends/notifications.ts';
import { type ClusterParts, NodeBackend } from './backends/prometheus_backend.ts';
import { NodeRemoteBackend } from './backends/remote_backend.ts';
import { Reports } from './backends/reports.ts';
import { ConfigApplier } from './config/config_applier.ts';
import { diskFiles } from './config/config_files.ts';
import { ConfigReloader } from './config/config_reloader.ts';
import { ConfigSource } from './config/config_source.ts';
import type { StorageConfig } from './config/config_types.ts';
import type { LoadedConfig } from './config/load_config.ts';
import { featureList } from './flags/feature_list.ts';
import { autoReloads, countsSteps, featuresWithoutEffect } from './flags/features.ts';
import type { ParsedNodeFlags } from './flags/flags.ts';
import { createRegistry, ownMetrics } from './own_metrics.ts';
import { readSecret } from './peers/cluster_secret.ts';
import { keepDeclared } from './peers/declaration.ts';
import { ClusterTransport } from './peers/node_transport.ts';
import { ClusterPeers } from './peers/peer_calls.ts';
import { peerHandlers } from './peers/peer_handlers.ts';
import { QueryLog } from './query_log.ts';
import { hasPrometheusData } from './storage/data_directory.ts';
import { PowerMark } from './storage/power_mark.ts';
import { version } from './version.ts';
import type { EarlyWorkers } from './worker/early_workers.ts';
import type { WorkerSettings } from './worker/start_worker.ts';
import type { WorkerData } from './worker/worker_entry.ts';
import { tlsFiles, workerSettings } from './worker/worker_settings.ts';
import { workerThreads } from './worker/worker_threads.ts';

const stopDeadlineMs = 10_000;
/** How long a stopping node lets HTTP requests finish: well below what container runtimes wait before they kill. */
const requestsDeadlineMs = 3_000;

export interface NodeDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly workers: EarlyWorkers;
}

export class TorchringNode {
  readonly #flags: ParsedNodeFlags;
  readonly #deps: NodeDeps;
  readonly #startedAtMs: number;
  readonly #registry: Registry;
  readonly #system: ActorSystem;
  readonly #workers: LocalWorkers;
  readonly #queryMetrics: QueryMetrics;
  readonly #queryLog: QueryLog;
  readonly #tracing: Tracing;
  readonly #settings: WorkerSettings;
  readonly #power: PowerMark;
  readonly #listeners: HttpListener[] = [];
  #threads: ThreadGroup<WorkerData> | undefined;
  #cluster: ClusterNode | undefined;
  #applier: ConfigApplier | undefined;
  readonly #backend: NodeBackend;
  readonly #alertmanagerBackend: NodeAlertmanagerBackend;
  #parts: (ClusterParts & AlertmanagerParts) | undefined;
  readonly #reloader: ConfigReloader;
  readonly #notifications: Notifications;
  readonly #web: WebSettings;
  #stopping: Promise<void> | undefined;
  #stopFollowing: () => void = () => undefined;
  #onQuit: () => void = () => undefined;

  private constructor(flags: ParsedNodeFlags, deps: NodeDeps, source: ConfigSource, storage: StorageConfig) {
    this.#flags = flags;
    this.#deps = deps;
    this.#startedAtMs = deps.clock.nowMs();
    this.#web = new WebSettings(flags.webConfigFile, deps.log);
    this.#registry = createRegistry(
      () => this.#reloader.status,
      () => this.isReady,
    );
    this.#system = new ActorSystem({ ...deps, registry: this.#registry, name: 'control' });
    this.#settings = workerSettings(flags, storage);
    this.#power = new PowerMark(flags.storagePath, flags.storageFsync);
    this.#workers = new LocalWorkers(this.#settings.layout);
    this.#queryMetrics = new QueryMetrics(this.#registry, flags.queryMaxConcurrency);
    this.#queryLog = new QueryLog({ ...deps, metrics: this.#queryMetrics });
    this.#tracing = new Tracing({ ...deps, registry: this.#registry, open: this.#openExporter });
    this.#reloader = new ConfigReloader({
      source,
      apply: (config) => this.#apply(config),
      onReload: (isGood) => {
        if (isGood) this.#notifications.remove(notificationTexts.reloadFailed);
        else this.#notifications.add(notificationTexts.reloadFailed);
      },
      ...deps,
    });
    const listenersMax = flags.webMaxNotificationsSubscribers;
    this.#notifications = new Notifications(listenersMax, () => deps.clock.nowMs(), this.#registry);
    this.#notifications.add(notificationTexts.starting);
    this.#backend = this.#makeBackend();
    this.#alertmanagerBackend = new NodeAlertmanagerBackend({
      parts: () => this.#parts,
      clusterName: flags.clusterName,
      clock: deps.clock,
      startedAtMs: this.#startedAtMs,
      reload: () => this.reload(),
    });
  }

  /** Rejects with ConfigError or CodedError when the node can't start; nothing is left running then. */
  static async start(flags: ParsedNodeFlags, deps: NodeDeps): Promise<TorchringNode> {
    const paths = { prometheus: flags.configFile, alertmanager: flags.alertmanagerConfigFile };
    const source = new ConfigSource(paths, diskFiles, flags.enableFeatures, process.env);
    const config = await source.load();
    // Before the data directory is marked with it. The default needs no look and loads nothing here.
    if (flags.storageEngine !== 'level') {
      const { assertEngineLoads } = await import('../tsdb/index.ts');
      await assertEngineLoads(flags.storageEngine);
    }
    const node = new TorchringNode(flags, deps, source, config.prometheus.storage);
    try {
      await node.#start(config);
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
      this.#stopping === undefined && this.#applier !== undefined && this.#cluster?.readyForService === true
    );
  }

  async #start(config: LoadedConfig): Promise<void> {
    const { log } = this.#deps;
    for (const feature of featuresWithoutEffect(this.#flags.enableFeatures)) {
      log.warn({ feature }, 'this feature has no effect yet');
    }
    if (hasPrometheusData(this.#flags.storagePath)) {
      log.warn(
        { path: this.#flags.storagePath },
        'the data that a Prometheus left here is kept, and not read',
      );
    }
    const threadsStarted = this.#startThreads();
    // Heard of below, unless a listener fails first.
    threadsStarted.catch(() => undefined);
    for (const address of this.#flags.webListenAddresses) {
      this.#listeners.push(await this.#listen(address, (app) => this.#mountPrometheus(app)));
      log.info({ address }, 'Torchring listens for HTTP');
    }
    const { alertmanagerListenAddress } = this.#flags;
    const mount = (app: FastifyInstance): Promise<void> => this.#mountAlertmanager(app, '');
    this.#listeners.push(await this.#listen(alertmanagerListenAddress, mount));
    const cluster = await startCluster(this.#clusterOptions(config), {
      ...this.#deps,
      registry: this.#registry,
      ready: threadsStarted,
    });
    this.#cluster = cluster;
    this.#power.set();
    this.#compose(cluster, config);
    await this.#reloader.start(config);
    if (autoReloads(this.#flags.enableFeatures)) this.#reloader.watch(this.#flags.configAutoReloadIntervalMs);
    this.#notifications.remove(notificationTexts.starting);
    log.info({ node: this.#settings.nodeId, version }, 'the node is up');
  }

  async #startThreads(): Promise<void> {
    const { level, format } = { level: this.#flags.logLevel, format: this.#flags.logFormat };
    const threads = workerThreads(
      {
        settings: this.#settings,
        log: { level, format },
        onStarted: (ref) => this.#applier?.tellAll(ref),
      },
      {
        ...this.#deps,
        system: this.#system,
        workers: this.#workers,
        registry: this.#registry,
        early: this.#deps.workers,
      },
    );
    this.#threads = threads;
    const startedMs = this.#deps.clock.monotonicMs();
    await threads.start();
    const replayMs = Math.round(this.#deps.clock.monotonicMs() - startedMs);
    this.#deps.log.info({ workers: this.#settings.layout.workers, replayMs }, 'the shard workers are ready');
  }

  #answerPeers(cluster: ClusterNode, reports: Reports, admin: Admin): void {
    const { clock } = this.#deps;
    const parts = { cluster, reports, admin, clock, workers: this.#workers, tracer: this.#tracing };
    cluster.handle(peerHandlers(parts));
  }

  /** Sees to it that what others did without this node is done here, and that they hear of what it did without them. */
  #makeUpFor(cluster: ClusterNode): Deletions {
    const { clock, log } = this.#deps;
    const workers = this.#workers;
    const deletions = new Deletions({
      ...{ cluster, dataPath: this.#settings.dataPath, clock, log },
      perform: (deletion) => actOnStores(workers, { type: 'delete', ...deletion }),
      onLevel: () => this.#applier?.tellWorkers(),
    });
    deletions.start();
    const stopDeclaring = keepDeclared({ cluster, workers, clock, log });
    this.#stopFollowing = () => {
      stopDeclaring();
      deletions.stop();
    };
    return deletions;
  }

  /** Everything that hangs on the cluster. */
  #compose(cluster: ClusterNode, config: LoadedConfig): void {
    const { clock, random, log } = this.#deps;
    const registry = this.#registry;
    const peers = new ClusterPeers(cluster, this.#settings.layout, clock);
    const moves = new MoveBudget({ bytesPerSecond: this.#flags.clusterMaxMoveRate, clock, registry });
    this.#system.spawn(controlProps(this.#workers, peers, this.#tracing, moves), controlName);
    const queries = this.#queryService(cluster);
    const sources = new RuleSources(queries, this.#workers, this.#settings.limits, log);
    const externalUrl = this.#externalUrl();
    const link = new NodeLink(this.#system, new ClusterTransport(cluster), cluster.nodeId);
    const silences = new SilenceStore(cluster, clock);
    const { discovery, endpoints } = this.#discover(cluster, link);
    const sender = new AlertSender(endpoints, { clock, log, registry });
    const rules: RuleManager = this.#makeRules(link, sources, (posted) => {
      // Nobody's evaluation waits for them.
      void sender.send(posted);
      return alerts.post(posted);
    });
    const alerts: AlertService = new AlertService({
      system: this.#system,
      link,
      cluster,
      onQuorumLoss: this.#flags.clusterOnQuorumLoss,
      silences: () => silences.all(),
      clock,
      random,
      log,
      externalUrl,
      metrics: createAlertmanagerMetrics(registry),
      resendAlerts: () => rules.resendAlerts(),
    });
    const reports = new Reports(cluster, this.#workers, rules, clock);
    const { dataPath, storage } = this.#settings;
    const deletions = this.#makeUpFor(cluster);
    const admin = new Admin(cluster, this.#workers, dataPath, { clock, random, deletions, ...storage });
    this.#answerPeers(cluster, reports, admin);
    const applier = new ConfigApplier(
      {
        cluster,
        deletions,
        workers: this.#workers,
        rules,
        alerts,
        discovery,
        endpoints,
        queryLog: this.#queryLog,
        tracing: this.#tracing,
        externalUrl,
        clock,
        log,
      },
      this.#flags,
    );
    this.#applier = applier;
    this.#parts = {
      cluster,
      queries,
      reports,
      admin,
      endpoints,
      alerts,
      silences,
      config: () => (applier.config ?? config).alertmanager,
      configText: () => (applier.config ?? config).prometheus.shownYaml,
      ruleGroups: () =>
        (applier.config ?? config).ruleGroups.map(({ file, name }) => ruleGroupKey(file, name)),
      externalUrl,
      scrapePools: () => (applier.config ?? config).prometheus.scrapeConfigs.map(({ jobName }) => jobName),
    };
  }

  /** Of targets, and of the Alertmanagers of others. */
  #discover(
    cluster: ClusterNode,
    link: NodeLink,
  ): { discovery: DiscoveryManager; endpoints: AlertmanagerEndpoints } {
    const registry = this.#registry;
    const system = this.#system;
    const deps = { ...this.#deps, version, metrics: createDiscoveryMetrics(registry) };
    const own = (): string | undefined => ownAlertmanager(cluster, this.#web);
    const shared = new SharedDiscoveries(system, link, deps);
    cluster.subscribe({ onTable: (table) => shared.setTable(table) });
    return {
      discovery: new DiscoveryManager(system, this.#workers, deps, undefined, shared.create),
      endpoints: new AlertmanagerEndpoints(own, { system, registry, discovery: deps }),
    };
  }

  #makeRules(link: NodeLink, sources: RuleSources, sendAlerts: AlertSink): RuleManager {
    const { clock, log } = this.#deps;
    return new RuleManager({
      system: this.#system,
      link,
      log,
      groups: {
        query: (expr, timeMs, signal, group) => sources.query(expr, timeMs, signal, group),
        append: (batch) => sources.append(batch),
        readSeries: (matchers, fromMs, toMs) => sources.read(matchers, fromMs, toMs),
        sendAlerts,
        clock,
        log,
        metrics: createRuleMetrics(this.#registry),
      },
    });
  }

  #makeRemoteBackend(): NodeRemoteBackend {
    const { enableFeatures: features, queryLookbackDeltaMs: lookbackMs } = this.#flags;
    return new NodeRemoteBackend({
      workers: this.#workers,
      features,
      partialResponse: this.#flags.queryPartialResponse,
      isTablePresent: async () => (await this.#parts?.queries.isTablePresent()) === true,
      limits: {
        readSamplesMax: this.#flags.remoteReadSampleLimit,
        readsMax: this.#flags.remoteReadConcurrentLimit,
        frameBytesMax: this.#flags.remoteReadMaxBytesInFrame,
        lookbackMs,
      },
      config: () => this.#applier?.config?.prometheus,
      clock: this.#deps.clock,
      registry: this.#registry,
    });
  }

  /** Loaded when somebody wants traces. */
  readonly #openExporter = async (config: TracingConfig): Promise<SpanExporter> => {
    const { openExporter } = await import('../tracing/export.ts');
    const { nodeId } = this.#settings;
    const resource = {
      'service.name': 'torchring',
      'service.version': version,
      'service.instance.id': nodeId,
    };
    return openExporter(config, { resource, version });
  };

  #queryService(cluster: ClusterNode): QueryService {
    const table = new PresentTable(cluster, this.#deps.clock);
    return new QueryService({
      // Without a table there is no answer anyway.
      ready: (withinMs) => (cluster.readyForService ? table.ready(withinMs) : Promise.resolve(true)),
      workers: this.#workers,
      concurrencyMax: this.#flags.queryMaxConcurrency,
      clock: this.#deps.clock,
      metrics: this.#queryMetrics,
      onDone: (record) => this.#queryLog.write(record),
      tracer: this.#tracing,
    });
  }

  #makeBackend(): NodeBackend {
    return new NodeBackend({
      parts: () => this.#parts,
      clusterName: this.#flags.clusterName,
      clock: this.#deps.clock,
      workers: this.#workers,
      limits: this.#settings.limits,
      flags: this.#flags.flagTexts,
      retentionText: formatDuration(this.#flags.retentionTimeMs),
      startedAtMs: this.#startedAtMs,
      features: featureList(this.#flags),
      countsSteps: countsSteps(this.#flags.enableFeatures),
      partialResponse: this.#flags.queryPartialResponse,
      notifications: this.#notifications,
      configStatus: () => this.#reloader.status,
      isReady: () => this.isReady,
      metrics: () => ownMetrics(this.#registry, this.#workers, this.#deps.log),
      reload: () => this.reload(),
      quit: () => this.#onQuit(),
      remote: this.#makeRemoteBackend(),
    });
  }

  #listen(address: string, mount: (app: FastifyInstance) => Promise<void>): Promise<HttpListener> {
    const { webReadTimeoutMs: readTimeoutMs, webMaxConnections: connectionsMax } = this.#flags;
    return listen(address, mount, { settings: this.#web, limits: { readTimeoutMs, connectionsMax } });
  }

  async #mountPrometheus(app: FastifyInstance): Promise<void> {
    const prefix = routePrefix(this.#flags.webRoutePrefix, this.#flags.webExternalUrl);
    await app.register(prometheusApi, {
      backend: this.#backend,
      clock: this.#deps.clock,
      registry: this.#registry,
      remoteWrite: {
        isEnabled: this.#flags.webEnableRemoteWriteReceiver,
        acceptedMessages: this.#flags.webRemoteWriteMessages,
      },
      otlp: { isEnabled: this.#flags.webEnableOtlpReceiver },
      isLifecycleEnabled: this.#flags.webEnableLifecycle,
      isAdminEnabled: this.#flags.webEnableAdminApi,
      corsOrigin: AnchoredRegex.compile(this.#flags.webCorsOrigin),
      ...(prefix === '' ? {} : { prefix }),
    });
    await this.#mountAlertmanager(app, `${prefix}/alertmanager`);
  }

  async #mountAlertmanager(app: FastifyInstance, prefix: string): Promise<void> {
    const options = { backend: this.#alertmanagerBackend, metrics: () => this.#backend.metrics() };
    await app.register(alertmanagerApi, { ...options, ...(prefix === '' ? {} : { prefix }) });
  }

  async #apply(config: LoadedConfig): Promise<void> {
    await this.#applier?.apply(config);
    this.#cluster?.setConfigHash(config.hash);
  }

  /** Reads the configuration again. Rejects with what is wrong; the old one goes on then. */
  reload(): Promise<void> {
    return this.#reloader.reload();
  }

  /** Leaves the cluster in order and closes everything; once, however often it is called. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopInOrder();
    return this.#stopping;
  }

  async #stopInOrder(): Promise<void> {
    this.#notifications.add(notificationTexts.stopping);
    this.#reloader.stop();
    await this.#closeListeners();
    this.#applier?.stop();
    this.#stopFollowing();
    await this.#cluster?.leave();
    await this.#web.passwords.close();
    if (await this.#threads?.stop(stopDeadlineMs)) this.#power.clear();
    await this.#system.shutdown(stopDeadlineMs);
    await this.#queryLog.close();
    await this.#tracing.stop();
  }

  /** No new requests; those under way may finish, but not keep the node from leaving the cluster. */
  async #closeListeners(): Promise<void> {
    const closed = new AbortController();
    const closing = Promise.all(this.#listeners.map((listener) => listener.close()));
    const late = delay(this.#deps.clock, requestsDeadlineMs, closed.signal).catch(() => undefined);
    try {
      await Promise.race([closing, late]);
    } finally {
      closed.abort();
    }
  }

  #externalUrl(): string {
    const given = this.#flags.webExternalUrl.replace(/\/+$/, '');
    if (given !== '' && !given.startsWith('/')) return given;
    const { host, port } = hostAndPort(this.#listeners[0]?.address ?? ':9090');
    return `${this.#web.scheme}://${isUnspecified(host) ? hostname() : host}:${port}`;
  }

  #clusterOptions(config: LoadedConfig): ClusterOptions {
    const flags = this.#flags;
    return {
      nodeId: this.#settings.nodeId,
      clusterName: flags.clusterName,
      secret: readSecret(flags.clusterSecretFile),
      listenAddress: flags.clusterListenAddress,
      advertiseAddress: flags.clusterAdvertiseAddress === '' ? undefined : flags.clusterAdvertiseAddress,
      httpAddress: this.#reachable(this.#listeners[0]?.address ?? ':9090'),
      alertmanagerAddress: this.#reachable(flags.alertmanagerListenAddress),
      zone: flags.nodeZone,
      role: flags.clusterRole,
      copies: flags.clusterReplicationFactor,
      version,
      configHash: config.hash,
      join: flags.clusterJoin,
      expect: flags.clusterExpect,
      shards: this.#settings.layout.shards,
      dataPath: join(this.#settings.dataPath, 'control'),
      hasLostPower: this.#power.hasLostPower(),
      tls: tlsFiles(flags),
    };
  }

  /** An address to tell others: the host's name where the listener takes all addresses. */
  #reachable(address: string): string {
    const { host, port } = hostAndPort(address);
    return `${isUnspecified(host) ? hostname() : host}:${port}`;
  }
}

const isUnspecified = (host: string): boolean => host === '' || host === '0.0.0.0' || host === '::';

/** Where the leader's Alertmanager takes alerts. */
function ownAlertmanager(
  cluster: Pick<ClusterNode, 'leader' | 'member'>,
  { scheme }: WebSettings,
): string | undefined {
  const leader = cluster.leader();
  const address = leader === undefined ? undefined : cluster.member(leader)?.meta.alertmanagerAddress;
  return address === undefined ? undefined : `${scheme}://${address}/api/v2/alerts`;
}
