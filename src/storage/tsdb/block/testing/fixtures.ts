/** Sets of blocks over a disk in memory, and samples as short text, for tests of blocks. */
import { silentLogger } from '../../../../lib/base/index.ts';
import { VirtualClock } from '../../../../lib/base/testing/virtual_clock.ts';
import { Labels, type SeriesColumns } from '../../../../lib/model/index.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { BlockSet } from '../block_set.ts';
import type { BlockSetDeps } from '../block_set_deps.ts';
import { mergedStream } from '../compaction/compaction.ts';
import { compareBlocks } from '../format/block_header.ts';
import type { FlushSeries } from '../format/block_writer.ts';
import { compareMetricFirst } from '../index/order.ts';
import { ByteCache } from '../read/byte_cache.ts';
import { decodeTrailer, footerBytes, type OffsetTable, trailerLength } from '../stored/file_format.ts';

export const everything: readonly [number, number] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];

export async function blockDeps(
  disk: MemoryDisk,
  changes: Partial<BlockSetDeps> = {},
): Promise<BlockSetDeps> {
  return {
    engine: await disk.openEngine(''),
    cache: new ByteCache(16 * 1024 * 1024),
    clock: new VirtualClock(0),
    log: silentLogger,
    breathe: async () => {},
    ...changes,
  };
}

export async function openSet(
  disk: MemoryDisk = new MemoryDisk(),
  changes: Partial<BlockSetDeps> = {},
): Promise<BlockSet> {
  return BlockSet.open(3, await blockDeps(disk, changes));
}

/** One series from `[time, value]` pairs. */
export function oneSeries(
  labels: Record<string, string>,
  ...samples: readonly (readonly [number, number])[]
): FlushSeries {
  return {
    labels: Labels.fromRecord(labels),
    times: Float64Array.from(samples, ([time]) => time),
    values: Float64Array.from(samples, ([, value]) => value),
    count: samples.length,
  };
}

export function inOrder(series: readonly FlushSeries[]): FlushSeries[] {
  return [...series].sort((a, b) => compareMetricFirst(a.labels, b.labels));
}

/** `name{...} t=v ...`, one line for each series. */
export function shown(columns: readonly SeriesColumns[]): string[] {
  return columns.map(({ labels, timestamps, values }) =>
    [labels.toString(), ...Array.from(timestamps, (time, i) => `${time}=${values[i]}`)].join(' '),
  );
}

/**
 * Brings the blocks of one set to another as two replicas do, and gives the number of pieces.
 */
export async function copyBlocks(from: BlockSet, to: BlockSet): Promise<number> {
  let pieces = 0;
  for await (const copy of from.copies.except(new Set())) {
    const intake = await to.receive(copy.head);
    if (intake === undefined) continue;
    try {
      for await (const piece of copy.pieces()) {
        await intake.put(piece);
        pieces++;
      }
      await intake.end();
    } catch (error) {
      await copy.file?.verify();
      throw error;
    }
  }
  return pieces;
}

export type StoredSeries = FlushSeries & { readonly epoch: number };

/** Every series of every block, block by block in the order of time, without what was deleted. */
export function storedSeries(set: BlockSet): AsyncGenerator<StoredSeries> {
  return set.streaming(-Infinity, Infinity, async function* (blocks, tombstones, pace) {
    for (const block of blocks.toSorted((a, b) => compareBlocks(a.header, b.header)))
      for await (const series of mergedStream([block], tombstones, pace))
        yield { ...series, epoch: block.header.epoch };
  });
}

export function offsetsOf(file: Uint8Array): OffsetTable {
  return decodeTrailer(file.subarray(-trailerLength(file.subarray(-footerBytes)))).offsets;
}
