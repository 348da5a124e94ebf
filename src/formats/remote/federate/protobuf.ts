/** Federated samples as delimited `io.prometheus.client.MetricFamily` messages (prometheus/client_model). */
import { type EscapingScheme, escapeName, type FloatHistogram, type Span } from '../../../lib/model/index.ts';
import { writeSpans } from '../histogram_fields.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { classicBuckets, type Family, type FamilyKind, type FederateSample } from './families.ts';

const familyName = 0x0a;
const familyType = 0x18;
const familyMetric = 0x22;
const metricLabel = 0x0a;
const metricUntyped = 0x2a;
const metricTimestamp = 0x30;
const metricHistogram = 0x3a;
const labelName = 0x0a;
const labelValue = 0x12;
const untypedValue = 0x09;
const bucketBound = 0x11;
const bucketCountFloat = 0x21;
const histogramTags = {
  sum: 0x11,
  bucket: 0x1a,
  countFloat: 0x21,
  schema: 0x28,
  zeroThreshold: 0x31,
  zeroCountFloat: 0x41,
  negativeSpan: 0x4a,
  negativeCount: 0x59,
  positiveSpan: 0x62,
  positiveCount: 0x71,
} as const;

const types: Readonly<Record<FamilyKind, number>> = { untyped: 3, histogram: 4, gaugeHistogram: 5 };

/** What precedes a family's samples, which take `samplesBytes`. */
export function protobufHeader(
  name: string,
  kind: FamilyKind,
  samplesBytes: number,
  escaping: EscapingScheme,
): Uint8Array {
  const fields = new ProtoWriter();
  fields.text(familyName, escapeName(name, escaping));
  fields.varint(familyType);
  fields.varint(types[kind]);
  const header = new ProtoWriter();
  header.varint(fields.length + samplesBytes);
  header.raw(fields.written);
  return header.finish();
}

export function protobufSamples({ samples }: Family, escaping: EscapingScheme): Uint8Array {
  const writer = new ProtoWriter();
  for (const sample of samples) writeMetric(writer, sample, escaping);
  return writer.finish();
}

function writeMetric(
  writer: ProtoWriter,
  { labels, timestampMs, value, histogram }: FederateSample,
  escaping: EscapingScheme,
): void {
  const start = writer.open(familyMetric);
  for (let i = 0; i < labels.length; i += 2) {
    const pair = writer.open(metricLabel);
    writer.text(labelName, escapeName(labels[i] as string, escaping));
    writer.text(labelValue, labels[i + 1] as string);
    writer.close(pair);
  }
  if (histogram === undefined) {
    const untyped = writer.open(metricUntyped);
    writer.varint(untypedValue);
    writer.double(value);
    writer.close(untyped);
  }
  writer.varint(metricTimestamp);
  writer.int64(timestampMs);
  if (histogram !== undefined) {
    const message = writer.open(metricHistogram);
    writeHistogram(writer, histogram);
    writer.close(message);
  }
  writer.close(start);
}

function writeHistogram(writer: ProtoWriter, histogram: FloatHistogram): void {
  writer.varint(histogramTags.sum);
  writer.double(histogram.sum);
  if (histogram.usesCustomBuckets) writeClassicBuckets(writer, histogram);
  writer.varint(histogramTags.countFloat);
  writer.double(histogram.count);
  if (histogram.usesCustomBuckets) return;
  writer.varint(histogramTags.schema);
  writer.sint64(histogram.schema);
  writer.varint(histogramTags.zeroThreshold);
  writer.double(histogram.zeroThreshold);
  writer.varint(histogramTags.zeroCountFloat);
  writer.double(histogram.zeroCount);
  const { negativeSpan, negativeCount, positiveSpan, positiveCount } = histogramTags;
  writeSide(writer, negativeSpan, negativeCount, histogram.negativeSpans, histogram.negativeBuckets);
  writeSide(writer, positiveSpan, positiveCount, histogram.positiveSpans, histogram.positiveBuckets);
}

function writeClassicBuckets(writer: ProtoWriter, histogram: FloatHistogram): void {
  for (const { bound, cumulativeCount } of classicBuckets(histogram)) {
    const start = writer.open(histogramTags.bucket);
    writer.varint(bucketBound);
    writer.double(bound);
    writer.varint(bucketCountFloat);
    writer.double(cumulativeCount);
    writer.close(start);
  }
}

function writeSide(
  writer: ProtoWriter,
  spanTag: number,
  countTag: number,
  spans: readonly Span[],
  buckets: Float64Array,
): void {
  writeSpans(writer, spanTag, spans);
  for (const count of buckets) {
    writer.varint(countTag);
    writer.double(count);
  }
}
