/**
 * What the policy has removed from the disk, or will at the next compaction. Each rule advances in steps of whole days that
 * depend only on the rule and the time, so that replicas at one stage have the same samples.
 */
import { crc32 } from 'node:zlib';
import type { Pace } from '../../../lib/base/index.ts';
import type { Block } from '../block/block.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import type { FlushSeries } from '../block/format/block_writer.ts';
import { isInSet, type SeriesSet } from '../block/format/tombstone.ts';
import { shareIn } from '../block/index/series_sets.ts';
import { ColumnArena } from '../block/read/column_arena.ts';
import { cutOut } from '../block/read/series_part.ts';
import { downsample } from './downsample.ts';

/** A rule, and the start of the first day that it has not reached. */
export interface Cut extends SeriesSet {
  readonly beforeMs: number;
}

export interface DownsamplingCut extends Cut {
  readonly resolutionMs: number;
}

type Span = Pick<BlockHeader, 'startMs' | 'lengthMs'>;

/** Never 0, unless there is no cut. */
function hashOf(cuts: readonly (Cut & { readonly resolutionMs?: number })[]): number {
  const texts = cuts.map(({ matchers, except = [], beforeMs, resolutionMs }) =>
    JSON.stringify([[matchers, ...except].map((list) => list.join()), beforeMs, resolutionMs]),
  );
  return cuts.length === 0 ? 0 : crc32(texts.join()) || 1;
}

function hashWithin(cuts: readonly Cut[], { startMs, lengthMs }: Span): number {
  const due = cuts.filter(({ beforeMs }) => beforeMs > startMs);
  return hashOf(due.map((cut) => ({ ...cut, beforeMs: Math.min(cut.beforeMs, startMs + lengthMs) })));
}

export class Stage {
  static readonly none: Stage = new Stage([], []);
  /** Equal on replicas at the same stage. */
  readonly id: number;
  /** Samples from this time on are unchanged; 0 without rules. */
  readonly beforeMs: number;
  readonly #expired: readonly Cut[];
  readonly #downsampled: readonly DownsamplingCut[];
  readonly #isChanged = new WeakMap<Block, boolean>();

  constructor(expired: readonly Cut[], downsampled: readonly DownsamplingCut[]) {
    this.#expired = expired;
    // The finest first: a replica that skips a level would round its sums differently.
    this.#downsampled = downsampled.toSorted((a, b) => a.resolutionMs - b.resolutionMs);
    const all = [...expired, ...this.#downsampled];
    this.id = hashOf(all);
    this.beforeMs = Math.max(0, ...all.map(({ beforeMs }) => beforeMs));
  }

  /** The `downsampledAs` of a block that is written at this stage. */
  markOf(span: Span): number {
    return hashWithin(this.#downsampled, span);
  }

  /** Equal for all stages that leave the same samples of the span. */
  idWithin(span: Span): number {
    return hashWithin([...this.#expired, ...this.#downsampled], span);
  }

  /** Whether `applied` may change a series of the block. Reads its index. Throws BlockError. */
  async changes(block: Block, pace: Pace): Promise<boolean> {
    const { header } = block;
    if (header.minTimeMs >= this.beforeMs) return false;
    if (block.inBucket !== undefined && block.inBucket.stage === this.idWithin(header)) return false;
    let isChanged = this.#isChanged.get(block);
    if (isChanged !== undefined) return isChanged;
    const isDownsampled = this.markOf(header) === (header.downsampledAs ?? 0);
    for (const cut of [...this.#expired, ...(isDownsampled ? [] : this.#downsampled)])
      isChanged ||= (await shareIn(block, { ...cut, fromMs: -Infinity, toMs: cut.beforeMs - 1 }, pace)) > 0;
    this.#isChanged.set(block, isChanged === true);
    return isChanged === true;
  }

  /** The series without their expired samples, and downsampled. Their columns must end at `count`. */
  async *applied(all: AsyncIterable<FlushSeries>): AsyncGenerator<FlushSeries> {
    const arena = ColumnArena.ofSmallBuffers();
    for await (const series of all) {
      const left = (series.times[0] as number) < this.beforeMs ? this.#apply(series, arena) : series;
      if (left !== undefined) yield left;
    }
  }

  #apply(series: FlushSeries, arena: ColumnArena): FlushSeries | undefined {
    const { labels } = series;
    const keptFromMs = this.#expired.find((cut) => isInSet(cut, labels))?.beforeMs ?? -Infinity;
    const kept = cutOut({ ...series, from: { epoch: 0, sequence: 0 } }, -Infinity, keptFromMs - 1, arena);
    if (kept === undefined) return undefined;
    const points = this.#downsampled
      .filter((cut) => isInSet(cut, labels))
      .reduce<Parameters<typeof downsample>[0]>(
        (left, cut) => downsample(left, cut.resolutionMs, cut.beforeMs),
        kept,
      );
    return { ...points, labels, count: points.times.length };
  }
}
