/**
 * The entry point of a shard worker: it dispatches every message from the control thread. Nothing long is awaited, so
 * a heavy query delays scrapes by one time slice at most. Mailbox: 4096 messages; when it is full,
 * senders retry or respond with 503.
 */

import type { Staleness } from '../../collect/staleness/index.ts';
import { errorText, type Logger, type NodeClock, Problems, type Registry } from '../../lib/base/index.ts';
import type { ActorContext, ActorProps, Behavior } from '../../lib/runtime/index.ts';
import type { Tracing } from '../../lib/tracing/index.ts';
import { handleRead, type ReadParts } from '../../query/serving/index.ts';
import type { WorkerBucket } from '../../storage/bucket/index.ts';
import type { Router } from '../../storage/ingest/index.ts';
import type { AntiEntropy, Handoff, Repair, Replication } from '../../storage/replication/index.ts';
import type {
  ClusterState,
  ClusterView,
  DeletionFence,
  HostedShards,
  ShardSplitter,
  WorkerConnections,
} from '../../storage/shards/index.ts';
import { replayCall } from '../rules/messages.ts';
import type { RuleGroups } from '../rules/rule_groups.ts';
import type { ScrapeManager } from '../scrape/scrape_manager.ts';
import { largeTargets } from './large_targets.ts';
import {
  acceptCall,
  configureCall,
  flushRemoteWriteCall,
  largeTargetsCall,
  metricsCall,
  problemsCall,
  type ScrapeSettings,
  seriesGroupsCall,
  seriesQuotasCall,
  type WorkerMessage,
} from './messages.ts';
import type { RemoteStorage } from './remote_storage.ts';
import type { SeriesLimiter } from './series_limiter.ts';

const workerMailboxMax = 4096;
const maintenanceIntervalMs = 60_000;

export interface WorkerParts extends ReadParts {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly deletionFence: DeletionFence;
  readonly splitter: ShardSplitter;
  readonly router: Router;
  readonly connections: WorkerConnections;
  readonly remoteStorage: RemoteStorage;
  readonly handOver: Handoff;
  readonly bucket: WorkerBucket;
  readonly limiter: SeriesLimiter;
  readonly repair: Repair;
  readonly replication: Replication;
  readonly antiEntropy: AntiEntropy;
  readonly scrapes: ScrapeManager;
  readonly staleness: Staleness;
  readonly rules: RuleGroups;
  readonly tracer: Tracing;
  readonly registry: Registry;
  readonly clock: NodeClock;
  readonly log: Logger;
}

type Message = WorkerMessage | { readonly type: 'maintain' };

class WorkerBehavior implements Behavior<Message> {
  readonly #parts: WorkerParts;
  /** Maintenance can outlast its interval on a slow disk. */
  #isMaintaining = false;
  /** The list is sent only when it changes, and that state may be withheld from the view. */
  #deletions: ClusterState['deletions'];

  constructor(parts: WorkerParts) {
    this.#parts = parts;
  }

  started(context: ActorContext<Message>): void {
    context.startPeriodic('maintain', maintenanceIntervalMs, { type: 'maintain' });
  }

  stopped(): void {
    this.#parts.calls.stopped();
    this.#parts.staleness.stop();
  }

  receive(message: Message): void {
    const { calls, hosted, splitter, repair, scrapes, staleness, limiter, clock } = this.#parts;
    switch (message.type) {
      case 'cluster':
        hosted.adoptStoreMap(message.state.storeOf);
        this.#deletions = message.state.deletions ?? this.#deletions;
        splitter.onCluster({ ...message.state, deletions: this.#deletions }, (matching) =>
          repair.losses.onCluster(matching, (state) => this.#followCluster(state)),
        );
        break;
      case 'targets':
        scrapes.update(message.update);
        break;
      case 'targetsSynced':
        scrapes.synced(message.sync);
        break;
      case 'markPushed':
        void staleness.markPushed(message.change);
        break;
      case 'seriesLimits':
        limiter.update(message.limits, message.fullGroups);
        break;
      case 'clock':
        clock.clusterOriginMs = message.clusterOriginMs;
        clock.confirmedUpToMs = message.confirmedUpToMs;
        break;
      case 'retention':
        hosted.unevenRetention = message.uneven;
        void hosted.shareSizeLimit(message.nodeBytes);
        break;
      case 'maintain':
        staleness.review();
        this.#maintain();
        break;
      default:
        calls.receive(message);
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
      agreedRetentionMs: state.agreedRetentionMs,
      allowsLongBlocks: hasTable,
    });
    this.#parts.queries.retention.setEntries(state.history?.retention);
    this.#parts.limiter.update();
    connections.reconcile();
    replication.reconcile();
    this.#parts.remoteStorage.reconcile();
    scrapes.followTable();
    handOver.check();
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

async function configure(parts: WorkerParts, settings: ScrapeSettings): Promise<void> {
  const { view, hosted, queries, scrapes } = parts;
  view.setSettleTime(settings.settleMs);
  hosted.configure(settings.storage);
  queries.setSubqueryStep(settings.evaluationIntervalMs);
  // The control thread opens the same exporter and logs a failure.
  await parts.tracer.configure(settings.tracing).catch(() => undefined);
  // First, so that the samples of new targets are sent.
  await parts.remoteStorage.configure(settings.remoteStorage);
  return scrapes.configure(settings);
}

export function handleWorkerCalls(parts: WorkerParts): void {
  const { calls, connections, remoteStorage, registry, limiter, rules, queries, clock } = parts;
  calls.handle(acceptCall, (port) => connections.accept(port));
  calls.handle(configureCall, (settings) => configure(parts, settings));
  calls.handle(flushRemoteWriteCall, () => remoteStorage.flush());
  calls.handle(metricsCall, () => registry.getMetricsAsJSON());
  calls.handle(problemsCall, () => Problems.of(registry).list());
  calls.handle(largeTargetsCall, () => largeTargets(parts));
  calls.handle(seriesQuotasCall, ({ grants }) => [limiter.report(grants)]);
  calls.handle(seriesGroupsCall, () => limiter.groups());
  handleRead(parts, replayCall, async (spec, signal) => {
    // A preview needs the Alertmanager and the YAML parser, which a worker otherwise does not load.
    const { replayRules } = await import('../../alerts/replay/index.ts');
    return replayRules(spec, { ...rules.configured, queries, clock, signal });
  });
}

export function workerProps(parts: WorkerParts): ActorProps<WorkerMessage> {
  return {
    kind: 'worker',
    create: () => new WorkerBehavior(parts) as Behavior<WorkerMessage>,
    mailboxMax: workerMailboxMax,
  };
}
