/** Assembles a shard worker: replays its stores, starts its actors and listens at `/worker`. */

import {
  controlName,
  fetchKind,
  handleReadingsCall,
  handleRemoteCalls,
  handleScrapeCalls,
  handleWorkerCalls,
  PeerRequests,
  RemoteStorage,
  RuleGroups,
  RuleSources,
  type RuleSupportMessage,
  ruleSupportName,
  SeriesLimiter,
  startScraping,
  TableCheck,
  workerName,
  workerProps,
  writerNotes,
} from '../../actors/index.ts';
import type { createHttpClient } from '../../collect/scrape/index.ts';
import {
  type Clock,
  type Logger,
  type MemoryClass,
  type MemoryUse,
  NodeClock,
  type Random,
  Registry,
  reclaimRoomFor,
  unlimitedMemory,
} from '../../lib/base/index.ts';
import { CallHandlers, callThread } from '../../lib/calls/index.ts';
import type { KnownGap } from '../../lib/model/index.ts';
import type { ListenerOptions, openListener as OpenListener, OpenPorts, Serve } from '../../lib/rpc/index.ts';
import {
  type ActorRef,
  ActorSystem,
  connectThread,
  type LinkPort,
  type ThreadLink,
} from '../../lib/runtime/index.ts';
import { Tracing } from '../../lib/tracing/index.ts';
import { selectSeries } from '../../query/distributed/index.ts';
import { handleExploreCall } from '../../query/explore/index.ts';
import { Engine, type EngineFeatures } from '../../query/promql/index.ts';
import {
  type AskingQuery,
  createQueryCache,
  Executions,
  handleQueryCalls,
  Lookups,
  Queries,
  type QueryLimits,
  RemoteReplicas,
  ShardsView,
} from '../../query/serving/index.ts';
import { handleSizesCall } from '../../services/capacity/index.ts';
import { handleDashboardCall } from '../../services/dashboards/index.ts';
import {
  type ResourceUse,
  serveWorkerHealth,
  systemUse,
  type WorkByKind,
} from '../../services/health/index.ts';
import {
  type BucketAccess,
  type BucketSettings,
  handleBucketCalls,
  WorkerBucket,
} from '../../storage/bucket/index.ts';
import {
  handleIngestCalls,
  heldNotes,
  PartWriter,
  ReceivedWrites,
  Router,
  reportCacheBytes,
  type SelectFromCluster,
} from '../../storage/ingest/index.ts';
import {
  AntiEntropy,
  FollowedShards,
  Handoff,
  handleReplicationCalls,
  Moves,
  Replication,
  startRepair,
  TransferGuard,
} from '../../storage/replication/index.ts';
import {
  ClusterView,
  type ControlMessage,
  commitGapCall,
  DeletionFence,
  HostedShards,
  handleShardCalls,
  PeerChannel,
  ShardSplitter,
  type StoreLayout,
  WorkerConnections,
} from '../../storage/shards/index.ts';
import { handleTransferCall } from '../../storage/transfer/index.ts';
import {
  type BlockCopy,
  DiskStoreFiles,
  type EngineName,
  engineNamed,
  type FsyncPolicy,
  type OpenEngine,
  type ShardReader,
  type StoreFiles,
  type StoreSettings,
} from '../../storage/tsdb/index.ts';
import type { LedgerTable } from '../read_ledger.ts';
import { guardMemory, maintainMemory, slackOf } from './memory_guard.ts';

/** A worker's startup settings; survives a structured clone. */
export interface WorkerSettings {
  readonly nodeId: string;
  readonly clusterName: string;
  readonly version: string;
  readonly dataPath: string;
  readonly layout: StoreLayout;
  readonly storage: StoreSettings;
  readonly bucket?: BucketSettings | undefined;
  readonly fsync: FsyncPolicy;
  /** New samples are refused below this much free disk space; 0 or absent selects the default. */
  readonly minFreeBytes?: number;
  /** The engine of the stores; LevelDB unless told otherwise. */
  readonly engine?: EngineName;
  /** The number of replicas that must have a sample before it is acknowledged. Default 1. */
  readonly minInSync?: number;
  readonly limits: QueryLimits;
  /** The size of the range query cache; the default 0 disables it. */
  readonly queryCacheBytes?: number;
  readonly blockCacheBytes?: number;
  /** The limit of the whole process. Default: none. */
  readonly memoryLimitBytes?: number;
  readonly isMemoryShared?: boolean;
  /** What the reads of all threads have reserved. Absent: each thread sees only its own. */
  readonly readLedger?: LedgerTable;
  /** The listener for streams from other nodes' workers; absent if there is none. */
  readonly listener?: ListenerOptions;
  readonly features: EngineFeatures;
}

export interface WorkerDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** In place of the engine that the settings name. */
  readonly openEngine?: OpenEngine;
  /** In place of the files on the disk. */
  readonly storeFiles?: (path: string) => StoreFiles;
  /** Stops this worker and starts another. Without it, a damaged store is repaired at the next start. */
  readonly onRepairNeeded?: () => void;
  /** Replaces the stream listener and its connections. */
  readonly openListener?: typeof OpenListener;
  readonly bucketAccess?: BucketAccess;
  /** In place of MessagePorts. */
  readonly openPorts?: OpenPorts;
  /** In place of the thread's real use. */
  readonly use?: ResourceUse;
  /** In place of connections to targets. */
  readonly createClient?: typeof createHttpClient;
}

const callHandlers = [
  handleShardCalls,
  handleIngestCalls,
  handleReplicationCalls,
  handleBucketCalls,
  handleTransferCall,
  handleQueryCalls,
  handleExploreCall,
  handleDashboardCall,
  handleScrapeCalls,
  handleRemoteCalls,
  handleWorkerCalls,
  handleSizesCall,
  handleReadingsCall,
];

const shutdownDeadlineMs = 5_000;
/** How long a stop waits for the trace collector. */
const lastSpansMs = 2_000;

/** Resolves, when every shard is replayed, with the function that stops the worker. Rejects with StoreError. */
export async function startWorker(
  index: number,
  settings: WorkerSettings,
  link: LinkPort,
  deps: WorkerDeps,
): Promise<() => Promise<void>> {
  const clock = new NodeClock(deps.clock);
  const { random, log } = deps;
  const registry = new Registry();
  const onEscalated = restarter(deps);
  const system = new ActorSystem({ clock, random, registry, log, name: `worker-${index}`, onEscalated });
  const thread = connectThread(system, link, 'control');
  const control = thread.remoteRef<ControlMessage>(`/${controlName}`);
  const { layout, nodeId, version, limits, features, minInSync } = settings;
  const { timeoutMs: queryTimeoutMs, memoryMax = 0 } = limits;
  const view = new ClusterView(nodeId, layout.shards, clock);
  const { reads, memory, reserve, quotas, scrapeMemory } = guardMemory(index, view, settings, {
    clock,
    log,
    registry,
  });
  const hosted = await HostedShards.open(
    { ...settings, workerIndex: index, reserve, quotas, ...diskAccess(settings, deps) },
    { clock, log, registry },
  );
  const tracer = new Tracing({ nodeId, version, log, registry });
  const calls = new CallHandlers(clock);
  const reportGap = (gap: KnownGap) =>
    void control.tellWhenRoom({ type: 'gapFound', gap }).catch(() => undefined);
  const commitGap = (gap: KnownGap) => callThread(control, commitGapCall, gap);
  const shared = { calls, control, clock, random, log, registry, tracer, reportGap, commitGap };
  const bucket = await WorkerBucket.open(index, settings, { ...deps, ...shared, view, hosted });
  const connections = new WorkerConnections(view, {
    ...deps,
    ...shared,
    index,
    layout,
    listener: settings.listener,
    serve: (request, context) => serve(request, context),
  });
  const peers = new PeerChannel(view, connections, tracer);
  const replicasFor = (deadlineMs: number, query?: AskingQuery): RemoteReplicas =>
    new RemoteReplicas({ view, hosted, clock, peers }, deadlineMs, query);
  const engine = new Engine({ limits, features, clock, memory: reads });
  const [select, totals] = [selector(replicasFor, engine), totalsDeps(view, thread, shared)];
  const router = new Router(view, hosted, peers, clock, select, minInSync, log, totals);
  const moves = new Moves(view, hosted, shared);
  const notesOf = (store: ShardReader) => remoteStorage.handoffNotes(store).concat(ingestNotes(store));
  const unlistedFromMs = (): number => parts.repair.unlisted.fromMs;
  const handOver: Handoff = new Handoff(view, hosted, router, {
    ...shared,
    peers,
    moves,
    queryTimeoutMs,
    notesOf,
    unlistedFromMs,
  });
  const sharding = { ...shared, view, hosted, peers, shareBlock: blockSharer(view, hosted, handOver) };
  const spareBytes = (work: MemoryClass): number =>
    Math.max(0, reclaimRoomFor(work, memory ?? unlimitedMemory)) / layout.workers;
  const replication = new Replication(view, hosted, {
    ...sharding,
    system,
    moves,
    spareBytes,
    onAhead: handOver.offer,
    onHandedOff: (shard): void => parts.staleness.received(shard),
  });
  const antiEntropy = new AntiEntropy({ ...sharding, router });
  const cache = createQueryCache((settings.queryCacheBytes ?? 0) / layout.workers, shared);
  if (memory !== undefined) memory.slack = slackOf(hosted, cache, layout.workers);
  const parts = {
    connections,
    peers,
    replication,
    antiEntropy,
    moves,
    bucket,
    splitter: new ShardSplitter({ ...shared, view, hosted, replication }),
    repair: startRepair(index, settings, { ...deps, ...sharding, antiEntropy, bucket }),
    view,
    hosted,
    router,
    ...receiveWrites({ ...sharding, router }, memory, settings),
    handOver,
    deletionFence: new DeletionFence(view, hosted, clock),
    isTableCurrent: totals.isTableCurrent,
    ...startScraping({ scrapeMemory, ...deps, ...sharding, system, router, replicasFor, engine }, settings),
    queries: new Queries(engine, replicasFor, { clock, cache }),
    lookups: new Lookups({ replicasFor, engine, memoryMax }),
    whenServing: <T>(read: () => Promise<T>): Promise<T> =>
      parts.repair.losses.whenServing(() => parts.deletionFence.pass(read)),
    ...shared,
  };
  hosted.doubtOf = (shard) => parts.deletionFence.doubtOf(shard);
  const serve: Serve = servePeers({
    ...parts,
    guard: new TransferGuard({ ...settings, ...parts, memory }),
    engine,
  });
  const remoteStorage: RemoteStorage = startRemoteStorage(parts, settings);
  const rules = startRules({ ...parts, engine, tableCheck: totals.tableCheck }, settings, system, thread);
  const limiter = new SeriesLimiter(index, settings, { ...parts, quotas });
  const all = { ...parts, remoteStorage, rules, limiter, replicasFor, engine, memoryMax };
  serveWorkerHealth(deps.use ?? systemUse, { ...parts, outside: outsideWork(all) });
  for (const register of callHandlers) register(all);
  system.spawn(workerProps(all), workerName);
  const stoppable = [remoteStorage, parts.repair, connections, handOver, router, replication, antiEntropy];
  const upkeep = maintainMemory(memory, settings, shared);
  return async () => {
    for (const part of [...stoppable, upkeep, bucket, parts.splitter]) part.stop();
    await system.shutdown(shutdownDeadlineMs);
    await Promise.all([hosted.close(), sendLastSpans(tracer, clock)]);
  };
}

function outsideWork({ remoteStorage, bucket }: Parts & { remoteStorage: RemoteStorage }): WorkByKind {
  return { remoteWrite: remoteStorage, bucket: bucket.outside };
}

/** Rules and bulk reads share the table check. */
function totalsDeps(
  view: ClusterView,
  thread: ThreadLink,
  { clock, reportGap }: { clock: Clock; reportGap: (gap: KnownGap) => void },
) {
  const tableCheck = new TableCheck({ view, clock, support: thread.remoteRef(`/${ruleSupportName}`) });
  return { reportGap, tableCheck, isTableCurrent: () => tableCheck.isCurrent() };
}

/** A write waits for these reads, so they end before its attempt does. */
function selector(replicasFor: (deadlineMs: number) => RemoteReplicas, engine: Engine): SelectFromCluster {
  const limits = { timeoutMs: 4_000, memoryMax: 256 * 2 ** 20, isEssential: true };
  return (matchers, fromMs, toMs) => {
    const request = { matchers, fromMs, toMs, stepMs: 0 };
    const { signal } = new AbortController();
    return selectSeries(replicasFor(limits.timeoutMs), request, limits, engine.budgetFor(signal, limits));
  };
}

/** A block reaches the in-sync replicas through the shard's owner. */
function blockSharer(view: ClusterView, hosted: HostedShards, handoff: Handoff) {
  return (shard: number, copy: BlockCopy): Promise<void> =>
    view.owns(shard) ? hosted.change(shard, { type: 'shareBlock', copy }) : handoff.handOffBlock(shard, copy);
}

/** A shard whose actor has given up needs its WAL replayed. All shards of a store may give up at once. */
function restarter({ onRepairNeeded }: WorkerDeps): (path: string) => void {
  let isRestarting = false;
  return (path) => {
    if (isRestarting || !path.startsWith('/shard-')) return;
    isRestarting = true;
    onRepairNeeded?.();
  };
}

function receiveWrites(
  parts: Pick<Parts, 'view' | 'router' | 'clock' | 'registry' | 'log'>,
  use: MemoryUse | undefined,
  { layout: { workers } }: WorkerSettings,
) {
  const memory = use && { use, workers };
  const partWriter = new PartWriter({ ...parts, memory });
  const received = new ReceivedWrites(parts.view, parts.router, parts.clock, memory);
  reportCacheBytes(parts.registry, [partWriter.decoders, received.refs]);
  return { partWriter, received };
}

function servePeers(
  parts: Parts &
    ReturnType<typeof receiveWrites> & {
      readonly control: ActorRef<ControlMessage>;
      readonly peers: PeerChannel;
      readonly guard: TransferGuard;
      readonly engine: Engine;
    },
): Serve {
  const { view, hosted, antiEntropy } = parts;
  const followed = new FollowedShards(view, hosted, parts);
  const requests = new PeerRequests({
    ...parts,
    executions: new Executions({ ...parts, open: (shards) => ShardsView.of(hosted.readable(shards)) }),
    replicate: (frames) => followed.take(frames),
    probe: (request, splits) => followed.probe(request, splits),
    compare: (request) => antiEntropy.answer(request),
  });
  // A fetch touches no shard, so any worker serves it, with or without a quorum.
  return (request, context) =>
    request.kind === fetchKind
      ? parts.scrapes.fetches.serve(request.payload, context.signal)
      : requests.serve(request, context);
}

function sendLastSpans(tracer: Tracing, clock: Clock): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = clock.after(lastSpansMs, resolve);
  return Promise.race([tracer.stop(), promise]).finally(() => timer.cancel());
}

type Parts = Omit<Parameters<typeof workerProps>[0], 'remoteStorage' | 'rules' | 'limiter'>;

function startRules(
  parts: Parts & {
    readonly engine: Engine;
    readonly tableCheck: TableCheck;
    readonly reportGap: (gap: KnownGap) => void;
  },
  { nodeId, limits }: WorkerSettings,
  system: ActorSystem,
  thread: ThreadLink,
): RuleGroups {
  const support = thread.remoteRef<RuleSupportMessage>(`/${ruleSupportName}`);
  const sources = new RuleSources({ ...parts, support, limits });
  return new RuleGroups({ ...parts, nodeId, system, support, sources });
}

function startRemoteStorage(parts: Parts, { layout: { workers }, version }: WorkerSettings): RemoteStorage {
  const remoteStorage = new RemoteStorage({
    ...parts,
    readers: [parts.queries, parts.lookups],
    workers,
    version,
  });
  parts.hosted.onOpened = (shard) => {
    parts.bucket.attach(shard);
    remoteStorage.reconcile();
  };
  return remoteStorage;
}

function diskAccess(
  { engine = 'level' }: WorkerSettings,
  deps: WorkerDeps,
): Required<Pick<WorkerDeps, 'openEngine' | 'storeFiles'>> {
  const { openEngine = engineNamed(engine), storeFiles = (path) => new DiskStoreFiles(path, engine) } = deps;
  return { openEngine, storeFiles };
}

const ingestNotes = (store: ShardReader) => [...writerNotes(store), ...heldNotes(store)];
