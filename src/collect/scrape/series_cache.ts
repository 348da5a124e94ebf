/**
 * What a target exposed before: bytes of a series → entry → stored label set. Several spellings (entries) may
 * mean one label set (series). It guesses the next series from the order of the last scrape, tells new from
 * known, and knows which series the last good scrape held, so that a vanished one gets its staleness marker.
 */
import {
  type BatchExemplar,
  LabelSetTable,
  type Labels,
  PieceTable,
  type SharedText,
} from '../../lib/model/index.ts';
import { enlarged } from './enlarged.ts';

/** How many more entries than the last good scrape had are tolerated: this factor, and this many besides. */
const growthFactorMax = 2;
const growthCountMax = 1000;

const dropped = -1;
const never = -1;
// Shared by all caches: an empty typed array takes 200 bytes.
const nothing = new Uint8Array(0);
const noView = new DataView(nothing.buffer);
const noScrapes = new Int32Array(0);
const noPlaces = new Uint32Array(0);
const noTimes = new Float64Array(0);

type Sighting = 'new' | 'known' | 'repeated';

export class SeriesCache {
  /** By series: its newest exemplar, if that was exposed without a timestamp. */
  untimedExemplars: Map<number, Omit<BatchExemplar, 'ref'>> = new Map();
  readonly #seed: number;
  readonly #sharedText: SharedText | undefined;
  #keys: PieceTable;
  /** Per entry: index of its series, or `dropped`. */
  #seriesOf = new Int32Array(64);
  /** Per entry: the scrape that saw it last. */
  #lastScrape = new Int32Array(64);
  /** Per entry: the one that came after it in the scrape that saw it last. */
  #follower = new Int32Array(64);
  /** Per entry: in which formats it was found to be well written, one bit each. */
  #dialects = new Uint8Array(64);
  #dialect = 1;
  #firstEntry = never;
  #cursor = never;
  #scrape = 1;
  #lastGoodScrape = 0;
  #lastGoodEntries = 0;

  #labelSets: LabelSetTable;
  #seriesCount = 0;
  /** The running scrape brought a spelling that was not known. */
  #hasGrown = false;
  /** Per series: 1 when the last good scrape held it and staleness applies to it. */
  #tracked = new Uint8Array(64);
  /** Per series: the scrape in which it was last seen with staleness applying. */
  #trackedScrape = new Int32Array(64);
  /** Per series: its place in the batch, valid in the scrape noted beside it. */
  #place = new Uint32Array(64);
  #placeScrape = new Int32Array(64);
  /** Per series: the store's reference, -1 when unknown. */
  #storeRef = new Int32Array(64);
  /** Per series: 1 when its last sample was a histogram, as its marker then has to be. */
  #isHistogram = new Uint8Array(64);
  /** Per series: the time of its newest sample, 0 before the first; kept where start times are asked for. */
  #newestMs: Float64Array = noTimes;
  #hasHistograms = false;
  /** What is being parsed, and how it is compared; kept no longer than the scrape runs. */
  #body: Uint8Array = nothing;
  #bodyView: DataView = noView;

  constructor(seed: number, sharedText: SharedText | undefined) {
    this.#sharedText = sharedText;
    this.#seed = seed | 0;
    this.#keys = new PieceTable(this.#seed);
    this.#labelSets = new LabelSetTable(this.#seed, this.#sharedText);
  }

  get entryCount(): number {
    return this.#keys.size;
  }

  /** By series; another one after `compact`. */
  get labelSets(): LabelSetTable {
    return this.#labelSets;
  }

  storeRef(series: number): number {
    return this.#storeRef[series] as number;
  }

  setStoreRef(series: number, storeRef: number): void {
    this.#storeRef[series] = storeRef;
  }

  isHistogram(series: number): boolean {
    return this.#isHistogram[series] === 1;
  }

  setHistogram(series: number, isHistogram: boolean): void {
    if (isHistogram) this.#hasHistograms = true;
    if (this.#hasHistograms) this.#isHistogram[series] = isHistogram ? 1 : 0;
  }

  newestMs(series: number): number {
    return this.#newestMs[series] ?? 0;
  }

  setNewestMs(series: number, timestampMs: number): void {
    if (series >= this.#newestMs.length) this.#newestMs = enlarged(this.#newestMs, this.#tracked.length);
    this.#newestMs[series] = timestampMs;
  }

  /** Starts a scrape. */
  begin(): void {
    this.#cursor = never;
  }

  /** The running scrape's format, as a bit: what is well written in one may be a fault in another. */
  speak(dialect: number): void {
    this.#dialect = dialect;
    if (this.#place.length < this.#tracked.length) this.#wake();
  }

  /** See KnownSeries. */
  rest(): void {
    this.#keys.rest();
    this.#labelSets.rest();
    // Valid within a scrape.
    this.#trackedScrape = noScrapes;
    this.#place = noPlaces;
    this.#placeScrape = noScrapes;
  }

  #wake(): void {
    const seriesMax = this.#tracked.length;
    this.#trackedScrape = new Int32Array(seriesMax);
    this.#place = new Uint32Array(seriesMax);
    this.#placeScrape = new Int32Array(seriesMax);
  }

  /** See ExpositionSink; the guess is `expectedEntry`. */
  expectedEnd(body: Uint8Array, at: number): number {
    const entry = this.expectedEntry;
    if (entry < 0 || ((this.#dialects[entry] as number) & this.#dialect) === 0) return -1;
    if (body !== this.#body) {
      this.#body = body;
      this.#bodyView = new DataView(body.buffer, body.byteOffset, body.byteLength);
    }
    return this.#keys.matchEndIn(entry, this.#bodyView, at, body.length);
  }

  get expectedEntry(): number {
    return this.#cursor < 0 ? this.#firstEntry : (this.#follower[this.#cursor] as number);
  }

  /** See KnownSeries. To be called between scrapes, from `begin` on. */
  pass(body: Uint8Array, at: number): number {
    const entry = this.expectedEntry;
    const end = this.expectedEnd(body, at);
    if (end >= 0) this.#cursor = entry;
    return end;
  }

  get isDropped(): boolean {
    return this.seriesOf(this.#cursor) < 0;
  }

  find(body: Uint8Array, start: number, end: number): number {
    const entry = this.#keys.find(body, start, end);
    return entry >= 0 && ((this.#dialects[entry] as number) & this.#dialect) !== 0 ? entry : -1;
  }

  /** Adds a spelling of `labels`, or of a series that relabeling drops (undefined). Returns the entry. */
  add(body: Uint8Array, start: number, end: number, labels: Labels | undefined): number {
    const known = this.#keys.find(body, start, end);
    if (known >= 0) {
      // Known from another format, and as well written in this one.
      this.#dialects[known] = (this.#dialects[known] as number) | this.#dialect;
      return known;
    }
    const entry = this.#keys.add(body, start, end);
    this.#hasGrown = true;
    if (entry === this.#seriesOf.length) this.#growEntries();
    this.#seriesOf[entry] = labels === undefined ? dropped : this.#seriesIndex(labels);
    this.#dialects[entry] = this.#dialect;
    this.#lastScrape[entry] = never;
    this.#follower[entry] = never;
    return entry;
  }

  /** The index of an entry's series; negative when relabeling drops it. */
  seriesOf(entry: number): number {
    return this.#seriesOf[entry] as number;
  }

  /** Notes that the running scrape holds the entry, and tells how it stood before. */
  touch(entry: number): Sighting {
    if (this.#cursor < 0) this.#firstEntry = entry;
    else this.#follower[this.#cursor] = entry;
    this.#cursor = entry;
    const last = this.#lastScrape[entry] as number;
    this.#lastScrape[entry] = this.#scrape;
    if (last === this.#scrape) return 'repeated';
    return last < this.#lastGoodScrape || last === never ? 'new' : 'known';
  }

  /** The sample for which `touch` returned `sighting` is not stored. As in Prometheus, a new series then stays new. */
  reject(entry: number, sighting: Sighting): void {
    if (sighting === 'new') this.#lastScrape[entry] = never;
  }

  /** Staleness applies to the series in the running scrape. */
  track(series: number): void {
    this.#trackedScrape[series] = this.#scrape;
  }

  /**
   * Where the running scrape's batch holds the series: `next` when this is its first sample, which is thereby
   * noted. Two spellings of one series share a place.
   */
  placeIn(series: number, next: number): number {
    if (this.#placeScrape[series] === this.#scrape) return this.#place[series] as number;
    this.#placeScrape[series] = this.#scrape;
    this.#place[series] = next;
    return next;
  }

  /** The running scrape's batch starts anew: no series has a place in it. */
  replace(): void {
    this.#placeScrape.fill(never);
  }

  /** Ends a good scrape; calls `stale` for each series that the one before held and this one doesn't. */
  commit(stale: (series: number) => void): void {
    for (let series = 0; series < this.#seriesCount; series++) {
      const isTracked = this.#trackedScrape[series] === this.#scrape;
      if (!isTracked && this.#tracked[series] === 1) stale(series);
      this.#tracked[series] = isTracked ? 1 : 0;
    }
    let seen = 0;
    for (let entry = 0; entry < this.#keys.size; entry++)
      if (this.#lastScrape[entry] === this.#scrape) seen++;
    this.#lastGoodScrape = this.#scrape;
    this.#lastGoodEntries = seen;
    this.#end();
  }

  /** Ends a failed scrape: everything that the last good one held is stale. */
  abandon(stale: (series: number) => void): void {
    for (let series = 0; series < this.#seriesCount; series++) {
      if (this.#tracked[series] === 1) stale(series);
      this.#tracked[series] = 0;
    }
    this.#end();
  }

  #end(): void {
    if (!this.#hasGrown) this.#labelSets.rest();
    this.#hasGrown = false;
    this.#scrape++;
    this.#body = nothing;
    this.#bodyView = noView;
  }

  /** The series that the last good scrape held and to which staleness applies. */
  *trackedSeries(): IterableIterator<Labels> {
    for (let series = 0; series < this.#seriesCount; series++) {
      if (this.#tracked[series] === 1) yield this.#labelSets.get(series);
    }
  }

  /** Whether the cache holds enough series that are no longer exposed for `compact` to be due. */
  get isOvergrown(): boolean {
    return this.#keys.size > this.#lastGoodEntries * growthFactorMax + growthCountMax;
  }

  /** Between scrapes: forgets spellings that the last one didn't hold, or else all, and series without any. Series get new numbers. */
  compact(keepsLast = true): void {
    const old = {
      seriesOf: this.#seriesOf,
      lastScrape: this.#lastScrape,
      dialects: this.#dialects,
      labelSets: this.#labelSets,
      tracked: this.#tracked,
      storeRef: this.#storeRef,
      isHistogram: this.#isHistogram,
      newestMs: this.#newestMs,
      untimedExemplars: this.untimedExemplars,
    };
    this.untimedExemplars = new Map();
    const kept: number[] = [];
    this.#keys = this.#keys.retain((entry) => {
      const isKept = keepsLast && old.lastScrape[entry] === this.#scrape - 1;
      if (isKept) kept.push(entry);
      return isKept;
    });
    const entriesMax = Math.max(64, 2 ** Math.ceil(Math.log2(kept.length + 1)));
    this.#seriesOf = new Int32Array(entriesMax);
    this.#lastScrape = new Int32Array(entriesMax);
    this.#dialects = new Uint8Array(entriesMax);
    this.#follower = new Int32Array(entriesMax).fill(never);
    this.#firstEntry = never;
    this.#cursor = never;
    this.#labelSets = new LabelSetTable(this.#seed, this.#sharedText);
    this.#seriesCount = 0;
    this.#tracked = new Uint8Array(64);
    this.#wake();
    this.#storeRef = new Int32Array(64);
    this.#isHistogram = new Uint8Array(64);
    this.#newestMs = noTimes;
    for (const [entry, oldEntry] of kept.entries()) {
      const oldSeries = old.seriesOf[oldEntry] as number;
      this.#lastScrape[entry] = old.lastScrape[oldEntry] as number;
      this.#dialects[entry] = old.dialects[oldEntry] as number;
      const series = oldSeries < 0 ? dropped : this.#seriesIndex(old.labelSets.get(oldSeries));
      this.#seriesOf[entry] = series;
      if (series < 0) continue;
      this.#tracked[series] = old.tracked[oldSeries] as number;
      this.#storeRef[series] = old.storeRef[oldSeries] as number;
      this.#isHistogram[series] = old.isHistogram[oldSeries] as number;
      const exemplar = old.untimedExemplars.get(oldSeries);
      if (exemplar !== undefined) this.untimedExemplars.set(series, exemplar);
      const newestMs = old.newestMs[oldSeries] ?? 0;
      if (newestMs > 0) this.setNewestMs(series, newestMs);
    }
  }

  #seriesIndex(labels: Labels): number {
    const series = this.#labelSets.add(labels);
    if (series < this.#seriesCount) return series;
    this.#seriesCount++;
    if (series >= this.#tracked.length) this.#growSeries();
    this.#trackedScrape[series] = never;
    this.#placeScrape[series] = never;
    this.#storeRef[series] = -1;
    return series;
  }

  #growEntries(): void {
    this.#seriesOf = enlarged(this.#seriesOf);
    this.#lastScrape = enlarged(this.#lastScrape);
    this.#follower = enlarged(this.#follower);
    this.#dialects = enlarged(this.#dialects);
  }

  #growSeries(): void {
    const size = this.#tracked.length * 2;
    this.#tracked = enlarged(this.#tracked, size);
    this.#trackedScrape = enlarged(this.#trackedScrape, size);
    this.#placeScrape = enlarged(this.#placeScrape, size);
    this.#storeRef = enlarged(this.#storeRef, size);
    this.#isHistogram = enlarged(this.#isHistogram, size);
    this.#place = enlarged(this.#place, size);
  }
}
