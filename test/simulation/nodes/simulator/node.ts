/**
 * A node of the virtual cluster. It runs the product's wiring (src/node/wiring); the simulator supplies time, randomness,
 * threads, sockets and the disk.
 */

import {
  type LocalWorkers,
  metricsCall,
  type WorkerMessage,
  workerName,
} from '../../../../src/actors/index.ts';
import { type ClusterNode, startCluster } from '../../../../src/cluster/cluster_node.ts';
import {
  type ClusterOptions,
  emptyTable,
  gapsIn,
  identityOf,
  type ShardTable,
} from '../../../../src/cluster/index.ts';
import { decodeSeries } from '../../../../src/formats/series/index.ts';
import {
  CodedError,
  delay,
  type Logger,
  type Random,
  Registry,
  seededRandom,
  within,
} from '../../../../src/lib/base/index.ts';
import { callThread } from '../../../../src/lib/calls/index.ts';
import {
  encodeWriteBatch,
  type KnownGap,
  type SeriesColumns,
  type SeriesScope,
  StaleTableError,
  type WriteBatch,
} from '../../../../src/lib/model/index.ts';
import { ChannelClient, type OpenPorts } from '../../../../src/lib/rpc/index.ts';
import { type ActorSystem, connectThread } from '../../../../src/lib/runtime/index.ts';
import { transferBackend } from '../../../../src/node/backends/transfer_backend.ts';
import { bucketSettings } from '../../../../src/node/flags/bucket_flags.ts';
import type { WorkerSettings } from '../../../../src/node/index.ts';
import { clusterState } from '../../../../src/node/peers/cluster_state.ts';
import { type ClusterContext, createContext } from '../../../../src/node/wiring/context.ts';
import { requestsDeadlineMs } from '../../../../src/node/wiring/http.ts';
import { remoteBackend } from '../../../../src/node/wiring/remote.ts';
import { type NodeServices, startServices } from '../../../../src/node/wiring/services.ts';
import { startWorker } from '../../../../src/node/worker/start_worker.ts';
import { ExecuteKind, encodeSelect } from '../../../../src/query/distributed/payload.ts';
import { openResponse } from '../../../../src/query/distributed/response.ts';
import type { EvaluationRange } from '../../../../src/query/promql/index.ts';
import type { RemoteBackend } from '../../../../src/server/api/index.ts';
import type { ResourceUse } from '../../../../src/services/health/index.ts';
import { ingestCall } from '../../../../src/storage/ingest/index.ts';
import type { IngestOutcome } from '../../../../src/storage/ingest/ingest_outcome.ts';
import { noTableError } from '../../../../src/storage/shards/index.ts';
import type { ApiResponse } from '../../../compatibility/peers/compare.ts';
import type { Series } from '../../../stress/replication/client.ts';
import type { VirtualBucket } from './bucket.ts';
import { type VirtualConfig, virtualFlags, virtualSource } from './config.ts';
import { startConfig, type VirtualConfigServices } from './config_services.ts';
import { VirtualDisk } from './disk.ts';
import { type Hardware, virtualMachine } from './hardware.ts';
import { virtualPorts } from './ports.ts';
import { realClientsOf } from './real_clients.ts';
import type { VirtualStreams } from './streams.ts';
import type { VirtualTargets } from './targets.ts';
import type { VirtualTransports } from './transport.ts';
import { VirtualProcess, type World } from './world.ts';

/** One run of the node's process. */
interface Life {
  readonly process: VirtualProcess;
  readonly cluster: ClusterNode;
  readonly workers: LocalWorkers;
  readonly registry: Registry;
  readonly services: NodeServices;
  readonly files: VirtualConfigServices;
  readonly transfer: ReturnType<typeof transferBackend>;
  readonly remote: RemoteBackend;
  readonly restartWorker: (index: number) => Promise<void>;
  readonly stop: () => Promise<void>;
}

export interface NodeShape extends VirtualConfig {
  /** Default 1. */
  readonly workers?: number;
  /** By node ID. */
  readonly hardware?: Readonly<Record<string, Hardware>>;
  readonly engine?: Partial<Pick<WorkerSettings, 'limits' | 'features' | 'queryCacheBytes'>>;
}

export interface NodeParts {
  readonly world: World;
  readonly transports: VirtualTransports;
  readonly lines: VirtualStreams;
  readonly bucket: VirtualBucket;
  readonly targets: VirtualTargets;
  readonly log: (line: string) => void;
  /** Called with each committed table that the node uses. */
  readonly onTable: (table: ShardTable) => void;
  readonly onGap: (gap: KnownGap) => void;
}

interface Deps {
  readonly clock: VirtualProcess;
  readonly random: Random;
  readonly log: Logger;
}

interface Metric {
  readonly name: string;
  readonly values: readonly { readonly value: number }[];
}

/** How long a check waits for an outage of the bucket to end. */
const bucketWaitMs = 90_000;
const askMs = 20_000;

export class VirtualNode {
  readonly id: string;
  readonly #options: ClusterOptions;
  readonly #settings: WorkerSettings;
  #config: VirtualConfig;
  readonly #hardware: Hardware | undefined;
  readonly #parts: NodeParts;
  disk: VirtualDisk;
  /** How far the machine's wall clock is ahead. */
  clockOffsetMs = 0;
  owesLossReport = false;
  /** From the loss of its disk until it has a committed table again. */
  owesDiskReport = false;
  /** The workers of the latest start. */
  readonly threads: VirtualProcess[] = [];
  #life: Life | undefined;
  readonly #requests = new Set<Promise<unknown>>();
  /** When it last regained a quorum, on the monotonic clock. */
  #thawedMs = Number.NEGATIVE_INFINITY;

  constructor(
    options: ClusterOptions,
    { workers = 1, engine, hardware, ...config }: NodeShape,
    parts: NodeParts,
  ) {
    this.id = options.nodeId;
    this.#options = options;
    this.#settings = { ...settingsOf(options, this.isWitness ? 0 : workers), ...engine };
    this.#config = config;
    this.#hardware = hardware?.[this.id];
    this.#parts = parts;
    this.disk = this.#newDisk();
  }

  get isWitness(): boolean {
    return this.#options.role === 'witness';
  }

  get process(): VirtualProcess | undefined {
    return this.#life?.process;
  }

  /** As `/-/ready`. */
  get isReady(): boolean {
    return this.cluster?.shards.readyForService === true && this.cluster.health.servesClients;
  }

  get isPaused(): boolean {
    return this.#life?.process.isPaused === true;
  }

  /** Undefined while it does not run. */
  get cluster(): ClusterNode | undefined {
    return this.#life?.cluster;
  }

  /** Undefined while the node is down. */
  get services(): NodeServices | undefined {
    return this.#life?.services;
  }

  /** Whether it has been without a quorum at any time since then, on the monotonic clock. */
  wasFrozenSince(sinceMs: number): boolean {
    return this.cluster?.raft.lacksQuorum === true || this.#thawedMs >= sinceMs;
  }

  // ---- Starting and stopping

  /** `replayMs` is how long the replay of the WAL seems to take. */
  async start(replayMs = 0): Promise<void> {
    const { world, transports, targets } = this.#parts;
    const clock = new VirtualProcess(world, () => this.clockOffsetMs);
    const deps = { clock, random: this.#newRandom(), log: this.#logger() };
    const { layout } = this.#settings;
    const registry = new Registry();
    const flags = virtualFlags(this.#options, this.#config);
    const context = createContext({
      ...deps,
      registry,
      flags,
      settings: this.#settings,
      openPorts: () => virtualPorts(world, clock),
    });
    const { system, workers } = context;
    const stops: (() => Promise<void>)[] = [];
    for (let i = 0; i < layout.workers; i++) stops.push(await this.#startWorker(i, system, workers, deps));
    const options = {
      ...this.#options,
      copies: flags.clusterReplicationFactor,
      zone: flags.nodeZone,
      isDemotionOn: flags.clusterDemotion,
      ...(flags.clusterHoldVersion && { holdsVersion: true }),
      minInSync: flags.clusterMinInSync,
      ...(this.#config.flags?.['cluster.replace-after'] && { replaceAfterMs: flags.clusterReplaceAfterMs }),
      lostPowerSinceMs: this.disk.lostPowerSinceMs,
    };
    this.disk.lostPowerSinceMs = undefined;
    const cluster = await startCluster(options, {
      ...deps,
      registry,
      storage: this.disk.controlOf(clock),
      ...(replayMs > 0 && { ready: delay(clock, replayMs) }),
      openTransport: async ({ listenAddress }, handlers) =>
        transports.open({ id: this.id, process: clock }, listenAddress, handlers),
    });
    const take = async (bytes: number): Promise<void> => {
      world.bytes.moved += bytes;
      world.bytes.moving += bytes;
      await delay(clock, world.stream(`copies ${this.id}`).between(0, world.pace.copyMs));
      world.bytes.moving -= bytes;
    };
    const services = startServices({
      ...context,
      cluster,
      moves: { take },
      machine: virtualMachine(this.id, this.#hardware),
      use: this.#useOf(clock),
      files: this.disk.controlFilesOf(clock),
      externalUrl: `http://${this.id}:9090`,
      notify: this.#config.hasRealNotifiers ? undefined : this.#notifier(clock),
      createDiscovery: this.#config.discoveryOf?.(this.id),
      web: { scheme: 'http' },
    });
    const stopObserving = this.#observe(cluster);
    const atStart = this.#config;
    const source = virtualSource(targets, () => this.#config);
    const files = await startConfig(context, services, {
      ...atStart,
      source,
      disk: this.disk,
      isWitness: this.isWitness,
    });
    const node = {
      ...context,
      services: () => services,
      config: () => services.applier.config ?? files.first,
    };
    const [transfer, remote] = [transferBackend(node), remoteBackend(node)];
    const stop = async (): Promise<void> => {
      stopObserving();
      await files.stop();
      await services.stop();
      await cluster.leave();
      await Promise.all(stops.map((stopWorker) => stopWorker()));
    };
    const restartWorker = async (index: number): Promise<void> => {
      stops[index] = await this.#startWorker(index, system, workers, deps);
      services.applier.tellAll(workers.get(index));
    };
    this.#life = {
      process: clock,
      cluster,
      workers,
      registry,
      services,
      files,
      transfer,
      remote,
      restartWorker,
      stop,
    };
    this.#parts.log(`${this.id} starts`);
    if (this.#config !== atStart) await this.reload({});
  }

  #newRandom(): Random {
    return seededRandom(this.#parts.world.stream(`threads of ${this.id}`).random.below(2 ** 31));
  }

  async #startWorker(
    index: number,
    system: ActorSystem,
    workers: LocalWorkers,
    deps: Deps,
  ): Promise<() => Promise<void>> {
    const { world, lines, targets } = this.#parts;
    const host = { id: this.id, process: deps.clock.startThread() };
    const openPorts: OpenPorts = () => virtualPorts(world, host.process);
    const { port1: here, port2: there } = virtualPorts(world, deps.clock, host.process);
    const flags = virtualFlags(this.#options, this.#config);
    const ofFlags = { bucket: bucketSettings(flags), minInSync: flags.clusterMinInSync };
    const stop: () => Promise<void> = await startWorker(index, { ...this.#settings, ...ofFlags }, there, {
      ...deps,
      clock: host.process,
      random: this.#newRandom(),
      use: this.#useOf(host.process),
      openEngine: this.disk.engineOf(host.process),
      bucketAccess: {
        objects: this.#parts.bucket.clientOf(this.id, host.process),
        files: this.disk.bucketFilesOf(host.process),
      },
      storeFiles: (path) => this.disk.filesOf(path),
      onRepairNeeded: () => void stop().finally(() => host.process.hasEnded || this.crashWorker(index)),
      openPorts,
      openListener: async (_, listener) => lines.open(host, listener),
      createClient: this.#config.hasRealScrapeClients
        ? realClientsOf(host)
        : async () => targets.clientOf(host, world.egress),
    });
    await new Promise<void>((resolve) => deps.clock.enter(resolve));
    this.threads[index] = host.process;
    workers.set(
      index,
      connectThread(system, here, `worker-${index}`).remoteRef<WorkerMessage>(`/${workerName}`),
    );
    return () =>
      new Promise((resolve, reject) => {
        if (host.process.hasEnded) resolve();
        host.process.enter(() => void stop().then(resolve, reject));
      });
  }

  #notifier(clock: VirtualProcess): ClusterContext['notify'] {
    const chance = this.#parts.world.stream('receivers');
    return async (request, signal) => {
      await delay(clock, chance.between(1, 20));
      this.#config.onNotification?.(this.id, request);
      return delay(clock, this.#config.notificationMs ?? chance.between(1, 200), signal).then(
        () => undefined,
        () => ({ reason: 'contextCanceled', message: 'cancelled' }),
      );
    };
  }

  #useOf(thread: VirtualProcess): ResourceUse {
    return {
      cpuMs: () => thread.cpuMs,
      cpuWaitMs: () => thread.cpuWaitMs,
      writtenBytes: () => this.disk.bulkBytes,
    };
  }

  #observe(cluster: ClusterNode): () => void {
    const tell = (): void => {
      for (const gap of gapsIn(cluster.raft.keyed('feature').entries())) this.#parts.onGap(gap);
      if (cluster.shards.committed !== undefined) [this.owesLossReport, this.owesDiskReport] = [false, false];
      const state = clusterState(cluster, cluster.shards.table() ?? emptyTable(this.#options.shards));
      if (!state.isProvisional) this.#parts.onTable(state.table);
    };
    const onFrozen = (lacksQuorum: boolean): void => {
      this.#parts.log(`${this.id} ${lacksQuorum ? 'loses' : 'regains'} the quorum`);
      if (!lacksQuorum) this.#thawedMs = this.#parts.world.clock.monotonicMs();
      tell();
    };
    return cluster.events.subscribe({
      onTable: tell,
      onMembers: tell,
      onFrozen,
      onEntries: (space) => space === 'feature' && tell(),
    });
  }

  /** Changes the node's files, and does not reload them. */
  write(changes: VirtualConfig): void {
    this.#config = { ...this.#config, ...changes };
  }

  /** Changes the node's files. If it is running, it alone reads them, as with `--config.auto-reload`. */
  async reload(changes: VirtualConfig): Promise<void> {
    await this.offer(changes);
    await this.settle();
  }

  /** The first half of `reload`: the node votes with its files. */
  offer(changes: VirtualConfig): Promise<void> {
    this.write(changes);
    return this.#reloadStep(({ offer }) => offer());
  }

  /** The second half: the node applies the outcome of the ballots so far. */
  settle(): Promise<void> {
    return this.#reloadStep(({ settle }) => settle());
  }

  /** As `/-/reload`. Resolves with the text of its response. */
  requestReload(): Promise<string> {
    return this.#serve(({ files }) => files.reloadCluster());
  }

  async #reloadStep(step: (files: VirtualConfigServices) => Promise<void>): Promise<void> {
    const life = this.#life;
    if (life === undefined) return;
    await new Promise<unknown>((resolve, reject) => {
      life.process.onEnd(() => resolve(undefined));
      life.process.enter(() => void step(life.files).then(resolve, reject));
    }).catch(async (error: Error) => {
      // The operator sees that the reload failed because a worker crashed, and repeats it.
      if (!/connection to worker-\d+ is lost$/.test(error.message)) throw error;
      await delay(this.#parts.world.clock, 1_000);
      await this.#reloadStep(step);
    });
  }

  /** Ends the process at once, like SIGKILL. */
  kill(): void {
    this.#life?.process.end();
    this.#life = undefined;
  }

  /** Ends one worker, and starts another after `downMs`, as src/node/worker/worker_threads.ts does. */
  crashWorker(index: number, downMs = 200): void {
    const [life, thread] = [this.#life, this.threads[index]];
    if (life === undefined || thread === undefined || thread.hasEnded) return;
    thread.end();
    for (const port of thread.ports) port.close();
    life.process.enter(() => life.workers.set(index, undefined));
    life.process.after(downMs, () => void (this.#life === life && life.restartWorker(index)));
  }

  killContainer(): void {
    if (this.#life !== undefined) this.#life.process.hasLostAddress = true;
    this.kill();
  }

  cutPower(): void {
    if (this.#life !== undefined) this.#life.process.hasLostPower = true;
    this.kill();
    this.disk.cutPower();
    this.owesLossReport = true;
    this.#parts.log(`====== ${this.id} loses data`);
  }

  /** A clean stop. As a real node, it takes no new requests, and first lets those in flight finish. */
  async stop(): Promise<void> {
    const life = this.#life;
    this.#life = undefined;
    if (this.#requests.size > 0)
      await within(this.#parts.world.clock, requestsDeadlineMs, Promise.allSettled(this.#requests));
    await life?.stop();
    life?.process.end();
  }

  pause(): void {
    this.#life?.process.pause();
  }

  resume(): void {
    this.#life?.process.resume();
  }

  loseDisk(replacement: VirtualDisk = this.#newDisk()): void {
    this.kill();
    this.disk = replacement;
    this.owesDiskReport = true;
    this.#parts.log(`====== ${this.id} loses data`);
  }

  #newDisk(): VirtualDisk {
    const { world } = this.#parts;
    const disk = new VirtualDisk(world, world.stream(`disk ${this.id}`));
    disk.sizeBytes = this.#hardware?.diskBytes;
    return disk;
  }

  #logger(): Logger {
    const write = (fields: unknown, text?: string): void =>
      this.#parts.log(
        `${this.id} ${typeof fields === 'string' ? fields : `${text} ${JSON.stringify(fields)}`}`,
      );
    const warn = (fields: unknown, text?: string): void => {
      write(fields, text);
      this.#config.onWarning?.(this.id, text ?? String(fields));
    };
    const logger = { debug: () => undefined, info: write, warn, error: warn, child: () => logger };
    return logger as unknown as Logger;
  }

  // ---- Client requests. All reject if the node is down or not ready, or stops before it responds.

  #serve<T>(run: (life: Life) => Promise<T>): Promise<T> {
    const life = this.#life;
    const request = new Promise<T>((resolve, reject) => {
      const refuse = (): void => reject(new CodedError('unavailable', `${this.id} is away`));
      if (life?.cluster.shards.readyForService !== true) return refuse();
      const forget = life.process.onEnd(refuse);
      life.process.enter(() => void run(life).then(resolve, reject).finally(forget));
    });
    this.#requests.add(request);
    return request.finally(() => this.#requests.delete(request));
  }

  ingest(batch: WriteBatch): Promise<IngestOutcome> {
    return this.#serve(({ workers }) =>
      callThread(workers.next(), ingestCall, encodeWriteBatch(batch), { deadlineMs: askMs }),
    );
  }

  /** A remote write or OTLP request. */
  receive<T>(request: (backend: RemoteBackend) => Promise<T>): Promise<T> {
    return this.#serve(({ remote }) => request(remote));
  }

  use<T>(request: (services: NodeServices) => Promise<T>): Promise<T> {
    return this.#serve(({ services }) => request(services));
  }

  transfer(request: Uint8Array): Promise<Uint8Array> {
    return this.#serve(({ transfer }) => transfer(request, () => undefined));
  }

  /** Rejects with the query's error, too. */
  answer(expr: string, range: EvaluationRange, scope?: SeriesScope): Promise<ApiResponse> {
    return this.#serve(async ({ services: { queries } }) => {
      const spec = {
        expr,
        ...range,
        limits: this.#settings.limits,
        partialResponse: true,
        seriesMax: 0,
        ...(scope && { scope }),
      };
      const { data, warnings, infos } = await queries.query(spec, new AbortController().signal, {});
      return { status: 'success', data: JSON.parse(new TextDecoder().decode(data)), warnings, infos };
    });
  }

  /**
   * The series of an instant query; a vector becomes a matrix with one point. Undefined if the result has
   * warnings.
   */
  async query(expr: string, atMs: number): Promise<readonly Series[] | undefined> {
    const { data, warnings = [] } = await this.answer(expr, {
      startMs: atMs,
      endMs: atMs,
      stepMs: 1,
      instant: true,
    });
    if (warnings.length > 0) return undefined;
    const { result } = data as { result: readonly (Series & { value?: Series['values'][number] })[] };
    return result.map(({ metric, value, values }) => ({ metric, values: value ? [value] : values }));
  }

  /** Collects the control thread's metrics, as a scrape of the node does. */
  scrapeOwnMetrics(): Promise<string> {
    return this.#serve(({ registry }) => registry.metrics());
  }

  /** A counter without labels, of one worker. */
  counted(name: string, worker = 0): Promise<number> {
    return this.#serve(async ({ workers }) => {
      const metrics = await callThread(workers.get(worker), metricsCall, undefined, { deadlineMs: askMs });
      return (metrics as readonly Metric[]).find((one) => one.name === name)?.values[0]?.value ?? 0;
    });
  }

  /** All samples up to `toMs` in this node's replica of a shard, including staleness markers. */
  copyOf(shard: number, toMs: number, waitedMs = 0): Promise<readonly SeriesColumns[]> {
    return this.#serve(async ({ workers, process }) => {
      const splits = this.cluster?.shards.table()?.splits?.length ?? 0;
      const envelope = { tableVersion: Number.MAX_SAFE_INTEGER, deadlineMs: askMs };
      const payload = encodeSelect(envelope, { matchers: [], fromMs: 0, toMs }, 0);
      const client = new ChannelClient(workers.pipeTo(shard), {
        peer: this.id,
        clock: process,
        isLocal: true,
      });
      const request = { kind: ExecuteKind.Select, shards: [shard], payload, splits, deadlineMs: askMs };
      const responses = await client.request(request).finally(() => client.retire());
      try {
        const opened = responses.map((response) => openResponse(response));
        if (waitedMs > bucketWaitMs || !opened.some(({ unreadable }) => unreadable?.kind === 'bucket'))
          return opened.flatMap((one) => decodeSeries(one.payload));
      } catch (error) {
        // A query would retry too: the placement changed during the read, or the first table is on its way to the worker.
        const isPassing =
          error instanceof StaleTableError || (error as Error).message === noTableError().message;
        if (!isPassing || waitedMs > bucketWaitMs) throw error;
      }
      await delay(process, 1_000);
      return this.copyOf(shard, toMs, waitedMs + 1_000);
    });
  }
}

const settingsOf = (options: ClusterOptions, workers: number): WorkerSettings => ({
  nodeId: options.nodeId,
  clusterName: options.clusterName,
  version: options.version,
  dataPath: 'data',
  layout: { shards: options.shards, stores: Math.max(1, workers), workers },
  storage: {
    retentionMs: 100 * 365 * 86_400_000,
    retentionBytes: 0,
    outOfOrderWindowMs: 0,
    exemplarsMax: 10,
  },
  fsync: 'interval',
  limits: { samplesMax: 50_000_000, timeoutMs: askMs, lookbackMs: 300_000 },
  features: {},
  listener: { host: '', identity: identityOf(options) },
});
