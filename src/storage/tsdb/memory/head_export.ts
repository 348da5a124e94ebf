/** Everything that the head holds of a shard, for a new replica or for a snapshot. */

import type { FlushSeries } from '../block/format/block_writer.ts';
import type { TimeRange } from '../integrity/incident.ts';
import type { NewSeries } from '../wal/definitions.ts';
import type { HeadIndex } from './head_index.ts';
import { type HeadSamples, OutOfOrder } from './head_samples.ts';
import { SampleColumn } from './sample_column.ts';
import { sortMetricFirst } from './series_order.ts';
import { pageMask, SeriesExtra } from './series_page.ts';
import type { ShardState } from './shard_table.ts';

/** One series' samples of one block that were written under one epoch. Columns are lent until the next step. */
export interface HeadExport extends FlushSeries {
  readonly epoch: number;
}

/** Block by block, epoch by epoch, of each instant the sample that stands. Series may come and go between steps. */
export function* exportSeries(
  index: HeadIndex,
  samples: HeadSamples,
  shard: number,
  blockRangeMs: number,
): Generator<HeadExport> {
  const state = index.table.find(shard);
  if (state === undefined) return;
  const column = new SampleColumn();
  for (const { startMs, epoch } of partsOf(state, blockRangeMs)) {
    for (const ref of index.refs(shard)) {
      const slot = index.series.slotOf(ref);
      if (slot < 0) continue;
      samples.readAll(slot, startMs, startMs + blockRangeMs - 1, OutOfOrder.both, column);
      column.keepHighest();
      column.keepEpoch(epoch);
      if (column.count === 0) continue;
      const { times, values, count, histograms } = column;
      const startTimes = samples.startTimes(slot, column);
      yield { epoch, labels: index.labels(slot), times, values, count, histograms, startTimes };
    }
  }
}

/**
 * Each series once, with the winning sample of each timestamp in the range and its epoch; `sorted` is by
 * `compareMetricFirst`. Columns are lent until the next step. Undefined is a chance to pause.
 */
export function* scanSeries(
  index: HeadIndex,
  samples: HeadSamples,
  shard: number,
  { fromMs, toMs }: TimeRange,
  order: 'sorted' | 'unsorted',
): Generator<FlushSeries | undefined> {
  const column = new SampleColumn();
  const refs = index.refs(shard);
  for (const ref of order === 'sorted' ? yield* sortMetricFirst(index, shard, refs) : refs) {
    const slot = index.series.slotOf(ref);
    if (slot < 0) continue;
    samples.readAll(slot, fromMs, toMs, OutOfOrder.both, column);
    const extras = index.series.page(slot).extras[slot & pageMask] as number;
    if ((extras & SeriesExtra.outOfOrder) !== 0) column.keepHighest();
    const { times, values, epochs, count } = column;
    const optional = { histograms: column.histograms, startTimes: samples.startTimes(slot, column) };
    yield count === 0 ? undefined : { labels: index.labels(slot), times, values, epochs, count, ...optional };
  }
}

/** The shard's series whose WAL number is above `id`. */
export function* seriesSince(index: HeadIndex, shard: number, id: number): Generator<NewSeries> {
  for (const ref of index.refs(shard)) {
    const slot = index.series.slotOf(ref);
    if (slot < 0) continue;
    const own = index.series.page(slot).id[slot & pageMask] as number;
    if (own > id) yield { id: own, labels: index.labels(slot) };
  }
}

function partsOf(state: ShardState, blockRangeMs: number): { startMs: number; epoch: number }[] {
  const parts = new Map<string, { startMs: number; epoch: number }>();
  const note = (timeMs: number, epoch: number): void => {
    const startMs = Math.floor(timeMs / blockRangeMs) * blockRangeMs;
    parts.set(`${startMs}/${epoch}`, { startMs, epoch });
  };
  for (const [startMs, epochs] of state.blocks) for (const epoch of epochs) note(startMs, epoch);
  for (const outOfOrder of [state.outOfOrder, state.frozen])
    for (const one of outOfOrder.values()) one.forEach(note);
  return [...parts.values()].sort((a, b) => a.startMs - b.startMs || a.epoch - b.epoch);
}
