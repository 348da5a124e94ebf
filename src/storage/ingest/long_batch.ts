/**
 * Stores batches that would block the thread. A scrape of a million new series takes seconds, and the thread must serve other
 * targets and queries meanwhile. Such a batch is first split by shard, so that each append is as large as it may be. The parts
 * are stored a few at a time, and each is cut into pieces from 16,384 samples of known series, or 4,096 of new ones.
 *
 * Each piece is atomic for readers and in the WAL, but the whole batch is not. Until the last piece is stored, a query may see the
 * previous sample of some series, or a vanished series beside its replacement, and a crash leaves only the first pieces. A scrape's
 * report series come last, so `up` means that the rest of the scrape is stored or, for a spread target, on its way.
 */

import type { Pace } from '../../lib/base/index.ts';
import {
  type BatchExemplar,
  type LabelSets,
  type Labels,
  NumberedLabelSets,
  type WriteBatch,
} from '../../lib/model/index.ts';
import { seriesWeight } from '../tsdb/index.ts';
import { type BatchPart, noVerdict } from './batch_split.ts';
import type { IngestOutcome } from './ingest_outcome.ts';
import { addOutcome, emptyOutcome } from './ingest_outcome.ts';

/** The maximum cost of a piece, in samples of known series. */
const pieceCostMax = 1 << 14;
/** The cost of a sample whose series must be looked up or created. */
const newSeriesCost = 4;
/** Shorter batches are cut only for their labels. */
export const shortSamplesMax: number = pieceCostMax / newSeriesCost;
/** The maximum cost of the pieces of different shards that are stored at the same time. */
const roundCostMax = 3 * pieceCostMax;
/** The maximum number of adjacent series that a piece spans. */
const pieceSeriesMax = pieceCostMax;

export interface Piece {
  /** Where in the whole batch its samples begin. */
  readonly from: number;
  readonly batch: WriteBatch;
}

/** A range of adjacent series in a batch. */
interface SeriesRange {
  readonly from: number;
  readonly to: number;
  readonly series: LabelSets;
}

export class BatchCutter {
  /** Cached by the whole batch's series, so that caches keyed by a piece's series also hit for the next batch. */
  readonly #ranges = new WeakMap<LabelSets, Map<number, SeriesRange>>();

  /** Take the next piece only after the previous one is stored. A single piece is the batch itself. */
  *pieces(batch: WriteBatch): Generator<Piece> {
    const count = batch.refs.length;
    if (isShort(batch)) {
      yield { from: 0, batch };
      return;
    }
    let exemplars = batch.exemplars ?? [];
    let seriesEnd = 0;
    for (let from = 0; from < count;) {
      const { to, seriesFrom, seriesTo } = cutAt(batch, from, seriesEnd);
      if (to - from === count) {
        yield { from, batch };
        return;
      }
      const range = this.#range(batch.series, seriesFrom, to === count ? batch.series.length : seriesTo);
      const isOwn = ({ ref }: BatchExemplar): boolean => ref >= range.from && ref < range.to;
      const own = exemplars.filter(isOwn);
      if (own.length > 0) exemplars = exemplars.filter((exemplar) => !isOwn(exemplar));
      yield { from, batch: pieceOf(batch, from, to, range, own) };
      seriesEnd = range.to;
      from = to;
    }
  }

  #range(all: LabelSets, from: number, to: number): SeriesRange {
    let ranges = this.#ranges.get(all);
    if (ranges === undefined) {
      ranges = new Map();
      this.#ranges.set(all, ranges);
    }
    const known = ranges.get(from);
    if (known?.to === to) return known;
    const places = Uint32Array.from({ length: to - from }, (_, i) => from + i);
    const series = new NumberedLabelSets(places, (place) => all.at(place) as Labels);
    const range = { from, to, series };
    ranges.set(from, range);
    return range;
  }
}

interface Cut {
  /** Where the piece's samples end. */
  readonly to: number;
  readonly seriesFrom: number;
  readonly seriesTo: number;
}

/** `seriesEnd`: where the series of the piece before end. Those that have no samples belong to a piece, too. */
function cutAt(batch: WriteBatch, from: number, seriesEnd: number): Cut {
  const { refs } = batch;
  let seriesFrom = Math.min(seriesEnd, refs[from] as number);
  let seriesTo = seriesFrom;
  let cost = 0;
  let to = from;
  for (; to < refs.length; to++) {
    const ref = refs[to] as number;
    cost += costOf(batch, to);
    const lowest = Math.min(seriesFrom, ref);
    const end = Math.max(seriesTo, ref + 1);
    if (to > from && (cost > pieceCostMax || end - lowest > pieceSeriesMax)) break;
    seriesFrom = lowest;
    seriesTo = end;
  }
  return { to, seriesFrom, seriesTo };
}

/** Reading labels costs too much to do it for each new series, so one stands for so many. */
const weighedSeries = 64;

function costOf({ refs, storeRefs, series }: WriteBatch, at: number): number {
  const ref = refs[at] as number;
  if (storeRefs !== undefined && storeRefs[ref] !== -1) return 1;
  if (at % weighedSeries !== weighedSeries - 1) return newSeriesCost;
  return newSeriesCost * (1 + weighedSeries * (seriesWeight(series.at(ref) as Labels) - 1));
}

/** Whether the batch is stored in one piece. New series with long labels count for several. */
export function isShort(batch: WriteBatch): boolean {
  const { length } = batch.refs;
  let cost = length * newSeriesCost;
  for (let at = weighedSeries - 1; at < length && cost <= pieceCostMax; at += weighedSeries)
    cost += Math.max(0, costOf(batch, at) - newSeriesCost);
  return cost <= pieceCostMax;
}

function firstPieceCost(batch: WriteBatch): number {
  let cost = 0;
  for (let at = 0; at < batch.refs.length && cost < pieceCostMax; at++) cost += costOf(batch, at);
  return cost;
}

function pieceOf(
  { refs, timestamps, values, storeRefs, histograms, startTimes, metadata }: WriteBatch,
  from: number,
  to: number,
  range: SeriesRange,
  exemplars: readonly BatchExemplar[],
): WriteBatch {
  return {
    series: range.series,
    refs: refs.slice(from, to).map((ref) => ref - range.from),
    timestamps: timestamps.subarray(from, to),
    values: values.subarray(from, to),
    // Shares memory with the batch, so that references written by the store are there for the next batch.
    ...(storeRefs === undefined ? {} : { storeRefs: storeRefs.subarray(range.from, range.to) }),
    ...(histograms === undefined ? {} : { histograms: histograms.slice(from, to) }),
    ...(startTimes === undefined ? {} : { startTimes: startTimes.subarray(from, to) }),
    ...(exemplars.length === 0
      ? {}
      : { exemplars: exemplars.map((exemplar) => ({ ...exemplar, ref: exemplar.ref - range.from })) }),
    ...(metadata === undefined || from > 0 ? {} : { metadata }),
  };
}

/**
 * The outcome of each part. After a piece fails because an owner is unreachable, all that has not begun counts as
 * unavailable without an attempt, since each round would wait for that owner again.
 */
export async function ingestParts(
  parts: readonly BatchPart[],
  cutter: BatchCutter,
  ingest: (piece: BatchPart) => Promise<IngestOutcome>,
  pace: Pace,
): Promise<IngestOutcome[]> {
  const outcomes: IngestOutcome[] = [];
  let round: Promise<IngestOutcome>[] = [];
  let roundCost = 0;
  let isUnavailable = false;
  for (const { shard, batch } of parts) {
    const cost = firstPieceCost(batch);
    if (roundCost + cost > roundCostMax) {
      for (const outcome of await Promise.all(round)) {
        outcomes.push(outcome);
        isUnavailable ||= outcome.unavailable > 0;
      }
      [round, roundCost] = [[], 0];
    }
    if (pace.due) await pace.pause();
    roundCost += cost;
    const pieces = isUnavailable ? [] : cutter.pieces(batch);
    round.push(ingestPieces(batch, pieces, (piece) => ingest({ shard, batch: piece }), pace));
  }
  return [...outcomes, ...(await Promise.all(round))];
}

async function ingestPieces(
  { refs }: WriteBatch,
  pieces: Iterable<Piece>,
  ingest: (batch: WriteBatch) => Promise<IngestOutcome>,
  pace: Pace,
): Promise<IngestOutcome> {
  const sum = emptyOutcome();
  let verdicts: Uint8Array | undefined;
  let done = 0;
  for (const { from, batch } of pieces) {
    // Without a pause, pieces that need no I/O would all run in one turn of the event loop.
    if (from > 0 && pace.due) await pace.pause();
    const outcome = await ingest(batch);
    addOutcome(sum, outcome);
    done = from + batch.refs.length;
    if (outcome.verdicts !== undefined) {
      verdicts ??= new Uint8Array(refs.length);
      verdicts.set(outcome.verdicts, from);
    }
    if (outcome.unavailable > 0) break;
  }
  if (done < refs.length) {
    sum.unavailable += refs.length - done;
    verdicts ??= new Uint8Array(refs.length);
    verdicts.fill(noVerdict, done);
  }
  if (verdicts !== undefined) sum.verdicts = verdicts;
  return sum;
}
