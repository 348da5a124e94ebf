/** How busy and how full this node is, with a short history. It is kept in memory, so it needs no scrape job. */

import { type LocalWorkers, metricsCall } from '../../actors/index.ts';
import {
  type Clock,
  errorText,
  type Logger,
  type MemoryUse,
  type Registry,
  type Timer,
} from '../../lib/base/index.ts';
import { type ControlCall, callThread, controlCall } from '../../lib/calls/index.ts';
import { diskSpace } from '../../lib/disk/index.ts';

const intervalMs = 15_000;
const pointsMax = 120;
const workerDeadlineMs = 4_000;

/** Totals since the start, and gauges. */
export interface UsageReading {
  readonly timeMs: number;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
  /** Undefined while a worker does not respond. */
  readonly samples: number | undefined;
  readonly queries: number;
  readonly querySeconds: number;
  readonly loopDelaySeconds: number;
  readonly diskFreeBytes: number;
  readonly diskBytes: number;
}

/** Averages over one interval; null where there is nothing to average. */
export interface UsagePoint {
  readonly timeMs: number;
  readonly cpuCores: number;
  /** As it counts towards the memory limit. */
  readonly memoryBytes: number;
  readonly samplesPerSecond: number | null;
  readonly querySeconds: number | null;
  readonly loopDelaySeconds: number;
  readonly diskUsedBytes: number;
}

export function pointBetween(before: UsageReading, now: UsageReading): UsagePoint {
  const seconds = (now.timeMs - before.timeMs) / 1000;
  const samples = (now.samples ?? Number.NaN) - (before.samples ?? Number.NaN);
  const queries = now.queries - before.queries;
  return {
    timeMs: now.timeMs,
    cpuCores: (now.cpuSeconds - before.cpuSeconds) / seconds,
    memoryBytes: now.memoryBytes,
    // A restarted worker counts from zero.
    samplesPerSecond: samples >= 0 ? samples / seconds : null,
    querySeconds: queries > 0 ? (now.querySeconds - before.querySeconds) / queries : null,
    loopDelaySeconds: now.loopDelaySeconds,
    diskUsedBytes: now.diskBytes - now.diskFreeBytes,
  };
}

interface Metric {
  readonly name: string;
  readonly values: readonly {
    readonly value: number;
    readonly metricName?: string;
    readonly labels: object;
  }[];
}

const sumOf = (metrics: readonly Metric[], name: string): number =>
  metrics
    .flatMap((metric) => (metric.name === name ? metric.values : []))
    .reduce((sum, { value }) => sum + value, 0);

interface Deps {
  readonly workers: LocalWorkers;
  readonly memory: MemoryUse | undefined;
  readonly registry: Registry;
  readonly clock: Clock;
  readonly log: Logger;
}

export class UsageHistory {
  readonly #deps: Deps;
  readonly #path: string;
  readonly #points: UsagePoint[] = [];
  #last: UsageReading | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: Deps, storagePath: string) {
    this.#deps = deps;
    this.#path = storagePath;
    void this.#sample(0);
  }

  /** This node's entry of /api/v1/status/nodes. A stalled worker leaves only `series` unknown. */
  async report(node: string, diskSecondsUntilFull: number | null): Promise<object> {
    const metrics = await this.#workerMetrics();
    return {
      node,
      series: metrics === undefined ? null : sumOf(metrics, 'prometheus_tsdb_head_series'),
      memoryBytes: process.memoryUsage.rss(),
      diskBytes: this.#last?.diskBytes ?? null,
      diskSecondsUntilFull,
      history: this.#points,
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** `lateMs`: how late this thread's timer fired. */
  async #sample(lateMs: number): Promise<void> {
    const { clock, log } = this.#deps;
    try {
      const now = await this.#read(lateMs);
      if (this.#last !== undefined && now.timeMs > this.#last.timeMs)
        this.#points.push(pointBetween(this.#last, now));
      if (this.#points.length > pointsMax) this.#points.shift();
      this.#last = now;
    } catch (error) {
      log.debug({ err: errorText(error) }, "Failed to read this node's resource use");
    }
    if (this.#isStopped) return;
    // The first point comes soon after the start.
    const waitMs = this.#points.length === 0 ? intervalMs / 5 : intervalMs;
    const dueMs = clock.monotonicMs() + waitMs;
    this.#timer = clock.after(waitMs, () => void this.#sample(clock.monotonicMs() - dueMs));
  }

  async #read(lateMs: number): Promise<UsageReading> {
    const { registry, clock, memory } = this.#deps;
    const own = async (name: string): Promise<Metric['values']> =>
      ((await registry.getSingleMetric(name)?.get()) as Metric | undefined)?.values ?? [];
    const [metrics, disk] = await Promise.all([this.#workerMetrics(), diskSpace(this.#path)]);
    const delays = (await own('torchring_thread_probe_delay_seconds')).map(({ value }) => value);
    const durations = await own('prometheus_engine_query_duration_seconds');
    const totals = (suffix: string): number[] =>
      durations.filter(({ metricName }) => metricName?.endsWith(suffix)).map(({ value }) => value);
    const { user, system } = process.cpuUsage();
    return {
      timeMs: Math.round(clock.nowMs()),
      cpuSeconds: (user + system) / 1e6,
      memoryBytes: memory ? Math.round(memory.usedBytes) : process.memoryUsage.rss(),
      samples: metrics && sumOf(metrics, 'prometheus_tsdb_head_samples_appended_total'),
      queries: Math.max(0, ...totals('_count')),
      querySeconds: totals('_sum').reduce((sum, value) => sum + value, 0),
      loopDelaySeconds: Math.max(
        0,
        lateMs / 1000,
        ...delays,
        metrics === undefined ? workerDeadlineMs / 1000 : 0,
      ),
      diskFreeBytes: disk.freeBytes,
      diskBytes: disk.usedBytes + disk.freeBytes,
    };
  }

  async #workerMetrics(): Promise<Metric[] | undefined> {
    const asked = this.#deps.workers.running.map((worker) =>
      callThread(worker, metricsCall, undefined, { deadlineMs: workerDeadlineMs }),
    );
    return (await Promise.all(asked).catch(() => undefined))?.flat() as Metric[] | undefined;
  }
}

export const usageCall: ControlCall<void, object> = controlCall('usage');
