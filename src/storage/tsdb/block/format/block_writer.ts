/** Encodes series as one block: pages as they fill, and then the index. */
import { crc32 } from 'node:zlib';
import { AssertionError, type Pace } from '../../../../lib/base/index.ts';
import { type HistogramColumn, type Labels, Summary, summaryAt } from '../../../../lib/model/index.ts';
import { addBySlice, type Digests } from '../../digest.ts';
import { PageBuilder } from '../../page/page_builder.ts';
import { SharedTimes } from '../../page/shared_times.ts';
import { TimesEncoder } from '../../page/times_encoder.ts';
import { absentDaysOf } from '../index/absent_days.ts';
import { frameBytes, Section } from '../index/chunk_frame.ts';
import { IndexBuilder } from '../index/index_builder.ts';
import { compareMetricFirst } from '../index/order.ts';
import { blockSamplesMax, isLong, pageBytesTarget } from '../limits.ts';
import type { BlockItem, BlockSink, WrittenBlock } from '../stored/contents.ts';
import { digestUnitMs } from './block_digests.ts';
import { type BlockHeader, type ChunkSection, chunkSections, downsamplingFields } from './block_header.ts';
import { KeyKind, timesPagesFrom } from './keys.ts';

/** One series to be flushed: the first `count` samples of the columns, ascending in time. */
export interface FlushSeries {
  readonly labels: Labels;
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly count: number;
  readonly histograms?: HistogramColumn | undefined;
  /** In ms, 0 where unknown. */
  readonly startTimes?: Float64Array | undefined;
  /** Absent where all samples have the epoch of the block. */
  readonly epochs?: Float64Array | undefined;
  readonly summaries?: Float64Array | undefined;
}

/** Undefined marks a point where the producer may pause. */
export type SeriesSource = Iterable<FlushSeries | undefined> | AsyncIterable<FlushSeries | undefined>;

export interface FlushPlan {
  readonly startMs: number;
  readonly lengthMs: number;
  readonly generation: number;
  readonly sequence: number;
  readonly epoch: number;
  /** The block will only be copied, which leaves its digests behind. */
  readonly skipsDigests?: boolean;
  readonly downsampledAs?: number | undefined;
}

/** A page that is being filled. */
interface OpenPage {
  readonly builder: PageBuilder;
  firstOrdinal: number;
  lastOrdinal: number;
  minTimeMs: number;
  maxTimeMs: number;
}

/**
 * In a block longer than a day, the n-th chunks of neighbouring series share a page, so that a query of a short range
 * reads as few pages as in a short block. Shorter blocks fill one page at a time, as all releases expect.
 */
const openPagesOfLongBlock = 32;

export class BlockWriter {
  readonly #plan: FlushPlan;
  readonly #sink: BlockSink;
  readonly #pace: Pace;
  readonly #index: IndexBuilder;
  readonly #sharedTimes = new SharedTimes();
  readonly #timesEncoder = new TimesEncoder();
  readonly #pages: OpenPage[] = [];
  readonly #digests: Digests | undefined;
  #previous: Labels | undefined;
  #resolutionMs = 0;
  #minTimeMs = Number.POSITIVE_INFINITY;
  #maxTimeMs = Number.NEGATIVE_INFINITY;
  #samples = 0;
  #pageBytes = 0;
  #indexBytes = 0;
  #checksum = 0;

  constructor(plan: FlushPlan, sink: BlockSink, pace: Pace) {
    this.#plan = plan;
    this.#sink = sink;
    this.#pace = pace;
    this.#index = new IndexBuilder(plan.startMs);
    this.#digests = plan.skipsDigests === true ? undefined : new Map();
  }

  /**
   * Writes all series, which must come in the order of `compareMetricFirst` and lie within the block.
   * Gives undefined when there is no sample.
   */
  async write(series: SeriesSource): Promise<WrittenBlock | undefined> {
    for await (const one of series) {
      if (one !== undefined && one.count > 0) await this.#add(one);
      const rest = this.#pace.pauseIfDue();
      if (rest !== undefined) await rest;
    }
    for (const page of this.#pages) await this.#closePage(page);
    if (this.#samples === 0) return undefined;
    return { ...(await this.#sink.finish(await this.#writeIndex())), digests: this.#digests };
  }

  async #add(series: FlushSeries): Promise<void> {
    const { labels, times, count } = series;
    const firstMs = times[0] as number;
    const lastMs = times[count - 1] as number;
    const { startMs, lengthMs } = this.#plan;
    if (!(firstMs >= startMs && lastMs < startMs + lengthMs))
      throw new AssertionError(`samples from ${firstMs} to ${lastMs} do not lie in the block at ${startMs}`);
    if (this.#previous !== undefined && compareMetricFirst(this.#previous, labels) >= 0)
      throw new AssertionError(`series ${labels} comes behind ${this.#previous}`);
    this.#previous = labels;
    const ordinal = this.#index.seriesCount;
    this.#index.addSeries(labels, firstMs, lastMs, absentDaysOf(times, count, startMs));
    if (this.#digests !== undefined) addBySlice(this.#digests, series, digestUnitMs(this.#plan));
    for (let i = 0; series.summaries !== undefined && i < count; i++)
      this.#resolutionMs = Math.max(this.#resolutionMs, summaryAt(series.summaries, i, Summary.ResolutionMs));
    this.#samples += count;
    this.#minTimeMs = Math.min(this.#minTimeMs, firstMs);
    this.#maxTimeMs = Math.max(this.#maxTimeMs, lastMs);
    for (let from = 0; from < count; from += blockSamplesMax) {
      const to = Math.min(from + blockSamplesMax, count);
      const page = this.#openPage(from / blockSamplesMax);
      // A page holds a series once.
      if (page.lastOrdinal === ordinal) await this.#closePage(page);
      if (page.builder.count === 0) {
        page.firstOrdinal = ordinal;
        page.minTimeMs = Number.POSITIVE_INFINITY;
        page.maxTimeMs = Number.NEGATIVE_INFINITY;
      }
      page.builder.add(ordinal, series, from, to);
      page.lastOrdinal = ordinal;
      page.minTimeMs = Math.min(page.minTimeMs, times[from] as number);
      page.maxTimeMs = Math.max(page.maxTimeMs, times[to - 1] as number);
      if (page.builder.size >= pageBytesTarget) await this.#closePage(page);
      if (to < count) await this.#pace.pauseIfDue();
    }
  }

  #openPage(chunk: number): OpenPage {
    const at = isLong(this.#plan) ? chunk % openPagesOfLongBlock : 0;
    this.#pages[at] ??= {
      builder: new PageBuilder(this.#sharedTimes, this.#timesEncoder),
      firstOrdinal: -1,
      lastOrdinal: -1,
      minTimeMs: 0,
      maxTimeMs: 0,
    };
    return this.#pages[at];
  }

  async #closePage({ builder, ...entry }: OpenPage): Promise<void> {
    if (builder.count === 0) return;
    const times = this.#sharedTimes.close();
    if (times !== undefined) await this.#putPage(timesPagesFrom + times.number, times.bytes);
    const bytes = builder.finish();
    this.#index.addPage({ ...entry, bytes: bytes.length, crc: crc32(bytes) });
    await this.#putPage(this.#index.pageCount - 1, bytes);
  }

  #putPage(number: number, bytes: Uint8Array): Promise<void> {
    this.#pageBytes += bytes.length;
    return this.#put({ kind: KeyKind.Page, number, section: 0, bytes });
  }

  async #writeIndex(): Promise<BlockHeader> {
    const firstItems = new Map<ChunkSection, number[]>(chunkSections.map((section) => [section, []]));
    let number = 1;
    for (const chunk of this.#index.chunks()) {
      if (chunk !== undefined) {
        firstItems.get(chunk.section)?.push(chunk.firstItem);
        this.#indexBytes += frameBytes + chunk.payload.length;
        this.#checksum = crc32(chunk.payload, this.#checksum);
        await this.#put({
          kind: KeyKind.Index,
          number: number++,
          section: chunk.section,
          bytes: chunk.payload,
        });
      }
      await this.#pace.pauseIfDue();
    }
    return this.#header(firstItems);
  }

  #header(items: ReadonlyMap<ChunkSection, readonly number[]>): BlockHeader {
    const { startMs, lengthMs, generation, sequence, epoch } = this.#plan;
    let firstChunk = 1;
    const next = (section: ChunkSection): { firstChunk: number; firstItems: readonly number[] } => {
      const directory = { firstChunk, firstItems: items.get(section) ?? [] };
      firstChunk += directory.firstItems.length;
      return directory;
    };
    return {
      startMs,
      lengthMs,
      generation,
      sequence,
      epoch,
      minTimeMs: this.#minTimeMs,
      maxTimeMs: this.#maxTimeMs,
      series: this.#index.seriesCount,
      samples: this.#samples,
      names: this.#index.nameCount,
      pairs: this.#index.pairCount,
      pages: this.#index.pageCount,
      pageBytes: this.#pageBytes,
      indexBytes: this.#indexBytes,
      checksum: this.#checksum,
      ...downsamplingFields(this.#resolutionMs, this.#plan.downsampledAs),
      sections: {
        [Section.Names]: next(Section.Names),
        [Section.Pairs]: next(Section.Pairs),
        [Section.Postings]: next(Section.Postings),
        [Section.Series]: next(Section.Series),
        [Section.Pages]: next(Section.Pages),
      },
    };
  }

  #put(item: BlockItem): Promise<void> {
    this.#sink.add(item);
    return this.#sink.drain();
  }
}
