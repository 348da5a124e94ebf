/**
 * Remote write 1.0: a snappy block of `prometheus.WriteRequest` becomes a write batch in one pass, straight into
 * columns. A series that breaks the rules is refused with its samples and the rest is kept; a body that can't be read
 * is refused whole. One decoder serves all senders of a thread and remembers their series: in the steady state a series
 * costs a comparison of its bytes, and requests that repeat themselves get the same arrays with the store's references.
 */

import {
  exemplarLabels,
  Labels,
  labelsMax,
  TextCache,
  tooManyLabels,
  type WriteBatch,
} from '../../lib/model/index.ts';
import { type Fingerprinter, fingerprintBytes } from './fingerprints/fingerprinter.ts';
import { knownFields } from './known_fields.ts';
import { noRequest, ProtoReader } from './proto_reader.ts';
import { readExemplar, readMetadata } from './read_extras.ts';
import { uncompressWrite } from './snappy.ts';
import {
  type AssemblyOptions,
  type DecodedRemoteWrite,
  nameFault,
  sortedLabels,
  WriteAssembly,
} from './write_assembly.ts';
import {
  fingerprintedSeries,
  requestMetadata,
  requestSeries,
  seriesLabel,
  skipLabels,
} from './write_fields.ts';
import type { Admit } from './write_rules.ts';

export interface RemoteWriteOptions extends AssemblyOptions {
  /** Bytes of the uncompressed request. */
  readonly sizeMax: number;
  /** Applied once to each new series; the cache holds its result. A dropped series is not cached: there may be no end of them. */
  readonly admit?: Admit | undefined;
  /** Shared by the decoders of a thread. */
  readonly texts?: TextCache;
}

// Tags of the fields that are read: number * 8 + wire type.
const seriesSample = 0x12;
const seriesExemplar = 0x1a;
const seriesHistogram = 0x22;
const labelName = 0x0a;
const labelValue = 0x12;

/** A label is a tag, a length and its bytes. One of over 16 KiB is cut elsewhere, which only costs memory. */
function labelEnd(body: Uint8Array, start: number, end: number): number {
  if (end - start < 3) return end;
  const low = body[start + 1] as number;
  return Math.min(
    end,
    start + (low < 0x80 ? 2 + low : 3 + (low & 0x7f) + ((body[start + 2] as number) << 7)),
  );
}

/** A part from another worker, whose series may have fingerprints in place of labels. */
export type DecodedPart =
  | (DecodedRemoteWrite & {
      /** A fingerprint would not have done for some of its series. */
      readonly neededLabels: boolean;
    })
  /** The positions of the fields whose fingerprints are unknown. Nothing was decoded. */
  | { readonly missing: readonly number[] };

/** The spellings of a part's fingerprints, in their order. Decoding is synchronous, so all decoders of a thread share it. */
const spellings: number[] = [];

export class RemoteWriteDecoder {
  readonly #options: RemoteWriteOptions;
  readonly #assembly: WriteAssembly;
  readonly #texts: TextCache;
  #reader = noRequest;
  /** Defined while a part from another worker is read. */
  #fingerprinter: Fingerprinter | undefined;
  #neededLabels = false;
  // The series being read.
  #pairs: [name: string, value: string][] = [];
  #fault: string | undefined;

  constructor(options: RemoteWriteOptions) {
    this.#options = options;
    this.#assembly = new WriteAssembly(options, labelEnd);
    this.#texts = options.texts ?? new TextCache(options.hashSeed);
  }

  /** Throws RemoteRequestError: `snappy_corrupt`, `message_malformed`, `request_too_large`. */
  decode(body: Uint8Array): DecodedRemoteWrite {
    return this.decodeRequest(uncompressWrite(body, this.#options.sizeMax));
  }

  /** As `decode`, for a request that is not compressed. */
  decodeRequest(bytes: Uint8Array): DecodedRemoteWrite {
    if (this.#assembly.isCacheObsolete) this.#assembly.forget();
    return this.#read(bytes, undefined);
  }

  /** As `decodeRequest`. The cache learns the fingerprints of the series that come with their labels. */
  decodePart(bytes: Uint8Array, fingerprinter: Fingerprinter): DecodedPart {
    if (this.#assembly.isCacheObsolete) this.#assembly.forget();
    const missing = this.missingIn(bytes);
    if (missing.length > 0) return { missing };
    this.#neededLabels = false;
    return { ...this.#read(bytes, fingerprinter), neededLabels: this.#neededLabels };
  }

  /** The positions of the part's fields whose fingerprints are unknown. */
  missingIn(bytes: Uint8Array): number[] {
    const reader = new ProtoReader(bytes);
    const { known } = this.#assembly;
    const missing: number[] = [];
    for (let position = 0, found = 0, last = -1, end = bytes.length; reader.at < end; position++) {
      const tag = reader.tag(end);
      if (tag !== fingerprintedSeries) {
        reader.skip(tag, end);
        continue;
      }
      const seriesEnd = reader.window(end);
      last = known.findFingerprint(reader.view, reader.at, last);
      if (last < 0) missing.push(position);
      else spellings[found++] = last;
      reader.seek(seriesEnd);
    }
    return missing;
  }

  #read(bytes: Uint8Array, fingerprinter: Fingerprinter | undefined): DecodedRemoteWrite {
    this.#assembly.begin();
    this.#fingerprinter = fingerprinter;
    this.#reader = new ProtoReader(bytes);
    try {
      return this.#readRequest();
    } finally {
      this.#reader = noRequest;
    }
  }

  #readRequest(): DecodedRemoteWrite {
    const reader = this.#reader;
    const end = reader.length;
    for (let found = 0; reader.at < end;) {
      const tag = reader.tag(end);
      if (tag === requestSeries) this.#readSeries(reader.window(end));
      else if (tag === fingerprintedSeries && this.#fingerprinter !== undefined)
        this.#readFingerprinted(reader.window(end), spellings[found++] as number);
      else if (tag === requestMetadata) this.#readMetadata(reader.window(end));
      else reader.skipUnknown(tag, end, knownFields.writeRequest);
    }
    return this.#assembly.finish();
  }

  get heldBytes(): number {
    return this.#assembly.heldBytes;
  }

  /** Called once the batch is stored or abandoned. `isHeld`: its columns may still be read. */
  settled(batch: WriteBatch, isHeld: boolean): void {
    this.#assembly.settled(batch, isHeld);
  }

  #readSeries(end: number): void {
    const reader = this.#reader;
    const assembly = this.#assembly;
    const { known } = assembly;
    const firstSample = assembly.columns.count;
    const start = reader.at;
    let labelsEnd = known.guessEnd(reader.view, start, end);
    let series = -1;
    if (
      labelsEnd >= 0 &&
      labelsEnd <= end &&
      (labelsEnd === end || reader.bytes[labelsEnd] !== seriesLabel)
    ) {
      series = known.take();
    } else {
      skipLabels(reader, end);
      labelsEnd = reader.at;
      series = known.find(reader.bytes, start, labelsEnd);
    }
    if (series < 0) this.#beginLabels(start);
    else reader.seek(labelsEnd);
    const isWhole = this.#readFields(labelsEnd, end);
    const isCached = series >= 0 && isWhole;
    if (isCached) assembly.keepSeries(series, firstSample);
    const hasSpelling = isCached || this.#keepNew(start, isWhole ? labelsEnd : -1, end, firstSample);
    if (this.#fingerprinter === undefined) return;
    if (!hasSpelling || known.addFingerprint(this.#fingerprinter, reader.view, start, labelsEnd))
      this.#neededLabels = true;
  }

  #readFingerprinted(end: number, spelling: number): void {
    const assembly = this.#assembly;
    const firstSample = assembly.columns.count;
    this.#reader.seek(this.#reader.at + fingerprintBytes);
    this.#readFields(0, end);
    assembly.keepSeries(assembly.known.takeSpelling(spelling), firstSample);
  }

  /** Reads the rest of a series. Returns false if it has labels after `labelsEnd`. */
  #readFields(labelsEnd: number, end: number): boolean {
    const reader = this.#reader;
    const assembly = this.#assembly;
    assembly.readUsualSamples(reader, end);
    let isWhole = true;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === seriesSample) assembly.readSample(reader, reader.window(end));
      else if (tag === seriesLabel && reader.at <= labelsEnd) this.#readLabel(reader.window(end));
      else if (tag === seriesLabel) {
        // The labels are read again after the other fields.
        isWhole = false;
        reader.skip(tag, end);
      } else if (tag === seriesHistogram) assembly.readHistogram(reader, reader.window(end));
      else if (tag === seriesExemplar) this.#readSeriesExemplar(reader.window(end));
      else reader.skipUnknown(tag, end, knownFields.series);
    }
    return isWhole;
  }

  /** `labelsEnd` is negative when labels follow other fields. Such an encoding is not cached. Returns whether this one is. */
  #keepNew(start: number, labelsEnd: number, end: number, firstSample: number): boolean {
    const { known } = this.#assembly;
    if (labelsEnd < 0) this.#readLabelsAnew(start, end);
    const sorted = sortedLabels(this.#pairs, this.#fault);
    const sent = Labels.fromSortedFlat(sorted.flat);
    const tooLarge = this.#assembly.countSeries(sorted.flat);
    const labels = sorted.fault ?? tooLarge ?? nameFault(sent) ?? this.#options.admit?.(sent) ?? sent;
    if (typeof labels === 'string') this.#assembly.refuseSeries(sent, firstSample, labels);
    else if (labels === false) this.#assembly.dropSeries(firstSample);
    else if (labelsEnd < 0) this.#assembly.keepSeries(known.intern(labels), firstSample);
    else this.#assembly.keepSeries(known.add(this.#reader.bytes, start, labelsEnd, labels), firstSample);
    return labels instanceof Labels && labelsEnd >= 0 && !known.isFull;
  }

  /** The leading labels may have been skipped as a cache hit. */
  #readLabelsAnew(start: number, end: number): void {
    const reader = this.#reader;
    this.#beginLabels(start);
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === seriesLabel) this.#readLabel(reader.window(end));
      else reader.skip(tag, end);
    }
  }

  #beginLabels(start: number): void {
    this.#pairs = [];
    this.#fault = undefined;
    this.#reader.seek(start);
  }

  #readLabel(end: number): void {
    const reader = this.#reader;
    this.#assembly.budget.take(end - reader.at);
    let name: string | undefined = '';
    let value: string | undefined = '';
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === labelName) name = this.#text(reader.window(end));
      else if (tag === labelValue) value = this.#text(reader.window(end));
      else reader.skipUnknown(tag, end, knownFields.label);
    }
    if (name === undefined || value === undefined) this.#fault ??= 'a label is not valid UTF-8';
    else if (name === '') this.#fault ??= 'a label name is empty';
    else if (this.#pairs.length >= labelsMax) this.#fault ??= tooManyLabels;
    else this.#pairs.push([name, value]);
  }

  #text(end: number): string | undefined {
    const reader = this.#reader;
    const text = this.#texts.text(reader.bytes, reader.at, end);
    reader.seek(end);
    return text;
  }

  #readSeriesExemplar(end: number): void {
    this.#assembly.countObject();
    const { pairs, value, timestampMs } = readExemplar(this.#reader, end);
    const labels = pairs === undefined ? undefined : exemplarLabels(pairs);
    if (labels !== undefined) this.#assembly.addExemplar({ labels, value, timestampMs });
  }

  #readMetadata(end: number): void {
    this.#assembly.countObject();
    const metadata = readMetadata(this.#reader, end);
    if (metadata !== undefined) this.#assembly.addMetadata(metadata);
  }
}
