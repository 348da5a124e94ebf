/**
 * One block: from matchers to columns, reading only the pages in which a series that matched has samples in the range
 * asked for.
 */

import { lowerBound, type Matcher, type PartMemory } from '../../model/index.ts';
import { PageFormatError } from '../codec/page_format_error.ts';
import { openPage, type Page } from '../page/page.ts';
import { openTimesPage, TimesColumns } from '../page/times_columns.ts';
import { type ChargeRead, sampleBytes } from '../sample_bytes.ts';
import type { BlockHeader } from './block_header.ts';
import { type BlockDeps, BlockSource, type PageKey } from './block_source.ts';
import type { Sized } from './byte_cache.ts';
import { ColumnArena } from './column_arena.ts';
import { damaged, isMismatch } from './errors.ts';
import type { PageEntry } from './index_builder.ts';
import { IndexReader, type SeriesInfo } from './index_reader.ts';
import { timesPagesFrom } from './keys.ts';
import { readsAtOnceMax } from './limits.ts';
import type { Ordinals } from './ordinals.ts';
import type { Pace } from './pace.ts';
import { concatParts, plainPart, type SeriesPart, withOptional } from './series_part.ts';

const allTimes = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY] as const;

/** About what labels, their key and their hash take in memory. */
const describedBytes = 500;

/** A page, and which of the series asked for, `[from, end)`, are in it. */
interface WantedPage {
  readonly number: number;
  readonly entry: PageEntry;
  readonly from: number;
  readonly end: number;
}

/** Series whose ordinals ascend, and the pages that have their samples. */
interface Matched {
  readonly series: readonly SeriesInfo[];
  readonly pages: readonly WantedPage[];
}

const noneMatched: Matched = { series: [], pages: [] };

export interface Selection {
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
  /** Columns are cut from it, if there is any. */
  readonly memory?: PartMemory | undefined;
  readonly charge?: ChargeRead | undefined;
}

/** A query asks every shard with the same list. */
const selectionKeys = new WeakMap<readonly Matcher[], string>();

/** Under which the series that pass the matchers are cached. */
export function selectionKey(matchers: readonly Matcher[]): string {
  let key = selectionKeys.get(matchers);
  if (key === undefined) {
    key = matchers.join();
    selectionKeys.set(matchers, key);
  }
  return key;
}

export class Block {
  readonly header: BlockHeader;
  readonly index: IndexReader;
  readonly source: BlockSource;

  constructor(shard: number, header: BlockHeader, deps: BlockDeps) {
    this.header = header;
    this.source = new BlockSource(shard, header, deps);
    this.index = new IndexReader(this.source);
  }

  /** The first instant that is not the block's any more. */
  get endMs(): number {
    return this.header.startMs + this.header.lengthMs;
  }

  get bytes(): number {
    return this.header.pageBytes + this.header.indexBytes;
  }

  /** Whether a sample may lie in the range, both ends included. */
  overlaps(fromMs: number, toMs: number): boolean {
    return this.header.minTimeMs <= toMs && this.header.maxTimeMs >= fromMs;
  }

  /** Whether it is known without reading that no series passes the matchers; `key` is their `selectionKey`. */
  lacks(key: string): boolean {
    return this.source.known<Matched>(key)?.series.length === 0;
  }

  /** Series in the block's order; series without a sample in the range are left out. */
  async select(selection: Selection, key: string, pace: Pace): Promise<SeriesPart[]> {
    const { matchers, fromMs, toMs } = selection;
    const matched = this.source.known<Matched>(key) ?? (await this.#match(matchers, key, pace));
    if (matched.series.length === 0) return [];
    if (fromMs <= this.header.minTimeMs && toMs >= this.header.maxTimeMs)
      return this.#read(matched, selection, pace);
    const series = matched.series.filter(
      ({ minTimeMs, maxTimeMs }) => minTimeMs <= toMs && maxTimeMs >= fromMs,
    );
    const pages = wantedPages(await this.index.pages(), 0, series, fromMs, toMs);
    return this.#read({ series, pages }, selection, pace);
  }

  /** Queries come again with the same matchers, and then want the same label sets, whose keys they have made. */
  #match(matchers: readonly Matcher[], key: string, pace: Pace): Promise<Matched> {
    return this.source.derived(key, async () => {
      const ordinals = await this.index.find(matchers, pace);
      if (ordinals.length === 0) return { value: noneMatched, bytes: 0 };
      await pace.pause();
      const series = await this.index.describe(ordinals, ...allTimes, pace);
      const pages = wantedPages(await this.index.pages(), 0, series, ...allTimes);
      return { value: { series, pages }, bytes: series.length * describedBytes };
    });
  }

  /** The whole block, a few pages in memory at a time, past the cache. */
  stream(pace: Pace): AsyncGenerator<SeriesPart> {
    return this.#stream(pace, readsAtOnceMax, (error) => Promise.reject(error));
  }

  /** Like `stream`, but skips the pages that are damaged, or whose part of the index is. */
  salvage(pace: Pace): AsyncGenerator<SeriesPart> {
    return this.#stream(pace, 1, (error) =>
      isMismatch(error) ? Promise.resolve([]) : Promise.reject(error),
    );
  }

  /** Reads every page, without decoding the samples. Throws BlockError. */
  async verifyPages(pause: () => Promise<void>): Promise<void> {
    const times = new TimesColumns();
    for (const [number, entry] of (await this.index.pages()).entries()) {
      await this.#open([{ number, entry, from: 0, end: 0 }], times, false);
      await pause();
    }
  }

  async *#stream(
    pace: Pace,
    pagesAtOnce: number,
    onError: (error: unknown) => Promise<never[]>,
  ): AsyncGenerator<SeriesPart> {
    const pages = await this.index.pages().catch(onError);
    const times = new TimesColumns();
    const arena = new ColumnArena();
    let held: SeriesPart | undefined;
    for (let from = 0; from < pages.length; from += pagesAtOnce) {
      const some = pages.slice(from, from + pagesAtOnce);
      const series = await this.index.describe(ordinalsOf(some), ...allTimes, pace).catch(onError);
      const wanted = wantedPages(some, from, series, ...allTimes);
      for (const [i, page] of (await this.#open(wanted, times, false).catch(onError)).entries()) {
        for (const part of this.#readPage(page, wanted[i] as WantedPage, series, times, allTimes)) {
          if (held === undefined) held = part;
          else if (held.labels.equals(part.labels)) held = concatParts([held, part], arena);
          else {
            yield held;
            held = part;
          }
        }
        await pace.pause();
      }
    }
    if (held !== undefined) yield held;
  }

  async #read(
    { series, pages: wanted }: Matched,
    { fromMs, toMs, memory, charge }: Selection,
    pace: Pace,
  ): Promise<SeriesPart[]> {
    const parts: SeriesPart[] = [];
    const arena = memory === undefined ? undefined : new ColumnArena(memory);
    const times = new TimesColumns();
    const open = (from: number): Page[] | Promise<Page[]> => {
      const some = wanted.slice(from, from + readsAtOnceMax);
      return this.#known(some, times) ?? this.#open(some, times, true);
    };
    let opening = open(0);
    for (let from = 0; from < wanted.length; from += readsAtOnceMax) {
      const pages = Array.isArray(opening) ? opening : await opening;
      opening = open(from + readsAtOnceMax);
      // It is waited for in the next round, unless this one fails first.
      if (!Array.isArray(opening)) opening.catch(() => undefined);
      for (let i = 0; i < pages.length; i++) {
        const rest = pace.pause();
        if (rest !== undefined) await rest;
        // Throws if a block that is read concurrently has exceeded the limit.
        charge?.(0);
        const read = this.#readPage(
          pages[i] as Page,
          wanted[from + i] as WantedPage,
          series,
          times,
          [fromMs, toMs],
          arena,
        );
        charge?.(sampleBytes(read));
        append(parts, read, arena);
      }
    }
    return parts;
  }

  /** As `#open`, if everything is in the cache. */
  #known(wanted: readonly WantedPage[], times: TimesColumns): Page[] | undefined {
    const pages: Page[] = [];
    for (const { number, entry } of wanted) {
      const page = this.source.knownPage<Page>(number);
      if (page === undefined || !isExpected(page, entry)) return undefined;
      for (const ref of page.timesPages) {
        if (times.has(ref.number)) continue;
        const body = this.source.knownPage<Uint8Array>(timesPagesFrom + ref.number);
        if (body === undefined) return undefined;
        times.add(ref.number, body);
      }
      pages.push(page);
    }
    return pages;
  }

  /** The pages, and in `times` what they refer to. */
  async #open(wanted: readonly WantedPage[], times: TimesColumns, isKept: boolean): Promise<Page[]> {
    if (wanted.length === 0) return [];
    const keys = wanted.map(({ number, entry }): PageKey => ({ number, crc: entry.crc }));
    const pages = await this.source.pages(keys, openPageSized, isKept);
    const refs = new Map<number, PageKey>();
    for (const [i, page] of pages.entries()) {
      const { number, entry } = wanted[i] as WantedPage;
      if (!isExpected(page, entry)) {
        const name = this.source.name(`page ${number}`);
        throw damaged(name, 'its series are not those that the index knows');
      }
      for (const ref of page.timesPages)
        if (!times.has(ref.number))
          refs.set(ref.number, { number: timesPagesFrom + ref.number, crc: ref.crc });
    }
    if (refs.size === 0) return pages;
    const bodies = await this.source.pages([...refs.values()], openTimesPageSized, isKept);
    for (const [i, number] of [...refs.keys()].entries()) times.add(number, bodies[i] as Uint8Array);
    return pages;
  }

  #readPage(
    page: Page,
    { number, from, end }: WantedPage,
    series: readonly SeriesInfo[],
    times: TimesColumns,
    range: readonly [fromMs: number, toMs: number],
    arena?: ColumnArena,
  ): SeriesPart[] {
    try {
      return readPage(page, this.header, series.slice(from, end), times, ...range, arena);
    } catch (cause) {
      if (!(cause instanceof PageFormatError)) throw cause;
      throw damaged(this.source.name(`page ${number}`), 'it contradicts itself', cause);
    }
  }
}

function isExpected(page: Page, { firstOrdinal, lastOrdinal }: PageEntry): boolean {
  return (
    page.count === lastOrdinal - firstOrdinal + 1 &&
    page.ordinal(0) === firstOrdinal &&
    page.ordinal(page.count - 1) === lastOrdinal
  );
}

function openPageSized(bytes: Uint8Array): Sized<Page> {
  const value = openPage(bytes);
  return { value, bytes: value.bytes };
}

function openTimesPageSized(bytes: Uint8Array): Sized<Uint8Array> {
  const value = openTimesPage(bytes);
  return { value, bytes: value.length };
}

/** The ordinals of all series of consecutive pages. */
function ordinalsOf(pages: readonly PageEntry[]): Ordinals {
  const first = pages[0]?.firstOrdinal ?? 0;
  const count = (pages.at(-1)?.lastOrdinal ?? -1) - first + 1;
  const ordinals = new Uint32Array(count);
  for (let i = 0; i < count; i++) ordinals[i] = first + i;
  return ordinals;
}

/** The pages, numbered from `firstNumber`, that hold samples in range of any of the series, whose ordinals ascend. */
function wantedPages(
  pages: readonly PageEntry[],
  firstNumber: number,
  series: readonly SeriesInfo[],
  fromMs: number,
  toMs: number,
): WantedPage[] {
  const wanted: WantedPage[] = [];
  let from = 0;
  for (const [i, entry] of pages.entries()) {
    while (from < series.length && (series[from] as SeriesInfo).ordinal < entry.firstOrdinal) from++;
    let end = from;
    while (end < series.length && (series[end] as SeriesInfo).ordinal <= entry.lastOrdinal) end++;
    if (end === from || entry.minTimeMs > toMs || entry.maxTimeMs < fromMs) continue;
    wanted.push({ number: firstNumber + i, entry, from, end });
  }
  return wanted;
}

/** A long series continues at the beginning of the next page. */
function append(parts: SeriesPart[], read: readonly SeriesPart[], arena: ColumnArena | undefined): void {
  const [first] = read;
  const last = parts.at(-1);
  const continues = first !== undefined && last !== undefined && first.labels === last.labels;
  if (continues) parts[parts.length - 1] = concatParts([last, first], arena ?? new ColumnArena());
  for (const part of continues ? read.slice(1) : read) parts.push(part);
}

/** Of a column of times those in a range, `[begin, end)`: for all series that have them one and the same array. */
interface Span {
  /** Of the whole column. */
  readonly count: number;
  readonly begin: number;
  readonly end: number;
  readonly times: Float64Array;
}

function spanOf(all: Float64Array, fromMs: number, toMs: number): Span {
  const count = all.length;
  const begin = lowerBound(all, 0, count, fromMs);
  const end = lowerBound(all, begin, count, toMs + 1);
  return { count, begin, end, times: end - begin === count ? all : all.subarray(begin, end) };
}

/** The samples in range of series that are all in this page; values are views of one column, which may be of a given arena. */
function readPage(
  page: Page,
  from: BlockHeader,
  series: readonly SeriesInfo[],
  shared: TimesColumns,
  fromMs: number,
  toMs: number,
  given?: ColumnArena,
): SeriesPart[] {
  const firstOrdinal = page.ordinal(0);
  let samples = 0;
  for (const { ordinal } of series) samples += page.samples(ordinal - firstOrdinal);
  const arena = given ?? new ColumnArena();
  const values = given?.take(samples) ?? new Float64Array(samples);
  const spans = new Map<number, Span>();
  const epochsByKey = new Map<number, Float64Array | undefined>();
  const parts: SeriesPart[] = [];
  let used = 0;
  let at = 0;
  for (const { ordinal, labels } of series) {
    const i = ordinal - firstOrdinal;
    const key = page.timesKey(i);
    const count = page.samples(i);
    let span = spans.get(key);
    if (span === undefined || span.count !== count) {
      span = spanOf(
        page.times(i, shared, (length) => arena.take(length)),
        fromMs,
        toMs,
      );
      spans.set(key, span);
    }
    page.values(i, values, at);
    const epochsKey = page.epochsKey(i);
    let epochs = epochsByKey.get(epochsKey);
    if (epochsKey !== 0 && epochs?.length !== count) {
      epochs = page.epochs(i);
      epochsByKey.set(epochsKey, epochs);
    }
    const { begin, end, times } = span;
    if (begin < end) {
      const column = values.subarray(at + begin, at + end);
      const histograms = page.histograms(i);
      const startTimes = page.startTimes(i);
      if (histograms === undefined && startTimes === undefined && epochs === undefined)
        parts.push(plainPart(labels, times, column, from));
      else {
        const part = { labels, times, values: column, from, epochs: epochs?.subarray(begin, end) };
        parts.push(withOptional(part, histograms?.slice(begin, end), startTimes?.subarray(begin, end)));
      }
      used += end - begin;
    }
    at += count;
  }
  // A few samples must not keep the columns of all alive.
  if (given !== undefined || used * 2 >= samples) return parts;
  const own = new ColumnArena();
  return parts.map((part) => copied(part, own));
}

function copied(part: SeriesPart, arena: ColumnArena): SeriesPart {
  const times = arena.take(part.times.length);
  const values = arena.take(part.times.length);
  times.set(part.times);
  values.set(part.values);
  return { ...part, times, values };
}
