/**
 * Writes a page: many series' samples under one key and one checksum, docs/formats/page.md. Equal columns of times
 * are stored once in a page, and once in a block where it shares them.
 */
import { assert, ByteWriter } from '../../../lib/base/index.ts';
import { type HistogramColumn, type Points, sliceSummaries } from '../../../lib/model/index.ts';
import { encodeValues } from '../codec/values.ts';
import { packFrame } from './frame.ts';
import { encodeHistograms } from './histograms.ts';
import {
  Column,
  directoryColumns,
  epochsVersion,
  headerBytes,
  histogramsVersion,
  pageSeriesMax,
  pageVersion,
  seriesSamplesMax,
  sharedFlag,
  sharedOffsetBits,
  summariesVersion,
  timesPageBytes,
  timesPagesMax,
} from './layout.ts';
import { type SharedPlace, SharedTimes } from './shared_times.ts';
import { encodeSummaries } from './summaries.ts';
import { TimesEncoder } from './times_encoder.ts';

/** Where a block is, for the next one to be compared with. */
interface BlockPlace {
  readonly at: number;
  readonly bytes: number;
}

/** Stands for "none" among offsets of blocks, of which 0 is one. */
const none = -1;

/** Holds the body of a page of ordinary size until it is compressed. */
const bodyScratch = new Uint8Array(256 * 1024);

export class PageBuilder {
  readonly #shared: SharedTimes;
  readonly #encoder: TimesEncoder;
  readonly #ordinals: number[] = [];
  readonly #samples: number[] = [];
  /** Offsets among the blocks, or references. */
  readonly #timesAt: number[] = [];
  readonly #valuesAt: number[] = [];
  readonly #histogramsAt: number[] = [];
  readonly #startTimesAt: number[] = [];
  readonly #epochsAt: number[] = [];
  readonly #summariesAt: number[] = [];
  readonly #blocks = new ByteWriter(4096);
  readonly #timesByChecksum = new Map<number, BlockPlace>();
  readonly #timesPages: number[] = [];
  #version = pageVersion;

  /** Pages of one block have one `shared`, whose page is closed before each of theirs. */
  constructor(shared: SharedTimes = new SharedTimes(), encoder: TimesEncoder = new TimesEncoder()) {
    this.#shared = shared;
    this.#encoder = encoder;
  }

  /** Series added since the last finish. */
  get count(): number {
    return this.#ordinals.length;
  }

  /** Bytes of the page as it stands, before compression. */
  get size(): number {
    return headerBytes + this.#directoryBytes + this.#blocks.length;
  }

  get #directoryBytes(): number {
    return this.count * (directoryColumns[this.#version] ?? 0) * 4;
  }

  /**
   * Adds samples `[from, to)` of the columns, at least one, as series `ordinal`, which is above those added before.
   * Times are integers in ms and ascend.
   */
  add(ordinal: number, block: Points, from: number, to: number): void {
    const samples = to - from;
    const { times, values, histograms, startTimes, epochs } = block;
    assert(samples > 0 && samples <= seriesSamplesMax, 'a chunk has no samples, or too many for a page');
    assert(from >= 0 && to <= times.length && to <= values.length, 'the columns end before the chunk');
    assert(this.count < pageSeriesMax, 'a page is full of series');
    assert(ordinal > (this.#ordinals.at(-1) ?? -1) && ordinal <= 0xffff_ffff, 'an ordinal is out of order');
    this.#ordinals.push(ordinal);
    this.#samples.push(samples);
    this.#timesAt.push(this.#addTimes(times, from, to, true));
    this.#valuesAt.push(this.#blocks.length);
    encodeValues(values, from, to, this.#blocks);
    this.#histogramsAt.push(this.#addHistograms(histograms, from, to));
    const isKnown = startTimes?.subarray(from, to).some((time) => time !== 0) === true;
    this.#startTimesAt.push(isKnown ? this.#addTimes(startTimes, from, to, false) : none);
    if (epochs !== undefined) this.#version = Math.max(this.#version, epochsVersion);
    this.#epochsAt.push(epochs === undefined ? none : this.#addTimes(epochs, from, to, false));
    this.#summariesAt.push(this.#addSummaries(block, from, to));
  }

  #addSummaries({ times, values, summaries: all }: Points, from: number, to: number): number {
    const summaries = sliceSummaries(all, from, to);
    if (summaries === undefined) return none;
    this.#version = Math.max(this.#version, summariesVersion);
    const at = this.#blocks.length;
    const chunk = { times: times.subarray(from, to), values: values.subarray(from, to), summaries };
    encodeSummaries(chunk, this.#blocks);
    return at;
  }

  #addTimes(times: Float64Array, from: number, to: number, mayShare: boolean): number {
    const blocks = this.#blocks;
    const { bytes, checksum } = this.#encoder.encode(times, from, to);
    const place = this.#timesByChecksum.get(checksum);
    if (place !== undefined) {
      const other = blocks.bytes.subarray(place.at, place.at + place.bytes);
      if (Buffer.compare(bytes, other) === 0) return place.at;
    }
    const shared = mayShare ? this.#reference(this.#shared.place(bytes, checksum)) : undefined;
    if (shared !== undefined) return shared;
    const at = blocks.length;
    blocks.raw(bytes);
    this.#timesByChecksum.set(checksum, { at, bytes: bytes.length });
    return at;
  }

  /** Undefined where the page refers to too many others already. */
  #reference(place: SharedPlace | undefined): number | undefined {
    if (place === undefined) return undefined;
    let at = this.#timesPages.indexOf(place.page);
    if (at < 0) {
      if (this.#timesPages.length >= timesPagesMax) return undefined;
      at = this.#timesPages.push(place.page) - 1;
    }
    return sharedFlag + at * 2 ** sharedOffsetBits + place.offset;
  }

  #addHistograms(histograms: HistogramColumn | undefined, from: number, to: number): number {
    const own = histograms?.slice(from, to);
    if (own === undefined || own.isEmpty) return none;
    const at = this.#blocks.length;
    this.#version = histogramsVersion;
    encodeHistograms(own, this.#blocks);
    return at;
  }

  /** The page of what was added, in a buffer of its own; the builder then is empty, for the next page. */
  finish(): Uint8Array<ArrayBuffer> {
    const page = packFrame(this.#body(), this.count, this.#timesPages.length, this.#version);
    this.#clear();
    return page;
  }

  #body(): Uint8Array<ArrayBuffer> {
    const { count } = this;
    const tableAt = this.#directoryBytes;
    const blocksAt = tableAt + this.#timesPages.length * timesPageBytes;
    const length = blocksAt + this.#blocks.length;
    const body = length <= bodyScratch.length ? bodyScratch.subarray(0, length) : new Uint8Array(length);
    const words = new Uint32Array(body.buffer, 0, blocksAt / 4);
    const offset = (at: number): number => (at === none ? 0 : at < sharedFlag ? blocksAt + at : at);
    words.set(this.#ordinals, Column.Ordinal * count);
    words.set(this.#samples, Column.Samples * count);
    words.set(this.#timesAt.map(offset), Column.Times * count);
    words.set(this.#valuesAt.map(offset), Column.Values * count);
    words.set(this.#histogramsAt.map(offset), Column.Histograms * count);
    words.set(this.#startTimesAt.map(offset), Column.StartTimes * count);
    if (this.#version >= epochsVersion) words.set(this.#epochsAt.map(offset), Column.Epochs * count);
    if (this.#version >= summariesVersion) words.set(this.#summariesAt.map(offset), Column.Summaries * count);
    for (const [i, page] of this.#timesPages.entries()) {
      words[tableAt / 4 + i * 2] = page;
      words[tableAt / 4 + i * 2 + 1] = this.#shared.checksum(page);
    }
    body.set(this.#blocks.bytes.subarray(0, this.#blocks.length), blocksAt);
    return body;
  }

  #clear(): void {
    for (const column of [
      this.#ordinals,
      this.#samples,
      this.#timesAt,
      this.#valuesAt,
      this.#histogramsAt,
      this.#startTimesAt,
      this.#epochsAt,
      this.#summariesAt,
      this.#timesPages,
    ]) {
      column.length = 0;
    }
    this.#blocks.reset();
    this.#timesByChecksum.clear();
    this.#version = pageVersion;
  }
}
