/** Decodes the chunks of one page, each cut to the samples that its reader needs. */
import { lowerBound, type SampledRanges } from '../../../../lib/model/index.ts';
import type { Page } from '../../page/page.ts';
import type { TimesColumns } from '../../page/times_columns.ts';
import type { SeriesInfo } from '../index/index_reader.ts';
import type { ColumnArena } from './column_arena.ts';
import { type Precedence, plainPart, type SeriesPart, slicePart } from './series_part.ts';

export interface WantedTimes {
  readonly fromMs: number;
  readonly toMs: number;
  /** Floats outside of these may be left out. */
  readonly sampled?: SampledRanges | undefined;
  /** Histograms may come without their buckets. */
  readonly skipsBuckets?: boolean | undefined;
}

/** A column of times, and which of them are wanted. */
interface Span {
  readonly all: Float64Array;
  readonly begin: number;
  readonly end: number;
  /** Those in `[begin, end)`. */
  readonly times: Float64Array;
  /** The subset of `times` that lies in the sampled ranges. It is computed on first use. */
  sampled?: { readonly places: Uint32Array; readonly times: Float64Array };
}

/** Holds a chunk of which only a part is kept. Each use is synchronous. */
let scratch = new Float64Array(0);
let scratchWords = new Uint32Array(0);

export class ChunkDecoder {
  readonly #page: Page;
  readonly #from: Precedence;
  readonly #shared: TimesColumns;
  readonly #wanted: WantedTimes;
  readonly #arena: ColumnArena;
  /** Series with equal times get the same array. */
  readonly #spans = new Map<number, Span>();
  readonly #epochs = new Map<number, Float64Array | undefined>();

  constructor(page: Page, from: Precedence, shared: TimesColumns, wanted: WantedTimes, arena: ColumnArena) {
    this.#page = page;
    this.#from = from;
    this.#shared = shared;
    this.#wanted = wanted;
    this.#arena = arena;
  }

  /** Undefined if the page has no wanted sample of the series. Throws ByteFormatError. */
  read({ ordinal, labels }: SeriesInfo): SeriesPart | undefined {
    const page = this.#page;
    const i = page.find(ordinal);
    if (i < 0) return undefined;
    const span = this.#spanOf(i);
    const { all, begin, end } = span;
    if (begin === end) return undefined;
    if (!page.isPlain(i)) return slicePart(this.#withExtras(i, labels, span), begin, end);
    const { sampled } = this.#wanted;
    if (sampled !== undefined) {
      span.sampled ??= sampledOf(span, sampled, this.#arena);
      const { places, times } = span.sampled;
      if (places.length === 0) return undefined;
      return plainPart(labels, times, this.#arena.picked(this.#valueWords(i), places), this.#from);
    }
    if (end - begin < all.length)
      return plainPart(labels, span.times, this.#arena.copied(this.#valueWords(i), begin, end), this.#from);
    const values = this.#arena.take(all.length);
    page.values(i, values, 0);
    return plainPart(labels, all, values, this.#from);
  }

  #valueWords(i: number): Uint32Array {
    const count = this.#page.samples(i);
    if (scratch.length < count) {
      scratch = new Float64Array(count);
      scratchWords = new Uint32Array(scratch.buffer);
    }
    this.#page.values(i, scratch, 0);
    return scratchWords;
  }

  #withExtras(i: number, labels: SeriesPart['labels'], { all: times, begin, end }: Span): SeriesPart {
    const page = this.#page;
    const values = this.#arena.take(times.length);
    page.values(i, values, 0);
    const epochsKey = page.epochsKey(i);
    if (epochsKey !== 0 && this.#epochs.get(epochsKey)?.length !== times.length)
      this.#epochs.set(epochsKey, page.epochs(i));
    return {
      labels,
      times,
      values,
      from: this.#from,
      epochs: this.#epochs.get(epochsKey),
      histograms: page.histograms(i, {
        from: begin,
        to: end,
        arena: this.#arena,
        skipsBuckets: this.#wanted.skipsBuckets,
      }),
      startTimes: page.startTimes(i),
      summaries: page.summaries(i, times, values),
    };
  }

  #spanOf(i: number): Span {
    const page = this.#page;
    const known = this.#spans.get(page.timesKey(i));
    // The bytes of a steady interval are the same for any number of samples.
    if (known?.all.length === page.samples(i)) return known;
    const { fromMs, toMs, sampled } = this.#wanted;
    // The reader's memory takes only what it keeps.
    const take = sampled === undefined ? (length: number) => this.#arena.take(length) : undefined;
    const all = page.times(i, this.#shared, take);
    const begin = lowerBound(all, 0, all.length, fromMs);
    const end = lowerBound(all, begin, all.length, toMs + 1);
    const span = { all, begin, end, times: end - begin === all.length ? all : all.subarray(begin, end) };
    this.#spans.set(page.timesKey(i), span);
    return span;
  }
}

function sampledOf(
  { all, begin, end }: Span,
  { firstMs, lengthMs, stepMs }: SampledRanges,
  arena: ColumnArena,
): NonNullable<Span['sampled']> {
  const places: number[] = [];
  for (let at = begin; at < end;) {
    const startMs = firstMs + Math.floor(((all[at] as number) - firstMs) / stepMs) * stepMs;
    while (at < end && (all[at] as number) < startMs + lengthMs) places.push(at++);
    at = lowerBound(all, at, end, startMs + stepMs);
  }
  const times = arena.take(places.length);
  for (let k = 0; k < places.length; k++) times[k] = all[places[k] as number] as number;
  return { places: Uint32Array.from(places), times };
}

/** Whether any time between the two, both included, is in one of the sampled ranges. */
export function isSampled(sampled: SampledRanges | undefined, fromMs: number, toMs: number): boolean {
  if (sampled === undefined) return true;
  const { firstMs, lengthMs, stepMs } = sampled;
  return firstMs + Math.floor((toMs - firstMs) / stepMs) * stepMs + lengthMs > fromMs;
}
