/** Reads the data points of a checked request, one after another into the same memory. */
import type { DescMessage } from '@bufbuild/protobuf';
import * as otlp from '../../../../proto/gen/otlp/metrics_pb.ts';
import { Wire } from '../../../lib/base/index.ts';
import { CountList } from '../../../lib/model/index.ts';
import type { ProtoReader } from '../proto_reader.ts';
import type { MetricKind } from './model.ts';
import type { Part } from './part.ts';
import { enter } from './read_groups.ts';

/** The flag of a point that has no value. */
const noRecordedValue = 1;
/** The tag of the attributes in a `KeyValueList`. */
const listedTag = 0x0a;
const offsetTag = 0x08;
const bucketCountsNumber = 2;
const quantileTag = 0x09;
const quantileValueTag = 0x11;

/** Each kind of point has other numbers for the same fields. */
const fieldNames: Readonly<Record<MetricKind, readonly string[]>> = {
  gauge: namesByNumber(otlp.NumberPointSchema),
  sum: namesByNumber(otlp.NumberPointSchema),
  histogram: namesByNumber(otlp.HistogramPointSchema),
  exponentialHistogram: namesByNumber(otlp.ExponentialPointSchema),
  summary: namesByNumber(otlp.SummaryPointSchema),
};

function namesByNumber({ field }: DescMessage): string[] {
  const names: string[] = [];
  for (const [name, { number }] of Object.entries(field)) names[number] = name;
  return names;
}

export interface Buckets {
  offset: number;
  readonly counts: CountList;
}

export class Point {
  timestampMs = 0;
  /** 0 if unknown. */
  startMs = 0;
  /** Says that the series has ended. */
  isStale = false;
  value = 0;
  count = 0;
  sum = 0;
  hasSum = false;
  scale = 0;
  zeroCount = 0;
  zeroThreshold = 0;
  /** Explicit bounds, or the quantiles of a summary. */
  readonly bounds: CountList = new CountList();
  /** The counts of explicit buckets, or the values of quantiles. */
  readonly values: CountList = new CountList();
  readonly positive: Buckets = { offset: 0, counts: new CountList() };
  readonly negative: Buckets = { offset: 0, counts: new CountList() };
  /** The offsets of their lengths. */
  exemplars: number[] = [];

  /** `attributes` becomes a `KeyValueList`. */
  read(reader: ProtoReader, at: number, kind: MetricKind, attributes: Part): void {
    const names = fieldNames[kind];
    this.#clear();
    attributes.key.reset();
    for (const end = enter(reader, at); reader.at < end;) {
      const tag = reader.tag(end);
      const name = names[tag >> 3];
      if (name === undefined) reader.skip(tag, end);
      else if (name === 'attributes') attributes.takeField(reader, listedTag, end);
      else this.#readField(reader, name, tag, end);
    }
  }

  #clear(): void {
    this.timestampMs = this.startMs = this.value = this.count = this.sum = this.scale = this.zeroCount = 0;
    this.zeroThreshold = 0;
    this.isStale = this.hasSum = false;
    this.bounds.length = this.values.length = 0;
    this.positive.offset = this.positive.counts.length = 0;
    this.negative.offset = this.negative.counts.length = 0;
    if (this.exemplars.length > 0) this.exemplars = [];
  }

  #readField(reader: ProtoReader, name: string, tag: number, end: number): void {
    switch (name) {
      case 'timeUnixNano':
        this.timestampMs = milliseconds(reader, end);
        break;
      case 'startTimeUnixNano':
        this.startMs = milliseconds(reader, end);
        break;
      case 'asDouble':
        this.value = reader.float(end);
        break;
      case 'asInt':
        reader.fixed64(end);
        this.value = (reader.high | 0) * 2 ** 32 + reader.low;
        break;
      case 'count':
        this.count = fixedCount(reader, end);
        break;
      case 'sum':
        this.sum = reader.float(end);
        this.hasSum = true;
        break;
      case 'bucketCounts':
        for (const to = listEnd(reader, tag, end); reader.at < to;) this.values.push(fixedCount(reader, end));
        break;
      case 'explicitBounds':
        for (const to = listEnd(reader, tag, end); reader.at < to;) this.bounds.push(reader.float(end));
        break;
      case 'flags':
        reader.varint64(end);
        this.isStale = (reader.low & noRecordedValue) !== 0;
        break;
      case 'scale':
        this.scale = signed32(reader, end);
        break;
      case 'zeroCount':
        this.zeroCount = fixedCount(reader, end);
        break;
      case 'zeroThreshold':
        this.zeroThreshold = reader.float(end);
        break;
      case 'positive':
      case 'negative':
        readBuckets(reader, reader.window(end), this[name]);
        break;
      case 'quantileValues':
        this.#readQuantile(reader, reader.window(end));
        break;
      default:
        if (name === 'exemplars') this.exemplars.push(reader.at);
        reader.skip(tag, end);
    }
  }

  #readQuantile(reader: ProtoReader, end: number): void {
    let quantile = 0;
    let value = 0;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === quantileTag) quantile = reader.float(end);
      else if (tag === quantileValueTag) value = reader.float(end);
      else reader.skip(tag, end);
    }
    this.bounds.push(quantile);
    this.values.push(value);
  }
}

function readBuckets(reader: ProtoReader, end: number, buckets: Buckets): void {
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === offsetTag) buckets.offset = signed32(reader, end);
    else if (tag >> 3 !== bucketCountsNumber) reader.skip(tag, end);
    else
      for (const to = listEnd(reader, tag, end); reader.at < to;) buckets.counts.push(reader.unsigned(end));
  }
}

/** The field's numbers start before this offset. It has only one unless it is packed. */
function listEnd(reader: ProtoReader, tag: number, end: number): number {
  return (tag & 7) === Wire.bytes ? reader.window(end) : reader.at + 1;
}

function milliseconds(reader: ProtoReader, end: number): number {
  reader.fixed64(end);
  // 2^32 ns are 4,294 ms and 967,296 ns. Divided like this, no step is rounded.
  return reader.high * 4294 + Math.floor((reader.high * 967_296 + reader.low) / 1e6);
}

function fixedCount(reader: ProtoReader, end: number): number {
  reader.fixed64(end);
  return reader.high * 2 ** 32 + reader.low;
}

function signed32(reader: ProtoReader, end: number): number {
  reader.varint64(end);
  return (reader.low >>> 1) ^ -(reader.low & 1);
}
