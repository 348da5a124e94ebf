/**
 * Parses the protobuf exposition format: length-delimited MetricFamily messages of client_model's metrics.proto.
 * As in the text formats, a series is looked up by bytes, so a known one allocates no string. Its key has the family's
 * name, the encoded labels and the kind of series, such as sum or bucket.
 */
import { inputBytesMax, tooLargeInput } from '../../../lib/base/index.ts';
import { decodeUtf8, isValidMetricName, seriesLengthMax } from '../../../lib/model/index.ts';
import { enlarged } from '../enlarged.ts';
import { ExpositionError } from '../errors.ts';
import { backslash } from './ascii.ts';
import { ExemplarTexts } from './exemplar_texts.ts';
import { formatOpenMetricsFloat } from './number.ts';
import { ProtoCursor } from './proto_cursor.ts';
import { readExemplar, readLabelPair } from './proto_exemplar.ts';
import { type MetricType, ProtoMetric, SeriesKind } from './proto_metric.ts';
import { withMetadataLabels } from './series.ts';
import {
  type ExpositionOptions,
  type ExpositionReader,
  type ExpositionSink,
  type MetadataKind,
  SampleNumber,
} from './sink.ts';

/** Indexed by the value of the MetricType enum. */
const metricTypes: readonly MetricType[] = [
  'counter',
  'gauge',
  'summary',
  'unknown',
  'histogram',
  'gaugehistogram',
];
const typeNames: readonly Uint8Array[] = metricTypes.map((name) => new TextEncoder().encode(name));

/** Start and end in the body. */
type Place = readonly [start: number, end: number];

const lengthBytesMax = 5;
/** The least memory of a metric. A family is read without a pause. */
const metricBytes = 200;
const keyBytesMin = 256;
/** A key ends with the series kind (1 byte), metric type (1), bucket bound or quantile (8) and name length (3). */
const keyTailBytes = 13;

const kindSuffix: Readonly<Record<SeriesKind, string>> = {
  [SeriesKind.plain]: '',
  [SeriesKind.count]: '_count',
  [SeriesKind.sum]: '_sum',
  [SeriesKind.bucket]: '_bucket',
  [SeriesKind.quantile]: '',
};

export class ProtobufReader implements ExpositionReader {
  readonly #cursor: ProtoCursor;
  readonly #exemplarTexts: ExemplarTexts;
  readonly #sink: ExpositionSink;
  readonly #options: ExpositionOptions;
  readonly #numbers = new Float64Array(SampleNumber.count);
  readonly #metric = new ProtoMetric();
  /** Offsets of the current family's metrics: start, end, start, end... */
  readonly #metrics: number[] = [];
  #type = 0;
  #name = '';
  #unit = '';
  /** The key of the current series: name and unit, labels, tail. */
  #key = new Uint8Array(keyBytesMin);
  #keyView = new DataView(this.#key.buffer);
  /** Length of the key's name and unit. */
  #headBytes = 0;
  /** Length of the key without its tail. */
  #stemBytes = 0;

  constructor(body: Uint8Array, sink: ExpositionSink, options: ExpositionOptions) {
    this.#cursor = new ProtoCursor(body);
    this.#sink = sink;
    this.#exemplarTexts = new ExemplarTexts(body, sink);
    this.#options = options;
  }

  read(bytes: number): boolean {
    const end = this.#cursor.at + bytes;
    while (this.#cursor.at < end) if (!this.#nextFamily()) return false;
    return true;
  }

  /** False at the end of the body. */
  #nextFamily(): boolean {
    const cursor = this.#cursor;
    const start = cursor.at;
    const rest = cursor.bytes.length - start;
    if (rest === 0) return false;
    const length = lengthOf(cursor);
    if (length > cursor.bytes.length - cursor.at) {
      const expected = cursor.at - start + length;
      throw new ExpositionError(
        `clientpb: insufficient length of buffer, expected at least ${expected} bytes, got ${rest} bytes`,
      );
    }
    const end = cursor.at + length;
    const metrics = this.#family(end);
    for (let i = 0; i < metrics.length; i += 2) {
      this.#metricSamples(metrics[i] as number, metrics[i + 1] as number);
    }
    cursor.at = end;
    return true;
  }

  /** Reads the family's own fields, and returns the offsets of its metrics. */
  #family(end: number): readonly number[] {
    const cursor = this.#cursor;
    const places: Record<'name' | 'help' | 'unit', Place> = { name: [0, 0], help: [0, 0], unit: [0, 0] };
    const metrics = this.#metrics;
    const offsetsMax = (2 * inputBytesMax()) / metricBytes;
    metrics.length = 0;
    this.#type = 0;
    while (cursor.at < end) {
      const tag = cursor.tag(end, 'MetricFamily');
      if (tag === 0x22) {
        const metricEnd = cursor.window(end);
        if (metrics.length > offsetsMax) throw tooLargeInput('a metric family');
        metrics.push(cursor.at, metricEnd);
        cursor.at = metricEnd;
      } else if (tag === 0x18) this.#type = cursor.unsigned(end);
      else {
        const which = tag === 0x0a ? 'name' : tag === 0x12 ? 'help' : tag === 0x2a ? 'unit' : undefined;
        if (which === undefined) {
          if (tag >> 3 <= 5) throw cursor.wrongType(tag, fieldNames[tag >> 3] as string);
          cursor.skip(tag, end);
          continue;
        }
        const textEnd = cursor.window(end);
        if (textEnd - cursor.at > seriesLengthMax)
          throw new ExpositionError(
            `the ${which} of a metric family is larger than ${seriesLengthMax} bytes`,
          );
        places[which] = [cursor.at, textEnd];
        cursor.at = textEnd;
      }
    }
    // Prometheus ignores a family without metrics.
    if (metrics.length > 0) this.#announce(places.name, places.help, places.unit);
    return metrics;
  }

  #announce(name: Place, help: Place, unit: Place): void {
    const body = this.#cursor.bytes;
    this.#name = this.#sink.text(body, name[0], name[1]) ?? '';
    if (!isValidMetricName(this.#name)) {
      throw new ExpositionError(`invalid metric name: ${shown(body, name)}`);
    }
    if (decodeUtf8(body, help[0], help[1]) === undefined) {
      throw new ExpositionError(
        `invalid help for metric ${JSON.stringify(this.#name)}: ${shown(body, help)}`,
      );
    }
    const type = typeNames[this.#type];
    if (type === undefined) {
      throw new ExpositionError(
        `unknown metric type for metric ${JSON.stringify(this.#name)}: ${this.#type}`,
      );
    }
    this.#unit = this.#sink.text(body, unit[0], unit[1]) ?? '';
    checkUnit(this.#name, this.#unit, this.#type === 0);
    this.#metric.histogram.isGauge = metricTypes[this.#type] === 'gaugehistogram';
    this.#metadata('help', name, body.subarray(help[0], help[1]));
    if (unit[1] > unit[0]) this.#metadata('unit', name, body.subarray(unit[0], unit[1]));
    this.#metadata('type', name, type);
    this.#headBytes = this.#append(name[0], name[1], 0);
    if (this.#options.typeAndUnitLabels) this.#headBytes = this.#append(unit[0], unit[1], this.#headBytes);
  }

  /** Builds a metadata line for the sink, which expects the escaping of the text formats. */
  #metadata(kind: MetadataKind, [start, end]: Place, text: Uint8Array): void {
    const shownName = escaped(this.#cursor.bytes.subarray(start, end));
    const shownText = escaped(text);
    // The first byte distinguishes HELP, TYPE and UNIT lines with equal text.
    const nameEnd = 1 + shownName.length;
    const line = new Uint8Array(nameEnd + shownText.length);
    line[0] = kind.charCodeAt(0);
    line.set(shownName, 1);
    line.set(shownText, nameEnd);
    const places = { start: 0, nameStart: 1, nameEnd, textStart: nameEnd, end: line.length };
    this.#sink.metadata(kind, line, places);
  }

  /** Copies a part of the body into the key; returns where it ends there. */
  #append(start: number, end: number, at: number): number {
    const next = at + end - start;
    if (next + keyTailBytes > this.#key.length) {
      this.#key = enlarged(this.#key, (next + keyTailBytes) * 2);
      this.#keyView = new DataView(this.#key.buffer);
    }
    const key = this.#key;
    const body = this.#cursor.bytes;
    for (let from = start, to = at; from < end; from++, to++) key[to] = body[from] as number;
    return next;
  }

  #metricSamples(start: number, end: number): void {
    const metric = this.#metric;
    metric.read(this.#cursor, start, end, metricTypes[this.#type] as MetricType);
    let stem = this.#headBytes;
    const { labels } = metric;
    for (let i = 0; i < labels.length; i += 2) {
      // Includes the length prefix, so that the boundaries between labels are unambiguous.
      stem = this.#append(labels[i] as number, labels[i + 1] as number, stem);
    }
    this.#stemBytes = stem;
    const numbers = this.#numbers;
    numbers[SampleNumber.timestampMs] = metric.timestampMs === 0 ? Number.NaN : metric.timestampMs;
    numbers[SampleNumber.startTimeMs] = this.#options.startTimes ? metric.createdMs : 0;
    switch (metricTypes[this.#type]) {
      case 'summary':
        this.#summary();
        break;
      case 'histogram':
      case 'gaugehistogram':
        this.#histogram();
        break;
      default:
        this.#sample(SeriesKind.plain, 0, metric.value);
        this.#exemplar(metric.exemplarStart, metric.exemplarEnd, false);
    }
  }

  #summary(): void {
    const { summaryCount, summarySum, quantiles, quantileValues, quantileCount } = this.#metric;
    this.#sample(SeriesKind.count, 0, summaryCount);
    this.#sample(SeriesKind.sum, 0, summarySum);
    for (let i = 0; i < quantileCount; i++) {
      this.#sample(SeriesKind.quantile, quantiles[i] as number, quantileValues[i] as number);
    }
  }

  #histogram(): void {
    const { histogram } = this.#metric;
    if (histogram.isNative && this.#options.nativeHistograms) {
      this.#sink.histogram(this.#seriesId(SeriesKind.plain, 0), histogram, this.#numbers);
      this.#nativeExemplars();
      if (!this.#options.classicHistograms || histogram.buckets === 0) return;
    }
    this.#sample(SeriesKind.count, 0, histogram.total);
    this.#sample(SeriesKind.sum, 0, histogram.sum);
    for (let i = 0; i < histogram.buckets; i++) {
      const bound = histogram.bounds[i] as number;
      this.#sample(SeriesKind.bucket, bound, histogram.cumulative[i] as number);
      const { bucketExemplars } = histogram;
      this.#exemplar(bucketExemplars[i * 2] as number, bucketExemplars[i * 2 + 1] as number, false);
      if (bound === Number.POSITIVE_INFINITY) return;
    }
    this.#sample(SeriesKind.bucket, Number.POSITIVE_INFINITY, histogram.total);
  }

  /** Skips exemplars without a timestamp. Uses those of the classic buckets if the native histogram has none. */
  #nativeExemplars(): void {
    const { exemplars, bucketExemplars, buckets } = this.#metric.histogram;
    for (let i = 0; i < exemplars.length; i += 2) {
      this.#exemplar(exemplars[i] as number, exemplars[i + 1] as number, true);
    }
    if (exemplars.length > 0) return;
    for (let i = 0; i < buckets * 2; i += 2) {
      this.#exemplar(bucketExemplars[i] as number, bucketExemplars[i + 1] as number, true);
    }
  }

  #exemplar(start: number, end: number, isTimeNeeded: boolean): void {
    if (end === start) return;
    const { pairs, value, timestampMs } = readExemplar(this.#cursor, start, end, this.#exemplarTexts);
    if (isTimeNeeded && Number.isNaN(timestampMs)) return;
    this.#sink.exemplar(pairs, value, timestampMs);
  }

  #sample(kind: SeriesKind, bound: number, value: number): void {
    const id = this.#seriesId(kind, bound);
    this.#numbers[SampleNumber.value] = value;
    this.#sink.sample(id, this.#numbers);
  }

  #seriesId(kind: SeriesKind, bound: number): number {
    const key = this.#key;
    const stem = this.#stemBytes;
    // Bytes from 0xf8 are invalid in UTF-8, so this key cannot equal one of a text format.
    key[stem] = 0xf8 | kind;
    key[stem + 1] = this.#type;
    this.#keyView.setFloat64(stem + 2, bound, true);
    key[stem + 10] = this.#headBytes & 0xff;
    key[stem + 11] = (this.#headBytes >> 8) & 0xff;
    key[stem + 12] = (this.#headBytes >> 16) & 0xff;
    const end = stem + keyTailBytes;
    const sink = this.#sink;
    if (sink.expectedEnd(key, 0) === end) return sink.expectedId;
    const known = sink.find(key, 0, end);
    return known >= 0 ? known : sink.define(key, 0, end, this.#pairs(kind, bound));
  }

  #pairs(kind: SeriesKind, bound: number): string[] {
    const cursor = this.#cursor;
    const own: string[] = [];
    const { labels } = this.#metric;
    for (let i = 0; i < labels.length; i += 2) {
      cursor.at = labels[i] as number;
      readLabelPair(cursor, cursor.window(labels[i + 1] as number), own, this.#sink, true);
    }
    if (kind === SeriesKind.bucket) own.push('le', formatOpenMetricsFloat(bound));
    else if (kind === SeriesKind.quantile) own.push('quantile', formatOpenMetricsFloat(bound));
    const name = this.#name + kindSuffix[kind];
    const type = metricTypes[this.#type] as MetricType;
    return withMetadataLabels(this.#options, name, type, this.#unit, own);
  }
}

const fieldNames: readonly string[] = ['', 'Name', 'Help', 'Type', 'Metric', 'Unit'];

const shownBytesMax = 200;

function shown(body: Uint8Array, [start, end]: Place): string {
  return Buffer.from(body.subarray(start, Math.min(end, start + shownBytesMax))).toString();
}

function escaped(text: Uint8Array): Uint8Array {
  if (!text.includes(backslash)) return text;
  return Buffer.from(Buffer.from(text).toString().replaceAll('\\', '\\\\'));
}

function lengthOf(cursor: ProtoCursor): number {
  const start = cursor.at;
  try {
    const length = cursor.unsigned(cursor.bytes.length);
    if (cursor.at - start <= lengthBytesMax) return length;
  } catch (error) {
    if (!(error instanceof ExpositionError)) throw error;
  }
  throw new ExpositionError('clientpb: invalid varint encountered');
}

function checkUnit(name: string, unit: string, isCounter: boolean): void {
  if (unit === '') return;
  const isTotal = isCounter && name.endsWith('_total');
  const measured = isTotal ? name.slice(0, -'_total'.length) : name;
  if (measured.endsWith(`_${unit}`)) return;
  throw new ExpositionError(
    `unit ${JSON.stringify(unit)} not a suffix of ${isTotal ? 'counter' : 'metric'} ${JSON.stringify(name)}`,
  );
}
