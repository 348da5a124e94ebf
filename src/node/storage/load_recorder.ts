/** Records the shards' load for the next start, and reports when a restart or a split would spread it better. */

import { type ClusterParts, firstShardCount, shardsMax } from '../../cluster/index.ts';
import { type Clock, errorText, type Logger, type Problem, type Timer } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import { workerCpuCall } from '../../services/health/index.ts';
import {
  type ShardSize,
  type StoreLayout,
  shardSizesCall,
  splitCall,
  workerOfShard,
} from '../../storage/shards/index.ts';
import { currentIdentity, writeIdentity } from './data_directory.ts';
import { writeShardLoad } from './shard_load.ts';
import { planStores } from './store_plan.ts';

const intervalMs = 60_000;
/** Below this many series on a worker, rebalancing is not worth a restart. */
const busySeriesMin = 500_000;
/** A worker is busy if it has used this share of a core in each of so many intervals. A start or one query is shorter. */
const busy = { share: 0.7, intervals: 5 } as const;
/** Beyond these, shards spread unevenly and take long to move. */
const shardSizeMax = { series: 500_000, bytes: 200e9 } as const;

interface Deps {
  readonly dataPath: string;
  readonly layout: StoreLayout;
  /** May exceed the running workers. */
  readonly workersWanted: number;
  /** Why the shard move at this start failed, if it did. */
  readonly failure: string | undefined;
  readonly cluster: ClusterParts<'events' | 'problems' | 'shards'>;
  readonly calls: Pick<Calls, 'here'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export class LoadRecorder {
  readonly #deps: Deps;
  readonly #unsubscribe: () => void;
  #timer: Timer | undefined;
  readonly #busyWorkers = new BusyWorkers();
  #problems: Problem[] = [];
  #recording: Promise<void> = Promise.resolve();

  constructor(deps: Deps) {
    const { cluster } = deps;
    this.#deps = deps;
    cluster.problems.watch(() => this.#problems);
    let known: number | undefined;
    const follow = (): void => {
      const count = cluster.shards.table()?.shards.length;
      if (count !== known) this.#recordRegularly();
      known = count;
    };
    this.#unsubscribe = cluster.events.subscribe({ onTable: follow });
  }

  /** Records once more, so call it before the workers stop. */
  stop(): Promise<void> {
    this.#unsubscribe();
    if (this.#timer !== undefined) this.#recordRegularly();
    this.#timer?.cancel();
    return this.#recording;
  }

  #recordRegularly(): void {
    const { clock, log } = this.#deps;
    this.#timer?.cancel();
    this.#timer = clock.after(intervalMs, () => this.#recordRegularly());
    this.#recording = this.#recording
      .then(() => this.#record())
      .catch((error: unknown) =>
        log.debug({ err: errorText(error) }, 'Failed to record the load of the shards'),
      );
  }

  async #record(): Promise<void> {
    const { cluster, calls, dataPath, clock } = this.#deps;
    const table = cluster.shards.table();
    if (table === undefined) return;
    const sizes = await calls.here(shardSizesCall, undefined);
    // A node that joined may have been started with another --cluster.shards.
    const shards = firstShardCount(table);
    if (currentIdentity(dataPath).shards !== shards) {
      if (!(await calls.here(splitCall, undefined)).every(({ fitsCluster }) => fitsCluster)) return;
      writeIdentity(dataPath, { ...currentIdentity(dataPath), shards });
    }
    const byShard = new Map(sizes.map(({ shard, series }) => [shard, series]));
    const series = table.shards.map((_, shard) => byShard.get(shard) ?? 0);
    const busyWorkers = this.#busyWorkers.next(
      await calls.here(workerCpuCall, undefined),
      clock.monotonicMs(),
    );
    this.#problems = [
      ...unbalancedWorkers(this.#deps, series, busyWorkers),
      ...largeShards(sizes, series.length),
    ];
    await writeShardLoad(dataPath, series);
  }
}

export class BusyWorkers {
  #last: { readonly cpuMs: readonly number[]; readonly atMs: number } | undefined;
  /** By worker, for how long it has been busy without a break. */
  #busyMs: number[] = [];

  /** Takes each worker's CPU time so far, and returns the indexes of the busy workers. */
  next(cpuMs: readonly number[], atMs: number): number[] {
    const last = this.#last ?? { cpuMs, atMs };
    const spanMs = atMs - last.atMs;
    this.#last = { cpuMs, atMs };
    this.#busyMs = cpuMs.map((ms, worker) =>
      ms - (last.cpuMs[worker] ?? ms) >= busy.share * spanMs ? (this.#busyMs[worker] ?? 0) + spanMs : 0,
    );
    return this.#busyMs.flatMap((ms, worker) => (ms >= busy.intervals * intervalMs ? [worker] : []));
  }
}

/**
 * The ring gives a node any of the shards, so its workers are rarely equal. That is reported only once the worker with the most
 * series is busy, because until then a restart gains nothing.
 */
export function unbalancedWorkers(
  { layout, workersWanted, failure }: Pick<Deps, 'layout' | 'workersWanted' | 'failure'>,
  series: readonly number[],
  busyWorkers: readonly number[],
): Problem[] {
  const warning = (text: string): Problem[] => {
    const message = failure === undefined ? text : `${text}. The attempt at this start failed: ${failure}`;
    return [{ code: 'workers_unbalanced', severity: 'warning', message }];
  };
  if (layout.hasLeftovers === true) return warning('A restart would delete unused copies of shards');
  const plan = planStores(layout, workersWanted, series);
  if (plan === undefined) return [];
  const {
    workersUsed: [used, usable],
    busiest: [now, then],
  } = plan;
  if (usable > used)
    return warning(`A restart would spread the shards over ${usable} workers instead of ${used}`);
  const seriesOf = (worker: number): number =>
    series.reduce((sum, count, shard) => sum + (workerOfShard(shard, layout) === worker ? count : 0), 0);
  return now < busySeriesMin || then >= now || !busyWorkers.some((worker) => seriesOf(worker) === now)
    ? []
    : warning(`A restart would reduce the busiest worker from ${now} series to ${then}`);
}

/**
 * Reports only if most shards are large, because a split does not divide one large target that fills a single
 * shard.
 */
export function largeShards(sizes: readonly ShardSize[], shardCount: number): Problem[] {
  const used = sizes.filter(({ series, bytes }) => series + bytes > 0);
  const large = used.filter(
    ({ series, bytes }) => series > shardSizeMax.series || bytes > shardSizeMax.bytes,
  );
  if (2 * large.length <= used.length || 2 * shardCount > shardsMax) return [];
  if (large.length === 1 && shardCount > 2) return [];
  const message = `Most shards have over ${shardSizeMax.series} active series or ${shardSizeMax.bytes / 1e9} GB, so they spread unevenly and move slowly`;
  return [{ code: 'shards_too_large', severity: 'warning', message }];
}
