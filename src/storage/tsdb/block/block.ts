/**
 * One block: from matchers to columns, reading only the pages in which a series that matched has samples in the range
 * asked for.
 */

import { ByteFormatError, type Pace } from '../../../lib/base/index.ts';
import { lowerBound, type Matcher, type PartMemory, type Share } from '../../../lib/model/index.ts';
import type { Digests } from '../digest.ts';
import { openPage, type Page } from '../page/page.ts';
import { openTimesPage, TimesColumns } from '../page/times_columns.ts';
import { type ChargeRead, sampleBytes } from '../sample_bytes.ts';
import { damaged, isMismatch } from './errors.ts';
import { type BlockHeader, storedBytes } from './format/block_header.ts';
import { timesPagesFrom } from './format/keys.ts';
import type { PageEntry } from './index/index_builder.ts';
import { IndexReader, type SeriesInfo } from './index/index_reader.ts';
import { readsAtOnceMax } from './limits.ts';
import { type BlockDeps, BlockSource, type PageKey } from './read/block_source.ts';
import type { Sized } from './read/byte_cache.ts';
import { ChunkDecoder, isSampled, type WantedTimes } from './read/chunk_decoder.ts';
import { ColumnArena } from './read/column_arena.ts';
import { concatParts, type SeriesPart } from './read/series_part.ts';

const allTimes = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY] as const;
const everything: WantedTimes = { fromMs: allTimes[0], toMs: allTimes[1] };
/** The labels that a pass over the block holds at a time. */
const describedAtOnce = 4096;

/** About what labels, their key and their hash take in memory. */
const describedBytes = 500;

/** A page, and which of the series asked for, `[from, end)`, may be in it. */
interface WantedPage {
  readonly number: number;
  readonly entry: PageEntry;
  readonly from: number;
  readonly end: number;
}

interface OpenPage extends WantedPage {
  readonly decoder: ChunkDecoder;
}

/** Series whose ordinals ascend, and the pages that have their samples. */
interface Matched {
  readonly series: readonly SeriesInfo[];
  readonly pages: readonly WantedPage[];
}

const noneMatched: Matched = { series: [], pages: [] };

export interface Selection extends WantedTimes {
  readonly matchers: readonly Matcher[];
  /** Columns are cut from it, if there is any. */
  readonly memory?: PartMemory | undefined;
  readonly charge?: ChargeRead | undefined;
  /** Narrows the matching series. */
  readonly slice?: { ordinals(block: Block, matchers: readonly Matcher[]): Promise<Uint32Array> } | undefined;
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
  /** What the manifest records, so that it is known without a request. Undefined for a local block. */
  inBucket: { readonly id: string; readonly stage: number; digests(): Digests | undefined } | undefined;
  /** Set if the block has series of other shards too. Reads leave those out; the header counts them. */
  readonly share: Share | undefined;

  constructor(shard: number, header: BlockHeader, deps: BlockDeps) {
    this.header = header;
    this.source = new BlockSource(shard, header, deps);
    this.index = new IndexReader(this.source, deps.share);
    this.share = deps.share;
  }

  /** The first instant that is not the block's any more. */
  get endMs(): number {
    return this.header.startMs + this.header.lengthMs;
  }

  get bytes(): number {
    return Math.ceil(storedBytes(this.header) * (this.share?.fraction ?? 1));
  }

  /** Whether a sample may lie in the range, both ends included. */
  overlaps(fromMs: number, toMs: number): boolean {
    return this.header.minTimeMs <= toMs && this.header.maxTimeMs >= fromMs;
  }

  /** Whether it is known without reading that no series passes the matchers; `key` is their `selectionKey`. */
  lacks(matchers: readonly Matcher[], key: string): boolean {
    return !this.index.mayHave(matchers) || this.source.known<Matched>(key)?.series.length === 0;
  }

  /** Series in the block's order; series without a sample in the range are left out. */
  async select(selection: Selection, key: string, pace: Pace): Promise<SeriesPart[]> {
    const { fromMs, toMs, slice } = selection;
    const known = slice === undefined ? this.source.known<Matched>(key) : undefined;
    const matched = known ?? (await this.#match(selection, key, pace));
    if (matched.series.length === 0) return [];
    const pages = matched.pages.filter(({ entry }) => isWanted(entry, selection));
    if (fromMs <= this.header.minTimeMs && toMs >= this.header.maxTimeMs)
      return this.#read({ series: matched.series, pages }, selection, pace);
    const series = matched.series.filter((one) => isWanted(one, selection));
    return this.#read({ series, pages: wantedPages(pages, series) }, selection, pace);
  }

  /** Queries come again with the same matchers, and then want the same label sets, whose keys they have made. */
  async #match({ matchers, slice, charge }: Selection, key: string, pace: Pace): Promise<Matched> {
    const describe = async (ordinals: Uint32Array): Promise<Sized<Matched>> => {
      if (ordinals.length === 0) return { value: noneMatched, bytes: 0 };
      await pace.pauseIfDue();
      const bytes = ordinals.length * describedBytes;
      charge?.(bytes);
      const series = await this.index.describe(ordinals, ...allTimes, pace);
      const pages = wantedPages(numbered(await this.index.pages()), series);
      charge?.(-bytes);
      return { value: { series, pages }, bytes };
    };
    if (slice !== undefined) return (await describe(await slice.ordinals(this, matchers))).value;
    return this.source.derived(key, async () => describe(await this.index.find(matchers, pace)));
  }

  /** All series in the block's order, a few pages in memory at a time, past the cache. */
  stream(pace: Pace, wanted: WantedTimes = everything): AsyncGenerator<SeriesPart> {
    return this.#stream(pace, wanted, { pages: readsAtOnceMax, onError: (error) => Promise.reject(error) });
  }

  /** Like `stream`, but skips the pages that are damaged, or whose part of the index is. */
  salvage(pace: Pace): AsyncGenerator<SeriesPart> {
    const onError = (error: unknown): Promise<never[]> =>
      isMismatch(error) ? Promise.resolve([]) : Promise.reject(error);
    return this.#stream(pace, everything, { pages: 1, onError });
  }

  /** Reads every page, without decoding the samples. Throws BlockError. */
  async verifyPages(pause: () => Promise<void>): Promise<void> {
    const times = new TimesColumns();
    for (const [number, entry] of (await this.index.pages()).entries()) {
      await this.#open([{ number, entry, from: 0, end: 0 }], times, false);
      await pause();
    }
  }

  /** A page is open from its first series to its last. A series is decoded when its turn comes. */
  async *#stream(
    pace: Pace,
    wanted: WantedTimes,
    { pages: atOnce, onError }: { pages: number; onError: (error: unknown) => Promise<never[]> },
  ): AsyncGenerator<SeriesPart> {
    const waiting = numbered(await this.index.pages().catch(onError))
      .filter(({ entry }) => isWanted(entry, wanted))
      .sort((a, b) => a.entry.firstOrdinal - b.entry.firstOrdinal);
    const times = new TimesColumns();
    const arena = ColumnArena.ofSmallBuffers();
    let open: OpenPage[] = [];
    for (let at = 0, ordinal = 0; at < waiting.length; at += atOnce) {
      const some = waiting.slice(at, at + atOnce);
      for (const [i, page] of (await this.#open(some, times, false).catch(onError)).entries())
        open.push({
          ...(some[i] as WantedPage),
          decoder: new ChunkDecoder(page, this.header, times, wanted, arena),
        });
      // Series before the next page's first are complete.
      const end = waiting[at + atOnce]?.entry.firstOrdinal ?? this.header.series;
      for (; ordinal < end; ordinal = Math.min(end, ordinal + describedAtOnce)) {
        const ordinals = new Uint32Array(Math.min(describedAtOnce, end - ordinal)).map((_, i) => ordinal + i);
        for (const series of await this.index
          .describe(ordinals, wanted.fromMs, wanted.toMs, pace)
          .catch(onError)) {
          if (this.share?.owns(series.labels) === false) continue;
          const chunks = open.flatMap(({ decoder, number }) => this.#decode(decoder, number, series) ?? []);
          if (chunks.length > 0) yield joinedChunks(chunks, arena);
          const rest = pace.pauseIfDue();
          if (rest !== undefined) await rest;
        }
      }
      open = open.filter(({ entry }) => entry.lastOrdinal >= end);
    }
  }

  async #read({ series, pages: wanted }: Matched, selection: Selection, pace: Pace): Promise<SeriesPart[]> {
    const { memory, charge } = selection;
    const chunks = new Array<SeriesPart[] | undefined>(series.length);
    const arena = new ColumnArena(memory);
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
        const rest = pace.pauseIfDue();
        if (rest !== undefined) await rest;
        // Throws if a block that is read concurrently has exceeded the limit.
        charge?.(0);
        const { number, from: first, end } = wanted[from + i] as WantedPage;
        const decoder = new ChunkDecoder(pages[i] as Page, this.header, times, selection, arena);
        for (let k = first; k < end; k++) {
          const chunk = this.#decode(decoder, number, series[k] as SeriesInfo);
          if (chunk === undefined) continue;
          const read = [chunk];
          charge?.(sampleBytes(read));
          if (chunks[k] === undefined) chunks[k] = read;
          else chunks[k]?.push(chunk);
        }
      }
    }
    const parts: SeriesPart[] = [];
    for (const ofSeries of chunks) if (ofSeries !== undefined) parts.push(joinedChunks(ofSeries, arena));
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

  #decode(decoder: ChunkDecoder, page: number, series: SeriesInfo): SeriesPart | undefined {
    try {
      return decoder.read(series);
    } catch (cause) {
      if (!(cause instanceof ByteFormatError)) throw cause;
      throw damaged(this.source.name(`page ${page}`), 'it contradicts itself', cause);
    }
  }
}

function isExpected(page: Page, { firstOrdinal, lastOrdinal }: PageEntry): boolean {
  return page.count > 0 && page.ordinal(0) === firstOrdinal && page.ordinal(page.count - 1) === lastOrdinal;
}

function openPageSized(bytes: Uint8Array): Sized<Page> {
  const value = openPage(bytes);
  return { value, bytes: value.bytes };
}

function openTimesPageSized(bytes: Uint8Array): Sized<Uint8Array> {
  const value = openTimesPage(bytes);
  return { value, bytes: value.length };
}

function numbered(pages: readonly PageEntry[]): WantedPage[] {
  return pages.map((entry, number) => ({ number, entry, from: 0, end: 0 }));
}

function isWanted(
  { minTimeMs, maxTimeMs }: Pick<PageEntry, 'minTimeMs' | 'maxTimeMs'>,
  { fromMs, toMs, sampled }: WantedTimes,
): boolean {
  return minTimeMs <= toMs && maxTimeMs >= fromMs && isSampled(sampled, minTimeMs, maxTimeMs);
}

/** The pages that may have any of the series, whose ordinals ascend. */
function wantedPages(pages: readonly WantedPage[], series: readonly SeriesInfo[]): WantedPage[] {
  const ordinals = Float64Array.from(series, ({ ordinal }) => ordinal);
  const wanted: WantedPage[] = [];
  for (const { number, entry } of pages) {
    const from = lowerBound(ordinals, 0, ordinals.length, entry.firstOrdinal);
    const end = lowerBound(ordinals, from, ordinals.length, entry.lastOrdinal + 1);
    if (from < end) wanted.push({ number, entry, from, end });
  }
  return wanted;
}

/** The chunks of a series may be in pages of any order. */
function joinedChunks(chunks: SeriesPart[], arena: ColumnArena): SeriesPart {
  if (chunks.length > 1) chunks.sort((a, b) => (a.times[0] as number) - (b.times[0] as number));
  return concatParts(chunks, arena);
}
