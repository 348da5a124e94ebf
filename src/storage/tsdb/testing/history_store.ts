/** A store of one shard with weeks of imported samples, for tests of long blocks, retention by selector and downsampling. */

import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import {
  type FloatHistogram,
  HistogramColumn,
  type HistoryInForce,
  Labels,
  type MatcherSpec,
  MatchType,
  pointsOf,
  type SeriesColumns,
  seriesOfPoints,
  seriesWithin,
  setStaleNaN,
} from '../../../lib/model/index.ts';
import { encodeBlock, PortableBlock } from '../block/copy/portable_block.ts';
import { compareMetricFirst } from '../block/index/order.ts';
import { downsample } from '../retention/downsample.ts';
import type { ShardStore } from '../shard/shard_store.ts';
import {
  openStoreDirectory,
  type StoreDirectory,
  type StoreOptions,
} from '../shard/store/store_directory.ts';
import { storeOptions } from './fixtures.ts';
import { MemoryDisk } from './memory_engine.ts';

export const dayMs = 86_400_000;
/** The start of a range of 27 days. */
export const originMs: number = 27 * 700 * dayMs;

export const matching = (name: string): MatcherSpec[] => [
  { type: MatchType.Regexp, name: '__name__', value: name },
];

export type SampleValue = number | 'stale' | FloatHistogram | undefined;

/** A sample every `stepMs`, unless `valueAt` gives none. */
export function sampledSeries(
  labels: Record<string, string>,
  fromMs: number,
  endMs: number,
  stepMs: number | (() => number),
  valueAt: (timeMs: number) => SampleValue,
): SeriesColumns {
  const times: number[] = [];
  const samples: SampleValue[] = [];
  for (let timeMs = fromMs; timeMs < endMs; timeMs += typeof stepMs === 'number' ? stepMs : stepMs()) {
    const value = valueAt(timeMs);
    if (value === undefined) continue;
    times.push(timeMs);
    samples.push(value);
  }
  const values = Float64Array.from(samples, (value) => (typeof value === 'number' ? value : 0));
  for (const [i, value] of samples.entries()) if (value === 'stale') setStaleNaN(values, i);
  const histograms = samples.map((value) => (typeof value === 'object' ? value : null));
  const columns = { labels: Labels.fromRecord(labels), timestamps: Float64Array.from(times), values };
  return histograms.some(Boolean) ? { ...columns, histograms: HistogramColumn.of(histograms) } : columns;
}

export const downsampled = (series: SeriesColumns, resolutionMs: number): SeriesColumns =>
  seriesOfPoints(series.labels, downsample(pointsOf(series), resolutionMs, Number.POSITIVE_INFINITY));

/** Adds one block for each day. */
export async function importSeries(store: ShardStore, all: readonly SeriesColumns[]): Promise<void> {
  const sorted = all.toSorted((a, b) => compareMetricFirst(a.labels, b.labels));
  const firstMs = Math.min(...all.map(({ timestamps }) => timestamps[0] ?? Infinity));
  const lastMs = Math.max(...all.map(({ timestamps }) => timestamps.at(-1) ?? -Infinity));
  const pausing = { clock: new VirtualClock(0), breathe: async (): Promise<void> => undefined };
  for (let startMs = firstMs - (firstMs % dayMs); startMs <= lastMs; startMs += dayMs) {
    const ofDay = sorted.map((series) => seriesWithin(series, startMs, startMs + dayMs - 1));
    const bytes = await encodeBlock({ startMs, lengthMs: dayMs }, ofDay, pausing);
    if (bytes === undefined) continue;
    const { copy } = new PortableBlock(bytes);
    const intake = await store.receiveBlock(copy.head);
    for await (const piece of copy.pieces()) await intake?.put(piece);
    await intake?.end();
  }
}

export class HistoryStore {
  readonly disk: MemoryDisk;
  readonly clock: VirtualClock;
  readonly directory: StoreDirectory;
  readonly store: ShardStore;

  private constructor(disk: MemoryDisk, clock: VirtualClock, directory: StoreDirectory, store: ShardStore) {
    this.disk = disk;
    this.clock = clock;
    this.directory = directory;
    this.store = store;
  }

  static async open(
    nowMs: number,
    options: Partial<StoreOptions> = {},
    disk: MemoryDisk = new MemoryDisk(),
  ): Promise<HistoryStore> {
    const clock = new VirtualClock(nowMs);
    const all = storeOptions({ retentionMs: 0, openEngine: disk.openEngine, clock, ...options });
    const directory = await openStoreDirectory('', all);
    const store = await directory.openShard(0);
    await directory.confirmTime();
    return new HistoryStore(disk, clock, directory, store);
  }

  /** Puts the rules in force, by default without a grace period. */
  follow(rules: Partial<HistoryInForce> = {}, hasQuorum = true): void {
    this.directory.follow({
      rules: { graceEndMs: 0, formerLongestMs: 0, ...rules },
      hasQuorum,
      allowsLongBlocks: true,
    });
  }

  /** Lets a minute pass, and runs maintenance. */
  async maintain(): Promise<void> {
    this.clock.advance(60_000);
    await this.directory.maintain();
  }

  /** Resolves with the bytes of pages that `work` wrote. */
  async pageBytesWritten(work: () => Promise<unknown>): Promise<number> {
    const from = this.disk.writes.length;
    await work();
    const operations = this.disk.writes.slice(from).flatMap((write) => write.operations);
    return operations.reduce(
      (sum, one) => sum + (one.type === 'put' && one.key[2] === 0x50 ? one.value.length : 0),
      0,
    );
  }
}
