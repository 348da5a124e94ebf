/**
 * The entry point of a shard worker: it dispatches every message from the control thread. Nothing long is awaited, so
 * a heavy query delays scrapes by one time slice at most. Mailbox: 4096 messages; when it is full,
 * senders retry or respond with 503.
 */

import { replayRules } from '../../alerts/replay/index.ts';
import type { Staleness } from '../../collect/staleness/index.ts';
import { CodedError, errorText, type Logger, type NodeClock, type Registry } from '../../lib/base/index.ts';
import type { CallHandlers, CallMessage } from '../../lib/calls/index.ts';
import { decodeWriteBatch } from '../../lib/model/index.ts';
import {
  type ActorContext,
  type ActorProps,
  type ActorRef,
  type Behavior,
  type ReplyTo,
  settle,
} from '../../lib/runtime/index.ts';
import type { Tracing } from '../../lib/tracing/index.ts';
import { explore } from '../../query/explore/index.ts';
import type { Lookups, Queries, ResponseMessage } from '../../query/serving/index.ts';
import type { WorkerBucket } from '../../storage/bucket/index.ts';
import type { IngestOutcome, Router } from '../../storage/ingest/index.ts';
import type { AntiEntropy, Handoff, Moves, Repair, Replication } from '../../storage/replication/index.ts';
import {
  actOnStores,
  actorErrorCodes,
  type ClusterState,
  type ClusterView,
  type DeletionBounds,
  type DeletionFence,
  type HostedShards,
  type ShardSplitter,
  type StoreAction,
  type WorkerConnections,
} from '../../storage/shards/index.ts';
import { WorkerTransfers } from '../../storage/transfer/index.ts';
import { type QueryMessage, queryProps } from '../query/query_actor.ts';
import type { RuleGroups } from '../rules/rule_groups.ts';
import type { ScrapeManager } from '../scrape/scrape_manager.ts';
import type { ReportFilter, ReportKind, ScrapeSettings, WorkerMessage } from './messages.ts';
import type { RemoteHandler } from './remote_handler.ts';
import type { RemoteStorage } from './remote_storage.ts';
import { reportOf } from './reports.ts';
import type { SeriesLimiter } from './series_limiter.ts';

const workerMailboxMax = 4096;
const maintenanceIntervalMs = 60_000;

export interface WorkerParts {
  readonly calls: CallHandlers;
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly deletionFence: DeletionFence;
  readonly splitter: ShardSplitter;
  readonly router: Router;
  readonly connections: WorkerConnections;
  readonly remote: RemoteHandler;
  readonly remoteStorage: RemoteStorage;
  readonly handOver: Handoff;
  readonly moves: Moves;
  readonly bucket: WorkerBucket;
  readonly limiter: SeriesLimiter;
  readonly repair: Repair;
  readonly replication: Replication;
  readonly antiEntropy: AntiEntropy;
  readonly scrapes: ScrapeManager;
  readonly staleness: Staleness;
  readonly rules: RuleGroups;
  readonly queries: Queries;
  readonly lookups: Lookups;
  readonly tracer: Tracing;
  readonly registry: Registry;
  readonly clock: NodeClock;
  readonly log: Logger;
}

type Message = WorkerMessage | { readonly type: 'maintain' };

class WorkerBehavior implements Behavior<Message> {
  readonly #parts: WorkerParts;
  readonly #running = new Map<number, ActorRef<QueryMessage>>();
  /** Remote reads and federation requests that wait until the worker is readable. */
  readonly #waitingReads = new Set<number>();
  readonly #transfers: WorkerTransfers;
  /** Maintenance can outlast its interval on a slow disk. */
  #isMaintaining = false;

  constructor(parts: WorkerParts) {
    this.#parts = parts;
    this.#transfers = new WorkerTransfers(parts);
  }

  started(context: ActorContext<Message>): void {
    context.startPeriodic('maintain', maintenanceIntervalMs, { type: 'maintain' });
  }

  stopped(): void {
    this.#parts.calls.stopped();
    this.#parts.staleness.stop();
  }

  receive(message: Message, context: ActorContext<Message>): void {
    switch (message.type) {
      case 'cluster':
        this.#parts.hosted.adoptStoreMap(message.state.storeOf);
        this.#parts.splitter.onCluster(message.state, (matching) =>
          this.#parts.repair.losses.onCluster(matching, (state) => this.#followCluster(state)),
        );
        break;
      case 'declare':
        settle(this.#declare(message), message.replyTo);
        break;
      case 'accept':
        this.#parts.connections.accept(message.port);
        message.replyTo.ok();
        break;
      case 'ingest':
        settle(this.#ingest(message.batch), message.replyTo);
        break;
      case 'remoteWrite':
      case 'otlp':
      case 'remoteReadNext':
      case 'remoteReadEnd':
        if (message.type === 'remoteReadEnd') this.#waitingReads.delete(message.id);
        this.#parts.remote.receive(message);
        break;
      case 'remoteRead':
      case 'federate':
        this.#startRemoteRead(message);
        break;
      case 'query':
      case 'lookup':
      case 'replay':
      case 'explore':
        this.#startQuery(message, context);
        break;
      case 'assignRules':
      case 'ruleViews':
      case 'ruleQueries':
        this.#parts.rules.receive(message);
        break;
      case 'cancel':
      case 'call':
        if (typeof message.id === 'number') this.#running.get(message.id)?.tell({ type: 'cancel' });
        else this.#parts.calls.receive(message as CallMessage);
        break;
      case 'scrape':
        settle(this.#configure(message.settings), message.replyTo);
        break;
      case 'targets':
        this.#parts.scrapes.update(message.update);
        break;
      case 'targetsSynced':
        this.#parts.scrapes.synced(message.sync);
        break;
      default:
        this.#manage(message);
    }
  }

  /** Reports and upkeep. */
  #manage(message: Message): void {
    switch (message.type) {
      case 'report':
        settle(this.#report(message.kind, message.filter), message.replyTo);
        break;
      case 'transfer':
        settle(this.#transfers.respond(message.payload), message.replyTo, ({ buffer }) => [buffer]);
        break;
      case 'markPushed':
        void this.#parts.staleness.markPushed(message.takeover);
        break;
      case 'drainScrapes':
        settle(this.#parts.scrapes.drain(), message.replyTo);
        break;
      case 'flushRemoteWrite':
        settle(this.#parts.remoteStorage.flush(), message.replyTo);
        break;
      case 'storeAction':
        settle(this.#actOnStores(message.action), message.replyTo);
        break;
      case 'bucketAction':
        settle(this.#parts.bucket.act(message.action), message.replyTo);
        break;
      case 'metrics':
        settle(this.#parts.registry.getMetricsAsJSON(), message.replyTo);
        break;
      case 'clock':
      case 'retention':
      case 'seriesLimits':
        this.#followMonitors(message);
        break;
      case 'maintain':
        this.#parts.staleness.review();
        this.#maintain();
        break;
    }
  }

  #followCluster(state: ClusterState): void {
    const { view, connections, scrapes, handOver, replication } = this.#parts;
    view.update(state);
    const hasTable = view.table.version > 0;
    this.#parts.hosted.follow({
      rules: state.history,
      hasQuorum: hasTable && view.hasQuorum,
      othersRetentionMs: state.othersRetentionMs,
      allowsLongBlocks: hasTable,
    });
    this.#parts.limiter.update();
    connections.reconcile();
    replication.reconcile();
    this.#parts.remoteStorage.reconcile();
    scrapes.followTable();
    handOver.check();
  }

  #followMonitors(message: Extract<WorkerMessage, { type: 'clock' | 'retention' | 'seriesLimits' }>): void {
    const { clock, hosted, limiter } = this.#parts;
    if (message.type === 'seriesLimits') {
      limiter.update(message.limits, message.fullGroups);
      return;
    }
    if (message.type === 'clock') {
      clock.clusterOriginMs = message.clusterOriginMs;
      clock.confirmedUpToMs = message.confirmedUpToMs;
      return;
    }
    hosted.unevenRetention = message.uneven;
    void hosted.shareSizeLimit(message.nodeBytes);
  }

  async #configure(settings: ScrapeSettings): Promise<void> {
    const { view, hosted, queries, scrapes } = this.#parts;
    view.setSettleTime(settings.settleMs);
    hosted.configure(settings.storage);
    queries.setSubqueryStep(settings.evaluationIntervalMs);
    // The control thread opens the same exporter and logs a failure.
    await this.#parts.tracer.configure(settings.tracing).catch(() => undefined);
    // First, so that the samples of new targets are sent.
    await this.#parts.remoteStorage.configure(settings.remoteStorage);
    return scrapes.configure(settings);
  }

  #startRemoteRead(message: Extract<WorkerMessage, { type: 'remoteRead' | 'federate' }>): void {
    this.#waitingReads.add(message.id);
    this.#whenReadable(async () => {
      if (!this.#waitingReads.delete(message.id))
        throw new CodedError('canceled', 'the request was cancelled');
      this.#parts.remote.receive(message);
    }).catch((error: Error) => {
      this.#waitingReads.delete(message.id);
      message.replyTo.fail(error);
    });
  }

  #startQuery(
    message: Extract<WorkerMessage, { type: 'query' | 'lookup' | 'replay' | 'explore' }>,
    context: ActorContext<Message>,
  ): void {
    const { queries, lookups, rules, clock } = this.#parts;
    const { id } = message;
    switch (message.type) {
      case 'query': {
        const { spec, replyTo } = message;
        this.#query(context, id, replyTo, (signal) => queries.answer(spec, signal), buffersOf);
        break;
      }
      case 'replay': {
        const { spec, replyTo } = message;
        this.#query(
          context,
          id,
          replyTo,
          async (signal) => replayRules(spec, { ...rules.configured, queries, clock, signal }),
          buffersOf,
        );
        break;
      }
      case 'explore': {
        const { spec, replyTo } = message;
        this.#query(
          context,
          id,
          replyTo,
          (signal) => explore(spec, { queries, lookups, clock, signal }),
          buffersOf,
        );
        break;
      }
      case 'lookup': {
        const { spec, replyTo } = message;
        this.#query(context, id, replyTo, (signal) => lookups.answer(spec, signal), buffersOf);
        break;
      }
    }
  }

  async #declare({ version, timesShared }: Extract<WorkerMessage, { type: 'declare' }>): Promise<void> {
    const { hosted, replication } = this.#parts;
    await Promise.all(hosted.hosted.map((shard) => hosted.change(shard, { type: 'barrier' })));
    if (!replication.isInSyncSetAccurate) {
      throw new CodedError(actorErrorCodes.unavailable, 'the in-sync replica set is out of date');
    }
    await this.#parts.handOver.declareAll(version, timesShared);
  }

  async #actOnStores(action: StoreAction): Promise<DeletionBounds | undefined> {
    const bounds = await actOnStores(this.#parts.hosted, this.#parts.view, action);
    await this.#parts.bucket.complete(action);
    return bounds;
  }

  /** A read waits until this worker has reported its data losses and applied all known deletions. */
  #whenReadable<T>(read: () => Promise<T>): Promise<T> {
    return this.#parts.repair.losses.whenServing(() => this.#parts.deletionFence.pass(read));
  }

  async #ingest(batch: Uint8Array): Promise<IngestOutcome> {
    return this.#parts.router.ingest(decodeWriteBatch(batch));
  }

  #query<R>(
    context: ActorContext<Message>,
    id: number,
    replyTo: ReplyTo<R>,
    execute: (signal: AbortSignal) => Promise<R>,
    buffers?: (result: R) => readonly ArrayBuffer[],
  ): void {
    const run = (signal: AbortSignal): Promise<R> => this.#whenReadable(() => execute(signal));
    const deps = { run, replyTo, ...(buffers === undefined ? {} : { buffersOf: buffers }) };
    const actor = context.spawn(queryProps(deps), `query-${id}`);
    this.#running.set(id, actor);
    actor.onStopped(() => this.#running.delete(id));
  }

  async #report(kind: ReportKind, filter: ReportFilter): Promise<Uint8Array> {
    const items = await reportOf(kind, filter, this.#parts);
    return new TextEncoder().encode(JSON.stringify(items));
  }

  #maintain(): void {
    const { hosted, log } = this.#parts;
    if (this.#isMaintaining) return;
    this.#isMaintaining = true;
    hosted
      .reopen()
      .then(() => hosted.maintain())
      .catch((error: unknown) => log.error({ err: errorText(error) }, 'Storage maintenance failed'))
      .finally(() => {
        this.#isMaintaining = false;
      });
  }
}

const buffersOf = ({ data }: ResponseMessage): ArrayBuffer[] => [data.buffer];

export function workerProps(parts: WorkerParts): ActorProps<WorkerMessage> {
  return {
    kind: 'worker',
    create: () => new WorkerBehavior(parts) as Behavior<WorkerMessage>,
    mailboxMax: workerMailboxMax,
  };
}
