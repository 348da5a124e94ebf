/**
 * Remote write 2.0 (prometheus.io/docs/specs/prw/remote_write_spec_2_0): `io.prometheus.write.v2.Request` becomes a write
 * batch in one pass over its series, after one over its symbols. A series is known by the numbers of its symbols, so in the
 * steady state no text is made, though every request has a symbol table of its own. A series that breaks the rules is
 * refused with its samples and the rest is kept; a body that can't be read is refused whole.
 */

import {
  exemplarLabels,
  Labels,
  LabelsBuilder,
  labelsMax,
  metricNameLabel,
  tooManyLabels,
  type WriteBatch,
} from '../../lib/model/index.ts';
import type { RemoteWriteOptions } from './decode_write.ts';
import { knownFields } from './known_fields.ts';
import { noRequest, ProtoReader } from './proto_reader.ts';
import { metricTypes } from './read_extras.ts';
import { uncompressWrite } from './snappy.ts';
import { SymbolCache } from './symbol_cache.ts';
import { type DecodedRemoteWrite, nameFault, sortedLabels, WriteAssembly } from './write_assembly.ts';

/** References of one series; far above what a label set may have. */
const seriesRefsMax = 2 * labelsMax;
const refsCountMin = 64;

// Tags of the fields that are read: number * 8 + wire type.
const requestSymbol = 0x22;
const requestSeries = 0x2a;
const seriesLabelRefs = 0x0a;
const seriesLabelRef = 0x08;
const seriesSample = 0x12;
const seriesHistogram = 0x1a;
const seriesExemplar = 0x22;
const seriesMetadata = 0x2a;
const seriesCreated = 0x30;
const sampleTimestamp = 0x10;
const sampleStart = 0x18;
const histogramStart = 0x88;
const exemplarLabelRefs = 0x0a;
const exemplarLabelRef = 0x08;
const exemplarValue = 0x11;
const exemplarTimestamp = 0x18;
const metadataType = 0x08;
const metadataHelp = 0x18;
const metadataUnit = 0x20;

/** A label is two symbol numbers of four bytes. */
const labelEnd = (_: Uint8Array, start: number, end: number): number => Math.min(start + 8, end);

export interface RemoteWrite2Options extends RemoteWriteOptions {
  /** Stores a sample of value 0 at a series' created timestamp (created-timestamp-zero-ingestion). */
  readonly zeroSamples?: boolean;
  /** A series' metadata becomes its `__type__` and `__unit__` (type-and-unit-labels). */
  readonly typeAndUnitLabels?: boolean;
}

/** One decoder serves all senders of a thread and remembers their series. */
export class RemoteWrite2Decoder {
  readonly #options: RemoteWrite2Options;
  readonly #assembly: WriteAssembly;
  #symbols: SymbolCache;
  #reader = noRequest;
  /** Numbers of the symbols of the series' labels: name, value, name, value... */
  #refs = new Int32Array(refsCountMin);
  #refBytes = new Uint8Array(this.#refs.buffer);
  #refView = new DataView(this.#refs.buffer);
  #refCount = 0;
  #refFault: string | undefined;
  /** The last metadata of each series, so that it is not passed on again; see `metadataMark`. */
  #saidOf = new Float64Array(refsCountMin);
  /** The metadata mark of the current series; 0 when it has no metadata. */
  #metadataMark = 0;
  /** The start timestamp of the previous sample of the current series. */
  #lastStartMs = 0;

  constructor(options: RemoteWrite2Options) {
    this.#options = options;
    this.#assembly = new WriteAssembly(options, labelEnd);
    this.#symbols = new SymbolCache(options.hashSeed);
  }

  /** Throws RemoteRequestError: `snappy_corrupt`, `message_malformed`, `request_too_large`. */
  decode(body: Uint8Array): DecodedRemoteWrite {
    return this.decodeRequest(uncompressWrite(body, this.#options.sizeMax));
  }

  /** The same for a request that is not compressed. */
  decodeRequest(bytes: Uint8Array): DecodedRemoteWrite {
    if (this.#assembly.isCacheObsolete || this.#symbols.isFull) this.#forget();
    this.#assembly.begin();
    this.#symbols.beginRequest(bytes);
    this.#reader = new ProtoReader(bytes);
    try {
      // Fields may come in any order, and every series needs the symbols.
      this.#eachField(requestSymbol, (end) => this.#symbols.read(this.#reader, end));
      this.#reader.seek(0);
      this.#eachField(requestSeries, (end) => this.#readSeries(end));
      return this.#assembly.finish();
    } finally {
      this.#reader = noRequest;
      this.#symbols.beginRequest(noRequest.bytes);
      this.#assembly.known.attachedBytes = this.#symbols.heldBytes + this.#saidOf.byteLength;
    }
  }

  get heldBytes(): number {
    return this.#assembly.heldBytes;
  }

  /** Called once the batch is stored or abandoned. `isHeld`: its columns may still be read. */
  settled(batch: WriteBatch, isHeld: boolean): void {
    this.#assembly.settled(batch, isHeld);
  }

  /** Series are keyed by symbol numbers, so both caches are cleared together. */
  #forget(): void {
    this.#assembly.forget();
    this.#symbols = new SymbolCache(this.#options.hashSeed);
    this.#saidOf = new Float64Array(refsCountMin);
  }

  #eachField(wanted: number, read: (end: number) => void): void {
    const known = [wanted >>> 3];
    const reader = this.#reader;
    const end = reader.length;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === wanted) read(reader.window(end));
      else reader.skipUnknown(tag, end, known);
    }
  }

  #readSeries(end: number): void {
    const reader = this.#reader;
    const assembly = this.#assembly;
    const firstSample = assembly.columns.count;
    const createdMs = this.#options.zeroSamples === true ? this.#peekTime(seriesCreated, end) : 0;
    this.#lastStartMs = 0;
    this.#refCount = 0;
    this.#refFault = undefined;
    this.#metadataMark = 0;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === seriesSample) this.#readSample(reader.window(end), createdMs);
      else if (tag === seriesLabelRefs) this.#readRefs(reader.window(end));
      else if (tag === seriesLabelRef) this.#readRef(end);
      else if (tag === seriesHistogram) this.#readHistogram(reader.window(end), createdMs);
      else if (tag === seriesExemplar) this.#readExemplar(reader.window(end));
      else if (tag === seriesMetadata) this.#readMetadata(reader.window(end));
      else if (tag === seriesCreated) reader.skip(tag, end);
      else reader.skipUnknown(tag, end, knownFields.series2);
    }
    this.#finishSeries(firstSample);
  }

  /** Looks ahead for a timestamp in the current message; 0 when it has none. */
  #peekTime(wanted: number, end: number): number {
    const reader = this.#reader;
    const start = reader.at;
    let timeMs = 0;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === wanted) timeMs = reader.integer(end);
      else reader.skip(tag, end);
    }
    reader.seek(start);
    return timeMs;
  }

  /** The start time of the sample at the cursor if it needs a zero, else 0. Older senders give `createdMs` for the series. */
  #newStartMs(tag: number, end: number, createdMs: number): number {
    if (this.#options.zeroSamples !== true) return 0;
    const startMs = this.#peekTime(tag, end) || createdMs;
    if (startMs === this.#lastStartMs) return 0;
    this.#lastStartMs = startMs;
    return startMs;
  }

  #readSample(end: number, createdMs: number): void {
    const startMs = this.#newStartMs(sampleStart, end, createdMs);
    if (startMs !== 0) this.#assembly.addZeroSample(startMs, this.#peekTime(sampleTimestamp, end));
    this.#assembly.readSample(this.#reader, end);
  }

  #readHistogram(end: number, createdMs: number): void {
    this.#assembly.readHistogram(this.#reader, end, this.#newStartMs(histogramStart, end, createdMs));
  }

  #readRefs(end: number): void {
    while (this.#reader.at < end) this.#readRef(end);
  }

  #readRef(end: number): void {
    const reader = this.#reader;
    reader.varint64(end);
    const number = reader.high === 0 ? this.#symbols.number(reader.low) : -1;
    if (number < 0) this.#refFault = `a label refers to symbol ${reader.low}, which is not there`;
    if (this.#refCount >= seriesRefsMax) {
      this.#refFault = tooManyLabels;
      return;
    }
    if (this.#refCount === this.#refs.length) this.#growRefs();
    this.#refs[this.#refCount++] = number;
  }

  #growRefs(): void {
    const longer = new Int32Array(this.#refs.length * 2);
    longer.set(this.#refs);
    this.#refs = longer;
    this.#refBytes = new Uint8Array(longer.buffer);
    this.#refView = new DataView(longer.buffer);
  }

  #finishSeries(firstSample: number): void {
    const { known } = this.#assembly;
    const end = this.#finishKey();
    const isRight = this.#refFault === undefined && this.#refCount > 0;
    let series = -1;
    // What follows the references in the buffer may look like the rest of a longer key.
    if (isRight && known.guessEnd(this.#refView, 0) === end) series = known.take();
    else if (isRight) series = known.find(this.#refBytes, 0, end);
    if (series < 0) series = this.#newSeries(firstSample, end);
    if (series < 0) return;
    this.#assembly.keepSeries(series, firstSample);
    if (this.#metadataMark !== 0) this.#keepMetadata(series, this.#metadataMark);
  }

  /** Returns the size of the series' cache key. If type and unit become labels, they follow the references. */
  #finishKey(): number {
    const count = this.#refCount;
    if (this.#options.typeAndUnitLabels !== true) return count * 4;
    if (count + 2 > this.#refs.length) this.#growRefs();
    this.#refs[count] = this.#metadataMark % typesMax;
    this.#refs[count + 1] = unitSymbolOf(this.#metadataMark);
    return (count + 2) * 4;
  }

  /** As in Prometheus, metadata with a type or a unit replaces both labels. */
  #withTypeAndUnit(labels: Labels): Labels {
    const mark = this.#metadataMark;
    if (this.#options.typeAndUnitLabels !== true || mark === 0) return labels;
    const type = mark % typesMax === 0 ? '' : (metricTypes[mark % typesMax] ?? '');
    const unit = this.#symbols.text(unitSymbolOf(mark)) ?? '';
    if (type === '' && unit === '') return labels;
    return new LabelsBuilder(labels).set('__type__', type).set('__unit__', unit).labels();
  }

  /** The number of a series that comes for the first time, or -1 for one that is refused or dropped. */
  #newSeries(firstSample: number, keyEnd: number): number {
    const { flat, fault } = this.#labelsOf(this.#refs.subarray(0, this.#refCount), this.#refFault);
    const sent = this.#withTypeAndUnit(Labels.fromSortedFlat(flat.slice()));
    const tooLarge = this.#assembly.countSeries(flat);
    const labels = fault ?? tooLarge ?? nameFault(sent) ?? this.#options.admit?.(sent) ?? sent;
    if (labels instanceof Labels) return this.#assembly.known.add(this.#refBytes, 0, keyEnd, labels);
    if (labels === false) this.#assembly.dropSeries(firstSample);
    else this.#assembly.refuseSeries(sent, firstSample, labels);
    return -1;
  }

  #labelsOf(
    refs: ArrayLike<number>,
    refFault: string | undefined,
  ): { readonly flat: string[]; readonly fault: string | undefined } {
    let fault = refFault;
    if (refs.length % 2 !== 0) fault ??= 'a label has no value';
    const pairs: [string, string][] = [];
    for (let i = 0; i + 1 < refs.length; i += 2) {
      const nameRef = refs[i] as number;
      const valueRef = refs[i + 1] as number;
      if (nameRef < 0 || valueRef < 0) continue;
      const name = this.#symbols.text(nameRef);
      const value = this.#symbols.text(valueRef);
      if (name === undefined || value === undefined) fault ??= 'a label is not valid UTF-8';
      else if (name === '') fault ??= 'a label name is empty';
      else pairs.push([name, value]);
    }
    return sortedLabels(pairs, fault);
  }

  #readExemplar(end: number): void {
    this.#assembly.countObject();
    const reader = this.#reader;
    const texts: string[] = [];
    let isValid = true;
    let value = 0;
    let timestampMs = 0;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === exemplarLabelRefs)
        for (const listEnd = reader.window(end); reader.at < listEnd;)
          isValid = this.#readExemplarText(listEnd, texts) && isValid;
      else if (tag === exemplarLabelRef) isValid = this.#readExemplarText(end, texts) && isValid;
      else if (tag === exemplarValue) value = reader.float(end);
      else if (tag === exemplarTimestamp) timestampMs = reader.integer(end);
      else reader.skipUnknown(tag, end, knownFields.exemplar);
    }
    const labels = isValid && texts.length % 2 === 0 ? exemplarLabels(texts) : undefined;
    if (labels !== undefined) this.#assembly.addExemplar({ labels, value, timestampMs });
  }

  /** Appends the next name or value to `texts`, and returns whether it is valid. */
  #readExemplarText(end: number, texts: string[]): boolean {
    const text = this.#symbols.uncachedText(this.#reader.unsigned(end));
    if (text === undefined || texts.length === seriesRefsMax) return false;
    const isName = texts.length % 2 === 0;
    // A label without a value is absent, and does not count towards the length limit.
    if (text === '' && !isName) texts.pop();
    else texts.push(text);
    return text !== '' || !isName;
  }

  #readMetadata(end: number): void {
    const reader = this.#reader;
    let type = 0;
    let help = 0;
    let unit = 0;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === metadataType) type = reader.unsigned(end);
      else if (tag === metadataHelp) help = reader.unsigned(end);
      else if (tag === metadataUnit) unit = reader.unsigned(end);
      else reader.skipUnknown(tag, end, knownFields.metadata2);
    }
    this.#metadataMark = metadataMark(type, this.#symbols.number(help), this.#symbols.number(unit));
  }

  /** Repeated metadata is passed on once. */
  #keepMetadata(series: number, mark: number): void {
    if (series >= this.#saidOf.length) {
      const longer = new Float64Array(Math.max(series + 1, this.#saidOf.length * 2));
      longer.set(this.#saidOf);
      this.#saidOf = longer;
    }
    if (this.#saidOf[series] === mark) return;
    if (this.#assembly.known.isCached(series)) this.#saidOf[series] = mark;
    const type = metricTypes[mark % typesMax] ?? 'unknown';
    const help = this.#symbols.text(Math.floor(mark / typesMax) % numbersMax);
    const unit = this.#symbols.text(unitSymbolOf(mark));
    if (help === undefined || unit === undefined) return;
    if (type === 'unknown' && help === '' && unit === '') return;
    this.#assembly.countObject();
    const metric = familyOf(this.#assembly.known.labels(series).get(metricNameLabel), type);
    this.#assembly.addMetadata({ metric, type, help, unit });
  }
}

const typesMax = 8;
/** Larger than any symbol number. */
const numbersMax = 2 ** 22;

/** Packs the type and the symbol numbers of help and unit into one number; 0 when one of them is missing. */
function metadataMark(type: number, help: number, unit: number): number {
  if (help < 0 || unit < 0) return 0;
  return (type < typesMax ? type : 0) + typesMax * (help + numbersMax * (unit + 1));
}

const unitSymbolOf = (mark: number): number => Math.floor(mark / typesMax / numbersMax) - 1;

const partSuffix = /_(?:bucket|sum|count)$/;

/** Metadata comes with each series here, and belongs to the metric that the series is a part of. */
function familyOf(name: string, type: string): string {
  const hasParts = type === 'histogram' || type === 'gaugehistogram' || type === 'summary';
  return hasParts ? name.replace(partSuffix, '') : name;
}
