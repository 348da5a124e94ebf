/**
 * Looks series up in a block's index, reading the chunks that the matchers need. A matcher that an absent label
 * satisfies (`a!="x"`, `a=""`) is answered by taking away the series whose value it refuses.
 */

import type { Pace } from '../../../../lib/base/index.ts';
import { compareBytes, Labels, type Matcher, MatchType, type Share } from '../../../../lib/model/index.ts';
import { damaged } from '../errors.ts';
import { chunkOf, firstChunkOf } from '../format/block_header.ts';
import { readsAtOnceMax } from '../limits.ts';
import { mapPaced } from '../pace.ts';
import { type BlockSource, trusting } from '../read/block_source.ts';
import { presentTimes, type SeriesTimes } from './absent_days.ts';
import { Section } from './chunk_frame.ts';
import type { PageEntry } from './index_builder.ts';
import {
  type NameEntry,
  PostingsChunk,
  parseNames,
  parsePages,
  parsePairs,
  SeriesChunk,
} from './index_chunks.ts';
import { passesFilter } from './label_filter.ts';
import { allOrdinals, intersect, type Ordinals, subtract, uniteDisjoint } from './ordinals.ts';

/** What the index says of one series. */
export interface SeriesInfo {
  readonly ordinal: number;
  readonly labels: Labels;
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
}

/** A label name or value, and a time during which some series has it. */
export interface LabelSpan {
  readonly text: string;
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
}

/** The label pairs of one name: numbers from `first` to `end` (exclusive). */
interface PairSpan {
  readonly first: number;
  readonly end: number;
}

/** Steps between two looks at the clock. */
const stepsAtOnce = 256;
const describedAtOnce = 4096;

const noOrdinals: Ordinals = new Uint32Array(0);

/** A shorter list is read again about as fast as it is found in the cache. */
const keptListMin = 64;

/** No other key in the cache starts with this character: a label name with it is quoted. */
const listKey = (matcher: Matcher): string => `@${matcher}`;

const literalsFirst = (a: Matcher, b: Matcher): number =>
  Number(a.setMatches === undefined) - Number(b.setMatches === undefined);

export class IndexReader {
  readonly #source: BlockSource;
  readonly #share: Share | undefined;

  constructor(source: BlockSource, share?: Share) {
    this.#share = share;
    this.#source = source;
  }

  get #header(): BlockSource['header'] {
    return this.#source.header;
  }

  /** False if the label filter rules out a match. Reads nothing. */
  mayHave(matchers: readonly Matcher[]): boolean {
    const filter = this.#header.file?.labelFilter;
    return filter === undefined || passesFilter(filter, matchers);
  }

  /** Starts to load the beginning of the index into the cache. The read that follows reports a failure. */
  prefetch(): void {
    this.#names().catch(() => undefined);
  }

  /** The ordinals of the series that pass all matchers, ascending. */
  async find(matchers: readonly Matcher[], pace: Pace): Promise<Ordinals> {
    if (!this.mayHave(matchers)) return noOrdinals;
    let found: Ordinals | undefined;
    const needed: (() => Ordinals | Promise<Ordinals>)[] = [];
    // Most blocks lack a value that a selective query names: then no posting list is read, and no regular expression
    // run.
    for (const matcher of matchers.filter((one) => !one.matches('')).sort(literalsFirst)) {
      const known = this.#source.known<Ordinals>(listKey(matcher));
      if (known !== undefined) {
        needed.push(() => known);
        continue;
      }
      const pairs = await this.#accepted(matcher, pace);
      if (pairs.length === 0) return noOrdinals;
      needed.push(() => this.#listOf(matcher, pairs, pace));
    }
    for (const list of needed) {
      const ordinals = await list();
      found = found === undefined ? ordinals : intersect(found, ordinals);
      if (found.length === 0) return noOrdinals;
    }
    found ??= allOrdinals(this.#header.series);
    for (const matcher of matchers) {
      if (!matcher.matches('')) continue;
      found = subtract(found, await this.#withPairs(await this.#refused(matcher, pace), pace));
    }
    return this.#share === undefined ? found : this.#owned(found, this.#share, pace);
  }

  async #owned(ordinals: Ordinals, share: Share, pace: Pace): Promise<Ordinals> {
    const owned: number[] = [];
    for await (const some of this.describeInBatches(ordinals, -Infinity, Infinity, pace))
      for (const { ordinal, labels } of some) if (share.owns(labels)) owned.push(ordinal);
    return Uint32Array.from(owned);
  }

  /** Long lists are kept: the queries of a dashboard name different metrics, but the same job and instance. */
  async #listOf(matcher: Matcher, pairs: readonly number[], pace: Pace): Promise<Ordinals> {
    const value = await this.#withPairs(pairs, pace);
    if (value.length >= keptListMin)
      await this.#source.derived(listKey(matcher), async () => ({ value, bytes: value.byteLength }));
    return value;
  }

  /** Labels and time ranges of these series, in their order, without those outside the time range. */
  async describe(ordinals: Ordinals, fromMs: number, toMs: number, pace: Pace): Promise<SeriesInfo[]> {
    const kept: { ordinal: number; minTimeMs: number; maxTimeMs: number; pairs: number[] }[] = [];
    const neededChunks = new Set<number>();
    await this.#eachSeries(ordinals, pace, (ordinal, times, pairs) => {
      if (!times.some((one) => one.minTimeMs <= toMs && one.maxTimeMs >= fromMs)) return;
      const [{ minTimeMs }, { maxTimeMs }] = [times[0] as SeriesTimes, times.at(-1) as SeriesTimes];
      kept.push({ ordinal, minTimeMs, maxTimeMs, pairs });
      for (const pair of pairs) neededChunks.add(this.#pairChunkOf(pair));
    });
    if (kept.length === 0) return [];
    const names = await this.#names();
    const texts: (readonly string[] | undefined)[] = [];
    const needed = [...neededChunks];
    for (let from = 0; from < needed.length; from += readsAtOnceMax) {
      const indexes = needed.slice(from, from + readsAtOnceMax);
      const chunks = await this.#source.chunks(Section.Pairs, indexes, parsePairs);
      for (const [i, index] of indexes.entries()) texts[index] = chunks[i];
      await pace.pauseIfDue();
    }
    const described: SeriesInfo[] = [];
    for (const { ordinal, minTimeMs, maxTimeMs, pairs } of kept) {
      const labels = Labels.fromSortedFlat(this.#flat(pairs, names, texts));
      described.push({ ordinal, labels, minTimeMs, maxTimeMs });
      if (described.length % stepsAtOnce === 0) await pace.pauseIfDue();
    }
    return described;
  }

  /** The same, holding the labels of a few thousand series at a time. */
  async *describeInBatches(
    ordinals: Ordinals,
    fromMs: number,
    toMs: number,
    pace: Pace,
  ): AsyncGenerator<SeriesInfo[]> {
    for (let at = 0; at < ordinals.length; at += describedAtOnce)
      yield await this.describe(ordinals.subarray(at, at + describedAtOnce), fromMs, toMs, pace);
  }

  /**
   * The values that these series have for a label, or without a name their label names. A text comes several times where
   * the times of its series do not overlap.
   */
  async labelSpans(name: string | undefined, ordinals: Ordinals, pace: Pace): Promise<LabelSpan[]> {
    if (ordinals.length === 0) return [];
    const wanted = name === undefined ? { first: 0, end: this.#header.pairs } : await this.#span(name);
    if (wanted === undefined) return [];
    const names = await this.#names();
    const firstPairs = names.map(({ firstPair }) => firstPair);
    const spans: { id: number; minTimeMs: number; maxTimeMs: number }[] = [];
    const lastOf = new Map<number, (typeof spans)[number]>();
    const add = ({ minTimeMs, maxTimeMs }: SeriesTimes, pairs: readonly number[]): void => {
      for (const pair of pairs) {
        if (pair < wanted.first || pair >= wanted.end) continue;
        const id = name === undefined ? chunkOf(firstPairs, pair) : pair;
        const last = lastOf.get(id);
        if (last !== undefined && minTimeMs <= last.maxTimeMs && maxTimeMs >= last.minTimeMs) {
          last.minTimeMs = Math.min(last.minTimeMs, minTimeMs);
          last.maxTimeMs = Math.max(last.maxTimeMs, maxTimeMs);
          continue;
        }
        const span = { id, minTimeMs, maxTimeMs };
        spans.push(span);
        lastOf.set(id, span);
      }
    };
    await this.#eachSeries(ordinals, pace, (_, times, pairs) => {
      for (const one of times) add(one, pairs);
    });
    const texts = name === undefined ? names.map((entry) => entry.name) : await this.labelValues(name, pace);
    return mapPaced(
      spans,
      ({ id, minTimeMs, maxTimeMs }) => ({ text: texts[id - wanted.first] as string, minTimeMs, maxTimeMs }),
      pace,
    );
  }

  async #eachSeries(
    ordinals: Ordinals,
    pace: Pace,
    take: (ordinal: number, times: readonly SeriesTimes[], pairs: number[]) => void,
  ): Promise<void> {
    const { firstItems } = this.#header.sections[Section.Series];
    for (let at = 0; at < ordinals.length;) {
      const index = chunkOf(firstItems, ordinals[at] as number);
      const chunk = await this.#seriesChunk(index);
      const first = firstItems[index] as number;
      const end = firstItems[index + 1] ?? Number.POSITIVE_INFINITY;
      trusting('series table', () => {
        for (; at < ordinals.length && (ordinals[at] as number) < end; at++) {
          const pairs: number[] = [];
          const entry = chunk.read((ordinals[at] as number) - first, pairs);
          const times =
            entry.absentDays === 0 ? [entry] : presentTimes(entry, entry.absentDays, this.#header.startMs);
          take(ordinals[at] as number, times, pairs);
        }
      });
      await pace.pauseIfDue();
    }
  }

  /** All label names of the block, sorted. */
  async labelNames(): Promise<string[]> {
    return (await this.#names()).map(({ name }) => name);
  }

  /** All values of a label, sorted. */
  async labelValues(name: string, pace: Pace): Promise<string[]> {
    const span = await this.#span(name);
    if (span === undefined) return [];
    const values: string[] = [];
    for (let pair = span.first; pair < span.end;) {
      const index = this.#pairChunkOf(pair);
      const first = this.#header.sections[Section.Pairs].firstItems[index] ?? 0;
      const some = (await this.#pairChunk(index)).slice(pair - first, span.end - first);
      if (some.length === 0) throw damaged('label pairs', `there is no pair ${pair}`);
      for (const value of some) values.push(value);
      pair += some.length;
      await pace.pauseIfDue();
    }
    return values;
  }

  /** The directory of the block's pages. */
  async pages(): Promise<readonly PageEntry[]> {
    const { firstItems } = this.#header.sections[Section.Pages];
    const parts: (readonly PageEntry[])[] = [];
    for (const index of firstItems.keys()) {
      parts.push(
        await this.#source.chunk(Section.Pages, index, (payload) => parsePages(payload, this.#header)),
      );
    }
    const [only] = parts;
    return parts.length === 1 && only !== undefined ? only : parts.flat();
  }

  /** For each ordinal, the time from the series' first sample to its last, without the days that it lacks. */
  async spansMs(pace: Pace): Promise<Float32Array> {
    const spans = new Float32Array(this.#header.series);
    await this.#eachSeries(allOrdinals(spans.length), pace, (ordinal, times) => {
      spans[ordinal] = times.reduce((sum, { minTimeMs, maxTimeMs }) => sum + maxTimeMs - minTimeMs, 0);
    });
    return spans;
  }

  /** Each value of a label with its series. */
  async *postingsOf(name: string): AsyncGenerator<{ value: string; ordinals: Ordinals }> {
    const { first = 0, end = 0 } = (await this.#span(name)) ?? {};
    for (let pair = first; pair < end; pair++)
      yield { value: await this.#value(pair), ordinals: await this.#postings(pair) };
  }

  /** Every label pair with the number of its series, names and values sorted. */
  async *pairCounts(): AsyncGenerator<{ name: string; value: string; series: number }> {
    for (const { name } of await this.#names()) {
      const span = await this.#span(name);
      if (span === undefined) continue;
      for (let pair = span.first; pair < span.end; pair++) {
        const series = (await this.#postings(pair)).length;
        yield { name, value: await this.#value(pair), series };
      }
    }
  }

  #flat(
    pairs: readonly number[],
    names: readonly NameEntry[],
    texts: readonly (readonly string[] | undefined)[],
  ): string[] {
    const { firstItems } = this.#header.sections[Section.Pairs];
    const flat = new Array<string>(pairs.length * 2);
    let name = 0;
    let at = 0;
    for (const pair of pairs) {
      while (name + 1 < names.length && (names[name + 1] as NameEntry).firstPair <= pair) name++;
      const chunk = this.#pairChunkOf(pair);
      const value = texts[chunk]?.[pair - (firstItems[chunk] as number)];
      const entry = names[name];
      if (value === undefined || entry === undefined)
        throw damaged('series table', `there is no pair ${pair}`);
      flat[at++] = entry.name;
      flat[at++] = value;
    }
    return flat;
  }

  /** Pairs whose value the matcher accepts; for matchers that need the label. */
  async #accepted(matcher: Matcher, pace: Pace): Promise<number[]> {
    const isSet = matcher.type === MatchType.Equal || matcher.type === MatchType.Regexp;
    if (!isSet || matcher.setMatches === undefined) {
      return this.#pairsWhere(matcher.name, (value) => matcher.matches(value), pace);
    }
    const pairs: number[] = [];
    for (const value of new Set(matcher.setMatches)) {
      const pair = await this.#pairOf(matcher.name, value);
      if (pair !== undefined) pairs.push(pair);
    }
    return pairs;
  }

  /** Pairs whose value the matcher refuses; for matchers that an absent label satisfies. */
  async #refused(matcher: Matcher, pace: Pace): Promise<number[]> {
    if (matcher.type === MatchType.NotEqual) {
      const pair = await this.#pairOf(matcher.name, matcher.value);
      return pair === undefined ? [] : [pair];
    }
    return this.#pairsWhere(matcher.name, (value) => !matcher.matches(value), pace);
  }

  async #pairsWhere(name: string, accepts: (value: string) => boolean, pace: Pace): Promise<number[]> {
    const span = await this.#span(name);
    if (span === undefined) return [];
    const pairs: number[] = [];
    const { firstItems } = this.#header.sections[Section.Pairs];
    for (let pair = span.first; pair < span.end;) {
      const index = this.#pairChunkOf(pair);
      const values = await this.#pairChunk(index);
      const first = firstItems[index] as number;
      if (pair >= first + values.length) throw damaged('label pairs', `there is no pair ${pair}`);
      for (; pair < span.end && pair < first + values.length; pair++) {
        if (accepts(values[pair - first] as string)) pairs.push(pair);
        if (pair % stepsAtOnce === 0) await pace.pauseIfDue();
      }
    }
    return pairs;
  }

  /** The pair's number by binary search, which reads a chunk or two. */
  async #pairOf(name: string, value: string): Promise<number | undefined> {
    const span = await this.#span(name);
    if (span === undefined) return undefined;
    const { firstItems } = this.#header.sections[Section.Pairs];
    let values: readonly string[] = [];
    let first = 0;
    let low = span.first;
    let high = span.end;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (middle < first || middle >= first + values.length) {
        const index = this.#pairChunkOf(middle);
        first = firstItems[index] ?? 0;
        values = await this.#pairChunk(index);
      }
      const text = values[middle - first];
      if (text === undefined) throw damaged('label pairs', `there is no pair ${middle}`);
      if (text === value) return middle;
      if (compareBytes(text, value) < 0) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }

  async #span(name: string): Promise<PairSpan | undefined> {
    const names = await this.#names();
    const at = names.findIndex((entry) => entry.name === name);
    const entry = names[at];
    if (entry === undefined) return undefined;
    return { first: entry.firstPair, end: names[at + 1]?.firstPair ?? this.#header.pairs };
  }

  async #value(pair: number): Promise<string> {
    const index = this.#pairChunkOf(pair);
    const first = this.#header.sections[Section.Pairs].firstItems[index] ?? 0;
    const value = (await this.#pairChunk(index))[pair - first];
    if (value === undefined) throw damaged('label pairs', `there is no pair ${pair}`);
    return value;
  }

  async #withPairs(pairs: readonly number[], pace: Pace): Promise<Ordinals> {
    const lists: Ordinals[] = [];
    for (const pair of pairs) {
      lists.push(await this.#postings(pair));
      await pace.pauseIfDue();
    }
    return uniteDisjoint(lists);
  }

  async #postings(pair: number): Promise<Ordinals> {
    const { firstItems } = this.#header.sections[Section.Postings];
    const pieces: Ordinals[] = [];
    for (let index = firstChunkOf(firstItems, pair); index < firstItems.length; index++) {
      if ((firstItems[index] as number) > pair) break;
      const chunk = await this.#source.chunk(Section.Postings, index, (payload) => {
        const value = new PostingsChunk(payload);
        return { value, bytes: value.bytes };
      });
      trusting('posting lists', () => chunk.collect(pair, this.#header.series, pieces));
    }
    if (pieces.length === 0) throw damaged('posting lists', `pair ${pair} has none`);
    return uniteDisjoint(pieces);
  }

  async #names(): Promise<readonly NameEntry[]> {
    const { firstItems } = this.#header.sections[Section.Names];
    const parts: (readonly NameEntry[])[] = [];
    for (const index of firstItems.keys())
      parts.push(await this.#source.chunk(Section.Names, index, parseNames));
    const [only] = parts;
    return parts.length === 1 && only !== undefined ? only : parts.flat();
  }

  #pairChunkOf(pair: number): number {
    return chunkOf(this.#header.sections[Section.Pairs].firstItems, pair);
  }

  #pairChunk(index: number): readonly string[] | Promise<readonly string[]> {
    return this.#source.chunk(Section.Pairs, index, parsePairs);
  }

  #seriesChunk(index: number): SeriesChunk | Promise<SeriesChunk> {
    return this.#source.chunk(Section.Series, index, (payload) => {
      const value = new SeriesChunk(payload, this.#header.startMs);
      return { value, bytes: value.bytes };
    });
  }
}
