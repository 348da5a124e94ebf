/** Measures this node's shards and its machine, and commits a report when they have changed enough to matter. */
import { entryTimeCall, type LocalWorkers } from '../../actors/index.ts';
import {
  type ClusterParts,
  putSizeReport,
  type ShardReport,
  type SizeReport,
  sizeReportsIn,
  storedBytes,
  sumOf,
} from '../../cluster/index.ts';
import { backoffMs, type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import { diskReserveBytes } from '../../storage/shards/index.ts';
import type { Machine } from './machine.ts';
import { pinnedCores } from './pinned_work.ts';
import { type WorkerSizes, workerSizesCall } from './worker_sizes.ts';

const pauseMs = { usual: 15_000, afterTable: 2_000, afterChange: 50 } as const;
const backoff = { firstMs: 100, maxMs: 2_000 };
/** A report has the lowest memory use of this period, which leaves out queries and garbage. */
const memoryPeriodMs = 60_000;
/** Memory that has grown by this share of the limit within this period may be the buffers of a burst. */
const burst = { share: 0.2, periodMs: 120_000 } as const;
const cpuPeriodMs = 300_000;
/** Smaller relative changes are not reported, so a steady node sends nothing. */
const noise = 0.03;
/** The memory that other programs leave is never steady. */
const freeNoise = 0.1;

interface Deps {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly workers: Pick<LocalWorkers, 'get' | 'layout'>;
  readonly machine: Machine;
  /** By shard. */
  readonly rulesPerMinute: () => ReadonlyMap<number, number>;
  /** Gets the memory that deleted shards have left behind in all workers. */
  readonly onVacated: (bytes: number) => void;
  readonly minFreeBytes: number;
  /** The age at which blocks expire or move to the bucket, and the retention size or 0. */
  readonly retention: () => { readonly keptMs: number; readonly bytes: number };
  readonly clock: Clock;
  readonly log: Logger;
}

interface Reading {
  readonly atMs: number;
  readonly series: number;
  readonly memoryBytes: number;
  readonly cpuMs: number;
  /** By worker. */
  readonly entryMs: readonly number[];
}

export class SizeReporter {
  readonly #deps: Deps;
  readonly #unsubscribe: () => void;
  #readings: readonly Reading[] = [];
  #next: { readonly dueMs: number; readonly timer: Timer } | undefined;
  #running: Promise<SizeReport | undefined> | undefined;
  #failures = 0;
  #isStopped = false;

  constructor(deps: Deps) {
    const { cluster } = deps;
    this.#deps = deps;
    let known = '';
    // The leader is about to place replicas when the members or the number of shards have changed.
    const onMembers = (): void => {
      const statuses = cluster.members.committed().map(({ status }) => status);
      const now = [
        cluster.members.all().length,
        cluster.members.version,
        cluster.shards.table()?.shards.length,
        statuses,
      ].join();
      if (now !== known) this.#reportWithin(pauseMs.afterChange);
      known = now;
    };
    const onTable = (): void => {
      onMembers();
      this.#reportWithin(pauseMs.afterTable);
    };
    this.#unsubscribe = cluster.events.subscribe({ onMembers, onTable });
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
    this.#next?.timer.cancel();
  }

  /** Undefined until the node and its workers have the same shards. Rejects if a worker does not respond. */
  measure(): Promise<SizeReport | undefined> {
    this.#running ??= this.#measure().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  #reportWithin(ms: number): void {
    const { clock, log } = this.#deps;
    const dueMs = clock.monotonicMs() + ms;
    if (this.#isStopped || dueMs >= (this.#next?.dueMs ?? Infinity)) return;
    this.#next?.timer.cancel();
    const run = async (): Promise<void> => {
      this.#next = undefined;
      const isDone = await this.#report().catch((error: unknown) =>
        log.debug({ err: errorText(error) }, 'Failed to report the sizes of the shards; retrying'),
      );
      this.#failures = isDone === true ? 0 : this.#failures + 1;
      this.#reportWithin(isDone === true ? pauseMs.usual : backoffMs(backoff, this.#failures));
    };
    this.#next = { dueMs, timer: clock.after(ms, () => void run()) };
  }

  async #report(): Promise<boolean> {
    const { members, raft, nodeId } = this.#deps.cluster;
    const forgotten = members.committed().flatMap(({ id, status }) => (status === 'forgotten' ? id : []));
    const report = raft.leader() === undefined ? undefined : await this.measure();
    if (report === undefined || this.#isStopped) return false;
    const committed = sizeReportsIn(raft.keyed('size').entries());
    const before = committed.get(nodeId);
    if (before === undefined || hasChanged(before, report))
      await raft.propose(
        putSizeReport(
          nodeId,
          report,
          forgotten.filter((id) => committed.has(id) && members.get(id)?.state !== 'alive'),
        ),
      );
    return true;
  }

  async #measure(): Promise<SizeReport | undefined> {
    const { cluster, workers, machine, minFreeBytes } = this.#deps;
    const retention = this.#deps.retention();
    const threads = Array.from({ length: workers.layout.workers }, (_, index) => workers.get(index));
    const [all, entryMs] = await Promise.all([
      Promise.all(threads.map((thread) => callThread(thread, workerSizesCall, retention.keptMs))),
      Promise.all(threads.map((thread) => callThread(thread, entryTimeCall, undefined))),
    ]);
    this.#deps.onVacated(sumOf(all, ({ vacatedBytes }) => vacatedBytes));
    const shardCount = cluster.shards.table()?.shards.length;
    if (all[0] === undefined || shardCount === undefined || all.some((one) => one.shardCount !== shardCount))
      return undefined;
    const shards = this.#shardsOf(all);
    const { freeBytes, totalBytes } = all[0];
    return {
      shardCount,
      shards,
      host: machine.host,
      ...this.#read(
        sumOf(shards, ({ series }) => series),
        entryMs,
      ),
      disk: {
        // Directories with quotas are on one device, but report their own sizes.
        id: `${machine.host.id}/${machine.device}/${totalBytes}`,
        total: totalBytes,
        free: Math.max(0, Math.round(freeBytes - sumOf(all, ({ splitBytes }) => splitBytes))),
        reserve: Math.round(diskReserveBytes(minFreeBytes, totalBytes)),
        retained: retention.bytes,
      },
    };
  }

  #shardsOf(workers: readonly WorkerSizes[]): ShardReport[] {
    const { cluster, rulesPerMinute } = this.#deps;
    const stored = new Map(workers.flatMap(({ shards }) => shards.map((one) => [one.shard, one] as const)));
    const rules = rulesPerMinute();
    return (cluster.shards.table()?.shards ?? [])
      .map(({ replicas }, shard) => ({
        ...(stored.get(shard) ?? { shard, series: 0, bytes: 0, transferBytes: 0, laterBytes: 0 }),
        rulesPerMinute: replicas.includes(cluster.nodeId) ? Math.ceil(rules.get(shard) ?? 0) : 0,
      }))
      .filter((one) => one.transferBytes + one.rulesPerMinute > 0);
  }

  #read(series: number, entryMs: readonly number[]): Pick<SizeReport, 'memory' | 'cpu'> {
    const { machine, workers, clock } = this.#deps;
    const memory = machine.memory();
    const { limit, used } = memory;
    const now = { atMs: clock.monotonicMs(), series, memoryBytes: used, cpuMs: machine.cpuMs(), entryMs };
    const recent = [...this.#readings.filter(({ atMs }) => now.atMs - atMs <= cpuPeriodMs), now];
    if (now.atMs - (this.#readings.at(-1)?.atMs ?? -Infinity) >= pauseMs.afterTable) this.#readings = recent;
    const alike = recent.filter(
      (one) => now.atMs - one.atMs <= memoryPeriodMs && one.series >= series * (1 - noise),
    );
    const lowest = Math.min(...alike.map(({ memoryBytes }) => memoryBytes));
    const isRising = recent.some(
      (one) => now.atMs - one.atMs <= burst.periodMs && one.memoryBytes < lowest - burst.share * limit,
    );
    const [first = now] = recent;
    // The CPU time is spread over at least a minute, so that the busy seconds after a start do not count as load.
    const periodMs = Math.max(memoryPeriodMs, now.atMs - first.atMs);
    const cores = (now.cpuMs - first.cpuMs) / periodMs;
    return {
      memory: { ...memory, used: lowest, isRising },
      cpu: {
        limit: Math.min(machine.cores, workers.layout.workers + 1),
        used: Math.round(cores * 1000) / 1000,
        pinned: Math.round(pinnedCores(first.entryMs, entryMs, periodMs) * 1000) / 1000,
      },
    };
  }
}

function hasChanged(before: SizeReport, now: SizeReport): boolean {
  const fixed = ({ shardCount, host, memory, cpu, disk }: SizeReport): string =>
    [
      shardCount,
      host.id,
      memory.limit,
      memory.isRising,
      memory.isFull,
      cpu.limit,
      disk.id,
      disk.reserve,
      disk.retained,
    ].join();
  const differs = (field: Exclude<keyof ShardReport, 'shard'>, negligible: number): boolean => {
    const changes = new Map(before.shards.map((one) => [one.shard, one[field] ?? 0]));
    for (const one of now.shards) changes.set(one.shard, (changes.get(one.shard) ?? 0) - (one[field] ?? 0));
    return (
      sumOf([...changes.values()], Math.abs) >
      Math.max(negligible, noise * sumOf(now.shards, (one) => one[field] ?? 0))
    );
  };
  const diskBytes = storedBytes(now) + Math.max(0, now.disk.free - now.disk.reserve);
  const negligibleBytes = Math.min(2 ** 22, (noise * diskBytes) / 4);
  return (
    fixed(before) !== fixed(now) ||
    differs('series', 200) ||
    differs('rulesPerMinute', 10) ||
    differs('bytes', negligibleBytes) ||
    differs('laterBytes', negligibleBytes) ||
    Math.abs(before.disk.free - now.disk.free) > noise * diskBytes ||
    Math.abs(before.memory.used - now.memory.used) > noise * now.memory.limit ||
    Math.abs((before.memory.free ?? 0) - (now.memory.free ?? 0)) >
      freeNoise * (now.memory.used + (now.memory.free ?? 0)) ||
    Math.abs(before.cpu.used - now.cpu.used) > noise * now.cpu.limit ||
    Math.abs((before.cpu.pinned ?? 0) - (now.cpu.pinned ?? 0)) > noise
  );
}
