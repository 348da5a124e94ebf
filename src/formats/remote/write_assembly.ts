/**
 * Assembles the batch of a remote write or OTLP request. Samples go straight into columns, and series come
 * from a cache where possible. Invalid data is counted, and the first error is reported. The cache depends on the
 * encoding, so each protocol's decoder has its own assembly.
 */

import { InputBudget } from '../../lib/base/index.ts';
import {
  BatchColumns,
  type BatchExemplar,
  type BatchMetadata,
  type BatchRoster,
  ColumnPool,
  CounterResetHint,
  compareBytes,
  FloatHistogram,
  HistogramError,
  isValidMetricName,
  type Labels,
  labelsLength,
  metricNameLabel,
  notePrefix,
  noteStoreRefs,
  type PieceEnd,
  RosterBuilder,
  type SeriesPlacement,
  seriesSizeFault,
  type WriteBatch,
  withStartZeros,
} from '../../lib/model/index.ts';
import { Collisions } from './collisions.ts';
import { RemoteRequestError, remoteErrorCodes } from './errors.ts';
import { knownFields } from './known_fields.ts';
import { KnownSeries, rosterSeriesMax } from './known_series.ts';
import type { ProtoReader } from './proto_reader.ts';
import { readRemoteHistogram } from './read_histogram.ts';

/** Samples of one request; an empty one takes two bytes on the wire and twenty in memory. */
const requestSamplesMax = 4_000_000;
/** Histograms, exemplars and metadata of one request together: each is an object, and two bytes may be one. */
const requestObjectsMax = 500_000;
/** The memory that each takes on its way into the head. A series counts only if it is not cached. */
const bytesOf = { sample: 80, object: 500, bucket: 32, series: 500, label: 60, character: 2 } as const;
/** Samples are counted in lots, which keeps their loop short. */
const samplesPerLot = 4096;
const cacheBytesMax = 2 ** 31;
/** The series of a request are remembered together. Senders whose requests never repeat fill this memory in vain. */
const rostersMax = 256;
/**
 * Once that memory is full, only one in so many new requests replaces an old one. Each leaves tens of kilobytes to a full garbage
 * collection.
 */
const requestsPerReplacement = 16;
/** Batches that are being stored at a time and whose columns are used again. */
const lentBatchesMax = 64;
/** Shared by the decoders of a thread, so that its limit does not grow with their number. */
const columnPool = new ColumnPool();

/** Senders repeat a start time with every sample. The head would refuse an older zero. */
const startAgeMaxMs = 3_600_000;

const shownSeriesLengthMax = 300;

const sampleValue = 0x09;
const sampleTimestamp = 0x10;
/** A sample as nearly all are sent: field 2 of 16 bytes, the value, and a timestamp whose varint has six bytes (1971 to 2109). */
const usualSample = { start: 0x091012, bytes: 18 } as const;
/** The same with the value 0, which protobuf leaves out. */
const zeroSample = { start: 0x100712, bytes: 9 } as const;

/** What `write_relabel_configs` did to a request. */
export interface Relabeled {
  readonly dropped: { floats: number; histograms: number; exemplars: number };
  collidingSamples: number;
  /** The first of the series that collide. */
  collidingSeries?: string;
}

export interface AssemblyOptions {
  /** A number that senders cannot guess. */
  readonly hashSeed: number;
  /** The memory that the series cache may take now. */
  readonly cacheBytes?: () => number;
  readonly findsCollisions?: boolean;
  /** Returns the same object for as long as no series changes its shard. */
  readonly placement?: () => SeriesPlacement;
}

export interface DecodedRemoteWrite {
  /** To be given back with `settled`. */
  readonly batch: WriteBatch;
  /** Samples that were refused here, with `firstError` telling why. */
  readonly rejected: number;
  readonly firstError?: string;
  /**
   * Positions of the zero samples at created timestamps. The sender did not send them, so their rejection is not an
   * error.
   */
  readonly zeroSamplesAt?: readonly number[];
  /** Absent if no series was dropped and none collided. */
  readonly relabeled?: Relabeled;
}

/** The cache of series from earlier requests, up to a size limit. */
class SeriesMemory {
  readonly known: KnownSeries;
  readonly roster: RosterBuilder;
  readonly collisions: Collisions = new Collisions();
  /** By the first series of the request, the one used last at the end. */
  readonly rosters: Map<number, BatchRoster> = new Map();
  /** The new requests that are still to be passed over. */
  #skipsLeft = 0;

  constructor(seed: number, labelEnd: PieceEnd | undefined) {
    this.known = new KnownSeries(seed, labelEnd);
    this.roster = new RosterBuilder(this.known);
  }

  finishRoster(): BatchRoster {
    this.known.remembersRoster = this.#skipsLeft === 0;
    const roster = this.roster.finish();
    if (roster.series.isTransient === true) this.#skipsLeft = Math.max(0, this.#skipsLeft - 1);
    else this.#remember(roster);
    return roster;
  }

  #remember(roster: BatchRoster): void {
    const first = roster.ids[0];
    if (first === undefined) return;
    this.#forget(first);
    this.rosters.set(first, roster);
    this.known.rosterSeries += roster.ids.length;
    // Requests that repeat name each series once. More is the sign of requests that do not.
    const seriesMax = Math.min(rosterSeriesMax, 2 * this.known.size);
    for (const oldest of this.rosters.keys()) {
      if (this.rosters.size <= rostersMax && this.known.rosterSeries <= seriesMax) break;
      this.#forget(oldest);
      this.#skipsLeft = requestsPerReplacement - 1;
    }
  }

  follow(placement: SeriesPlacement | undefined): void {
    if (placement === this.known.placement) return;
    this.known.placement = placement;
    for (const first of this.rosters.keys()) this.#forget(first);
  }

  #forget(first: number): void {
    this.known.rosterSeries -= this.rosters.get(first)?.ids.length ?? 0;
    this.rosters.delete(first);
  }
}

export class WriteAssembly {
  readonly columns: BatchColumns = new BatchColumns(lentBatchesMax, columnPool);
  readonly #newMemory: () => SeriesMemory;
  readonly #budgetBytes: () => number;
  readonly #findsCollisions: boolean;
  readonly #placement: AssemblyOptions['placement'];
  #lastSeriesCount = 0;
  /** The origin of the series of each batch that is in use. */
  readonly #origins = new WeakMap<
    WriteBatch,
    { readonly memory: SeriesMemory; readonly roster: BatchRoster }
  >();
  #memory: SeriesMemory;
  #exemplars: BatchExemplar[] = [];
  #metadata: BatchMetadata[] = [];
  #zeroSamplesAt: number[] = [];
  /** The exemplars of the current series. */
  #seriesExemplars: Omit<BatchExemplar, 'ref'>[] = [];
  #objects = 0;
  /** The memory of the current request. */
  budget: InputBudget = new InputBudget('the request');
  #grantedSamples = 0;
  #rejected = 0;
  #firstError: string | undefined;
  #relabeled: Relabeled | undefined;
  /** The position of the last histogram, or -1. */
  #histogramAt = -1;

  /** `labelEnd` finds the labels in the protocol's encoding of a series. OTLP has no such encoding. */
  constructor(options: AssemblyOptions, labelEnd?: PieceEnd) {
    const { hashSeed, cacheBytes = () => cacheBytesMax, findsCollisions = false } = options;
    this.#findsCollisions = findsCollisions;
    this.#placement = options.placement;
    this.#newMemory = () => new SeriesMemory(hashSeed, labelEnd);
    this.#budgetBytes = () => Math.min(cacheBytes(), cacheBytesMax);
    this.#memory = this.#newMemory();
  }

  get known(): KnownSeries {
    return this.#memory.known;
  }

  /** The memory of the series cache, and of what a refused request has left. */
  get heldBytes(): number {
    return this.known.heldBytes + this.columns.heldBytes + this.#objects * bytesOf.object;
  }

  /** Whether to call `forget` before the next batch. */
  get isCacheObsolete(): boolean {
    return this.known.isObsolete(this.#budgetBytes());
  }

  /** Forgets all series. */
  forget(): void {
    this.#memory = this.#newMemory();
  }

  /** Starts a batch. */
  begin(): void {
    this.columns.begin();
    this.#memory.follow(this.#placement?.());
    this.#memory.known.beginRequest(this.#budgetBytes());
    this.#memory.roster.begin(undefined);
    this.#dropObjects();
    this.#zeroSamplesAt = [];
    this.budget = new InputBudget('the request');
    this.#grantedSamples = samplesPerLot;
    this.#rejected = 0;
    this.#firstError = undefined;
    this.#relabeled = undefined;
    this.#histogramAt = -1;
  }

  #dropObjects(): void {
    this.#exemplars = [];
    this.#metadata = [];
    this.#seriesExemplars = [];
    this.#objects = 0;
  }

  finish(startTimes?: Float64Array): DecodedRemoteWrite {
    const memory = this.#memory;
    const roster = memory.finishRoster();
    this.#lastSeriesCount = roster.ids.length;
    const unmarked: WriteBatch = {
      series: roster.series,
      storeRefs: roster.storeRefs,
      ...this.columns.finish(),
      ...(startTimes === undefined ? {} : { startTimes }),
      ...(this.#exemplars.length === 0 ? {} : { exemplars: this.#exemplars }),
      ...(this.#metadata.length === 0 ? {} : { metadata: this.#metadata }),
    };
    const batch = withStartZeros(unmarked, this.#zeroSamplesAt);
    this.#origins.set(batch, { memory, roster });
    this.#dropObjects();
    if (batch.refs.length > 0) memory.known.endRequest(batch.timestamps[0] as number);
    return {
      batch,
      rejected: this.#rejected,
      ...(this.#firstError === undefined ? {} : { firstError: this.#firstError }),
      ...(this.#zeroSamplesAt.length === 0 ? {} : { zeroSamplesAt: this.#zeroSamplesAt }),
      ...(this.#relabeled === undefined ? {} : { relabeled: this.#relabeled }),
    };
  }

  /** Called once the batch is stored or abandoned. `isHeld`: its columns may still be read. */
  settled(batch: WriteBatch, isHeld: boolean): void {
    const origin = this.#origins.get(batch);
    this.#origins.delete(batch);
    // Under a former placement, the references may be those of other shards.
    if (origin !== undefined && batch.series.placed?.by === origin.memory.known.placement)
      noteStoreRefs(origin.roster, origin.memory.known);
    if (!isHeld) this.columns.release(batch);
  }

  /**
   * Gives the samples from `firstSample` on, and the exemplars since the last series, to a known series. For `source`, see
   * Collisions; it defaults to the series' spelling, and is -1 if that is not cached.
   */
  keepSeries(series: number, firstSample: number, source?: number): void {
    const exemplars = this.#seriesExemplars;
    if (this.columns.count === firstSample && exemplars.length === 0) return;
    const { known, roster, rosters } = this.#memory;
    const next = roster.count;
    if (next === 0) roster.begin(rosters.get(series), this.#lastSeriesCount);
    const place = known.placeIn(series, next);
    if (place === next) roster.add(series);
    this.columns.assign(firstSample, place);
    if (this.#findsCollisions)
      this.#checkSource(series, source ?? known.spellingOf(series), place !== next, firstSample);
    if (exemplars.length === 0) return;
    for (const { labels, value, timestampMs } of exemplars)
      this.#exemplars.push({ ref: place, labels, value, timestampMs });
    this.#seriesExemplars = [];
  }

  #checkSource(series: number, source: number, isInRequest: boolean, firstSample: number): void {
    if (source < 0 || !this.#memory.collisions.collides(series, source, isInRequest)) return;
    const counts = this.#relabeledCounts();
    counts.collidingSamples += this.columns.count - firstSample;
    counts.collidingSeries ??= String(this.known.labels(series)).slice(0, shownSeriesLengthMax);
  }

  #relabeledCounts(): Relabeled {
    this.#relabeled ??= { dropped: { floats: 0, histograms: 0, exemplars: 0 }, collidingSamples: 0 };
    return this.#relabeled;
  }

  /** Drops what `keepSeries` would keep. A series has floats or histograms in a request, not both. */
  dropSeries(firstSample: number): void {
    const { dropped } = this.#relabeledCounts();
    const kind = this.#histogramAt >= firstSample ? 'histograms' : 'floats';
    dropped.exemplars += this.#seriesExemplars.length;
    dropped[kind] += this.#discard(firstSample);
  }

  refuseSeries(labels: Labels, firstSample: number, fault: string): void {
    this.#rejected += this.#discard(firstSample);
    this.#firstError ??= `${fault}: ${shownSeries(labels)}`;
  }

  /** Returns how many of the discarded samples the sender sent. */
  #discard(firstSample: number): number {
    let sent = this.columns.count - firstSample;
    this.columns.truncate(firstSample);
    while ((this.#zeroSamplesAt.at(-1) ?? -1) >= firstSample) {
      this.#zeroSamplesAt.pop();
      sent--;
    }
    this.#seriesExemplars.length = 0;
    this.#histogramAt = -1;
    return sent;
  }

  /** Refuses one sample, or data that belongs to no series. */
  refuse(reason: string): void {
    this.#rejected++;
    this.#firstError ??= reason;
  }

  /** Reads the fields at the cursor for as long as they are samples in the usual layouts. */
  readUsualSamples(reader: ProtoReader, end: number): void {
    const { view } = reader;
    const { columns } = this;
    const granted = this.#grantedSamples;
    let { at } = reader;
    while (at + zeroSample.bytes <= end && columns.count < granted) {
      const start = view.getInt32(at, true) & 0xffffff;
      const isZero = start === zeroSample.start;
      const next = at + (isZero ? zeroSample.bytes : usualSample.bytes);
      if (next > end || !(isZero || start === usualSample.start)) break;
      // Each has three bytes of the varint, after the tag or after a byte that was already read.
      const first = view.getInt32(next - 7, true);
      const second = view.getInt32(next - 4, true);
      const isUsual =
        (first & 0x808080ff) === (0x80808000 | sampleTimestamp) && (second & 0x80808000) === 0x808000;
      if (!isUsual) break;
      const place = columns.add(0, varintBits(second) * 2 ** 21 + varintBits(first));
      if (isZero) columns.setWords(place, 0, 0);
      else columns.setWords(place, view.getInt32(at + 3, true), view.getInt32(at + 7, true));
      at = next;
    }
    reader.seek(at);
  }

  /** Reads `Sample`, which both protocols have alike. */
  readSample(reader: ProtoReader, end: number): void {
    let valueLow = 0;
    let valueHigh = 0;
    let timeLow = 0;
    let timeHigh = 0;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === sampleValue) {
        reader.fixed64(end);
        valueLow = reader.low;
        valueHigh = reader.high;
      } else if (tag === sampleTimestamp) {
        reader.varint64(end);
        timeLow = reader.low;
        timeHigh = reader.high;
      } else reader.skipUnknown(tag, end, knownFields.sample);
    }
    const timestampMs = timeHigh * 0x1_0000_0000 + timeLow;
    if (!Number.isSafeInteger(timestampMs)) this.refuse(`timestamp ${timestampMs} is out of bounds`);
    else this.columns.setWords(this.addSample(timestampMs), valueLow, valueHigh);
  }

  /** Adds a sample of value 0 at the created timestamp, if `beforeMs` is up to an hour later. 0 means that there is none. */
  addZeroSample(createdMs: number, beforeMs: number): void {
    if (createdMs === 0 || !Number.isSafeInteger(createdMs)) return;
    if (createdMs >= beforeMs || createdMs < beforeMs - startAgeMaxMs) return;
    const at = this.addSample(createdMs);
    this.columns.setWords(at, 0, 0);
    this.#zeroSamplesAt.push(at);
  }

  /** Reads `Histogram`, which both protocols have alike; `createdMs` other than 0 puts an empty one of that time before it. */
  readHistogram(reader: ProtoReader, end: number, createdMs = 0): void {
    const draft = readRemoteHistogram(reader, end);
    this.countObject();
    const { timestampMs } = draft;
    if (!Number.isSafeInteger(timestampMs)) {
      this.refuse(`timestamp ${timestampMs} is out of bounds`);
      return;
    }
    try {
      const histogram = draft.build();
      this.countHistogram(histogram);
      if (createdMs !== 0 && timestampMs !== 0) this.addZeroHistogram(createdMs, timestampMs, histogram);
      this.#histogramAt = this.addSample(timestampMs);
      this.columns.setHistogram(this.#histogramAt, histogram);
    } catch (error) {
      if (!(error instanceof HistogramError)) throw error;
      this.refuse(error.message);
    }
  }

  addZeroHistogram(createdMs: number, beforeMs: number, like: FloatHistogram): void {
    const before = this.#zeroSamplesAt.length;
    this.addZeroSample(createdMs, beforeMs);
    if (this.#zeroSamplesAt.length === before) return;
    const { schema, zeroThreshold, customValues, isInteger } = like;
    const counterResetHint = CounterResetHint.Reset;
    const zero = new FloatHistogram({ schema, zeroThreshold, customValues, isInteger, counterResetHint });
    this.columns.setHistogram(this.#zeroSamplesAt.at(-1) as number, zero);
  }

  /** An exemplar that cannot be stored is dropped: as in Prometheus, exemplars never fail a request. */
  addExemplar(exemplar: Omit<BatchExemplar, 'ref'>): void {
    this.#countLabels(exemplar.labels.flat);
    if (Number.isSafeInteger(exemplar.timestampMs)) this.#seriesExemplars.push(exemplar);
  }

  addMetadata(metadata: BatchMetadata): void {
    const { metric, help, unit } = metadata;
    this.budget.take((metric.length + help.length + unit.length) * bytesOf.character);
    if (!metadata.metric.startsWith(notePrefix)) this.#metadata.push(metadata);
  }

  /** Throws InputLimitError if so many more series cannot fit. */
  expectSeries(count: number): void {
    this.budget.expect(count * bytesOf.series);
  }

  /** Counts a series that is not cached, and returns the limit that it exceeds, if any. Throws InputLimitError. */
  countSeries(flat: readonly string[]): string | undefined {
    this.budget.take(bytesOf.series);
    this.#countLabels(flat);
    return seriesSizeFault(flat);
  }

  #countLabels(flat: readonly string[]): void {
    this.budget.take((flat.length / 2) * bytesOf.label + labelsLength(flat) * bytesOf.character);
  }

  /** Throws InputLimitError. */
  countHistogram(histogram: FloatHistogram): void {
    const { positiveBuckets, negativeBuckets, positiveSpans, negativeSpans, customValues } = histogram;
    const spans = positiveSpans.length + negativeSpans.length;
    const numbers = positiveBuckets.length + negativeBuckets.length + (customValues?.length ?? 0);
    this.budget.take((numbers + 2 * spans) * bytesOf.bucket);
  }

  /** Throws InputLimitError, and RemoteRequestError: `request_too_large`. */
  countObject(): void {
    this.budget.take(bytesOf.object);
    if (++this.#objects > requestObjectsMax) {
      throw tooMany(requestObjectsMax, 'histograms, exemplars and metadata');
    }
  }

  /** Returns the sample's position. Throws as `countObject`. */
  addSample(timestampMs: number): number {
    if (this.columns.count >= this.#grantedSamples) {
      if (this.columns.count >= requestSamplesMax) throw tooMany(requestSamplesMax, 'samples');
      this.budget.take(samplesPerLot * bytesOf.sample);
      this.#grantedSamples = Math.min(requestSamplesMax, this.#grantedSamples + samplesPerLot);
    }
    // The series is only known after its samples have been read.
    return this.columns.add(0, timestampMs);
  }
}

/** The 21 bits in the upper three bytes of a word of a varint. */
function varintBits(word: number): number {
  return ((word >> 8) & 0x7f) | ((word >> 9) & 0x3f80) | ((word >> 10) & 0x1fc000);
}

function shownSeries(labels: Labels): string {
  const isHuge = seriesSizeFault(labels.flat) !== undefined;
  return isHuge ? labels.get(metricNameLabel).slice(0, shownSeriesLengthMax) : labels.toString();
}

function tooMany(max: number, what: string): RemoteRequestError {
  return new RemoteRequestError(remoteErrorCodes.tooLarge, `the request has more than ${max} ${what}`);
}

/**
 * Sorts a series' labels, as Prometheus does for senders that do not. Labels with empty values are dropped. `fault`
 * is an earlier error, which takes precedence.
 */
export function sortedLabels(
  pairs: [name: string, value: string][],
  fault: string | undefined,
): { readonly flat: string[]; readonly fault: string | undefined } {
  const isSorted = pairs.every(
    (pair, i) => i === 0 || compareBytes(pairs[i - 1]?.[0] as string, pair[0]) < 0,
  );
  if (!isSorted) pairs.sort(([a], [b]) => compareBytes(a, b));
  const twice = isSorted ? undefined : pairs.find(([name], i) => name === pairs[i + 1]?.[0]);
  const repeated = twice === undefined ? undefined : `label name ${JSON.stringify(twice[0])} is not unique`;
  const flat: string[] = [];
  for (const pair of pairs) if (pair[1] !== '') flat.push(pair[0], pair[1]);
  return { flat, fault: fault ?? repeated };
}

/** What is wrong with the name of a series, if anything. */
export function nameFault(labels: Labels): string | undefined {
  const name = labels.get(metricNameLabel);
  if (name === '') return 'the metric name is missing';
  return isValidMetricName(name) ? undefined : 'the metric name is invalid';
}
