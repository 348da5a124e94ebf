/** Keeps a worker's stores and its shard table at the same number of splits. See docs/design/storage.md. */

import type { Registry } from '@prometheus-io/client';
import { emptyTable, firstShardCount, splitCount, unknownSplit } from '../../cluster/index.ts';
import { type Clock, delay, errorText, type Logger, Problems, type Timer } from '../../lib/base/index.ts';
import type { Split } from '../../lib/model/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import type { ClusterView } from './cluster_view.ts';
import type { ControlMessage } from './control_calls.ts';
import type { HostedShards } from './hosted_shards.ts';
import type { ClusterState, SplitStatus } from './messages.ts';

const retryMs = 1_000;
/** Lets the writes that have waited go first. */
const compactionDelayMs = 10_000;
const stalled = 'split_stalled';

interface Deps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly replication: { stopActors(): Promise<void> };
  readonly control: ActorRef<ControlMessage>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export class ShardSplitter {
  readonly #deps: Deps;
  /** Offers the newest state again. */
  #resume: () => void = () => undefined;
  /** Decided by the first table. */
  #fitsCluster: boolean | undefined;
  #isRunning = false;
  #isStopped = false;
  #compaction: Timer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Passes each state on to `follow`, but withholds its table unless the stores have applied exactly its splits. */
  onCluster(state: ClusterState, follow: (state: ClusterState) => void): void {
    const { view, hosted, control, registry } = this.#deps;
    const { table } = state;
    this.#resume = () => this.onCluster(state, follow);
    if (table.version > 0) this.#fitsCluster ??= this.#checkShardCount(state);
    if (this.#fitsCluster === false) {
      follow({ ...state, table: emptyTable(view.table.shards.length) });
      return;
    }
    const isBehind = splitCount(table) < hosted.splits.length;
    const splits = isBehind ? hosted.splits : (table.splits ?? []);
    if (!this.#isRunning && (hosted.isDividing || splits.length > hosted.splits.length))
      void this.#divide(splits);
    // Scrape loops keep running through a split, but a worker that has had no table since its start has none.
    if (this.#isRunning && view.table.version === 0) view.yieldsShards ||= canBeReplaced(state);
    // Without a quorum no conflict can be committed, and scraping matters more.
    const unknown = hosted.directories
      .map(({ splitter }) => splitter.record.splits)
      .find((own) =>
        state.isProvisional ? own.length > splitCount(table) : unknownSplit(table, own) !== undefined,
      );
    if (table.version > 0 && unknown !== undefined) {
      control.tell({ type: 'storedSplits', splits: unknown });
      const message = `The stored data was split into ${2 * (unknown.at(-1)?.from ?? 0)} shards by a split that the shard table lacks; waiting for the cluster to record it`;
      Problems.of(registry).report({ code: stalled, severity: 'error', message });
    }
    if (this.#isRunning || unknown !== undefined) {
      follow({ ...state, table: emptyTable(view.table.shards.length) });
      return;
    }
    if (table.version > 0) hosted.shardCount = table.shards.length;
    Problems.of(registry).clear(stalled);
    follow(state);
  }

  /** Data that was placed among another number of shards, as in another cluster, would be invisible or counted twice. */
  #checkShardCount({ table, self }: ClusterState): boolean {
    const { hosted, registry } = this.#deps;
    const [own, first] = [hosted.firstShardCount, firstShardCount(table)];
    const used = hosted.hosted.filter((shard) => (hosted.store(shard)?.stats().samples ?? 0) > 0);
    // A data directory may record its node's flag rather than its cluster's number, so the data has to confirm it.
    // If `own` is a multiple of `first`, a series in a shard below `first` is in that shard under both numbers.
    const isConfirmed =
      own > first
        ? used.some((shard) => shard >= first)
        : used.length > 0 &&
          used.every((shard) => shard < own && !table.shards[shard]?.inSync.includes(self));
    if (own === first || (hosted.splits.length === 0 && !isConfirmed)) return true;
    const message = `The data directory was created with ${own} shards, and the cluster with ${first}; the worker serves no writes or queries`;
    Problems.of(registry).report({ code: 'shard_count_mismatch', severity: 'error', message });
    return false;
  }

  status(): SplitStatus {
    const { view, hosted } = this.#deps;
    const { directories } = hosted;
    const stats = hosted.hosted.flatMap((shard) => hosted.store(shard)?.stats() ?? []);
    const shared = directories.flatMap(({ splitter }) => splitter.sharedBytes());
    return {
      shards: view.table.shards.length,
      fitsCluster: this.#fitsCluster === true,
      isDividing: view.isSplitting,
      walCopies: sum(directories.map(({ splitter }) => splitter.record.walCopies.length)),
      sharedBlocks: shared.length,
      sharedBytes: sum(shared),
      walBytes: sum(stats.map(({ walBytes }) => walBytes)),
      blockBytes: sum(stats.map(({ blocksBytes }) => blocksBytes)),
      unopenedShards: hosted.unopenedCount,
      isMigrating: directories.some(({ migration }) => migration.progress.blocksLeft > 0),
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#compaction?.cancel();
  }

  async #divide(splits: readonly Split[]): Promise<void> {
    const { view, hosted, replication, clock, log, registry } = this.#deps;
    const [startMs, shards] = [clock.monotonicMs(), 2 * (splits.at(-1)?.from ?? 0)];
    this.#isRunning = true;
    view.awaitedSplits = splits.length;
    for (let attempt = 1; ; attempt++) {
      const err = await hosted.split(splits, () => replication.stopActors()).catch(errorText);
      if (this.#isStopped) return;
      view.isSplitStalled = err !== undefined;
      if (err === undefined) break;
      if (attempt === 1) log.error({ shards, err }, 'Failed to split the stored shards; retrying');
      const message = `A worker cannot split its shards, and serves no writes or queries until it has: ${err}`;
      Problems.of(registry).report({ code: stalled, severity: 'error', message });
      await delay(clock, retryMs);
    }
    log.info(
      { shards, seconds: Math.round(clock.monotonicMs() - startMs) / 1000 },
      'Split the stored shards',
    );
    this.#isRunning = false;
    view.yieldsShards = false;
    this.#compaction?.cancel();
    this.#compaction = clock.after(compactionDelayMs, () => {
      hosted
        .maintain()
        .catch((error: unknown) => log.error({ err: errorText(error) }, 'Storage maintenance failed'));
    });
    this.#resume();
  }
}

/** Whether this node owns shards, and each has another in-sync replica that accepts samples. */
function canBeReplaced({ table, self, live, full = [], isProvisional }: ClusterState): boolean {
  const owned = table.shards.filter(({ owner }) => owner === self);
  const canOwn = (node: string): boolean => node !== self && live.includes(node) && !full.includes(node);
  return isProvisional !== true && owned.length > 0 && owned.every(({ inSync }) => inSync.some(canOwn));
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
