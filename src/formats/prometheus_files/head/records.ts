/** Decodes the records of the WAL and the WBL. Exemplars, metadata and m-map markers are skipped. */
import {
  CounterResetHint,
  customBucketsSchema,
  FloatHistogram,
  Labels,
  type Span,
} from '../../../lib/model/index.ts';
import { floatOf, isStaleMarker } from '../chunks/xor_float.ts';
import { Cursor } from '../cursor.ts';
import { DamageError } from '../errors.ts';
import { storedHistogram } from '../histogram.ts';
import type { TimeRange } from '../samples.ts';

/** The sample being decoded. One object is reused, so that no number is allocated per sample. */
export class RecordSample {
  ref = 0;
  timeMs = 0;
  startMs = 0;
  high = 0;
  low = 0;
  histogram: FloatHistogram | undefined;
}

export interface RecordVisitor {
  series(ref: number, labels: Labels): void;
  sample(sample: RecordSample): void;
  deletion(ref: number, range: TimeRange): void;
  /** Prometheus moved the whole series to a block and removed it from the head. */
  eviction(ref: number): void;
}

type ReadValue = (cursor: Cursor, into: RecordSample) => void;
type Decoder = (cursor: Cursor, visitor: RecordVisitor) => void;

const integerHistogram: ReadValue = (cursor, into) => readHistogram(cursor, into, true);
const floatHistogram: ReadValue = (cursor, into) => readHistogram(cursor, into, false);
const skip: Decoder = () => {};

const decoders: Readonly<Record<number, Decoder>> = {
  1: readSeries,
  2: (cursor, visitor) => readSamples(cursor, visitor, readFloat),
  3: readTombstones,
  4: skip,
  5: skip,
  6: skip,
  7: (cursor, visitor) => readSamples(cursor, visitor, integerHistogram),
  8: (cursor, visitor) => readSamples(cursor, visitor, floatHistogram),
  9: (cursor, visitor) => readSamples(cursor, visitor, integerHistogram),
  10: (cursor, visitor) => readSamples(cursor, visitor, floatHistogram),
  11: (cursor, visitor) => readSamplesWithStartTimes(cursor, visitor, readFloat),
  12: (cursor, visitor) => readSamplesWithStartTimes(cursor, visitor, integerHistogram),
  13: (cursor, visitor) => readSamplesWithStartTimes(cursor, visitor, floatHistogram),
};

export function readRecord(bytes: Uint8Array, visitor: RecordVisitor): void {
  if (bytes.length === 0) return;
  const cursor = new Cursor(bytes);
  const type = cursor.byte();
  const decode = decoders[type];
  if (decode === undefined) throw new DamageError(`unsupported record type ${type}`);
  if (cursor.remaining > 0) decode(cursor, visitor);
}

function readSeries(cursor: Cursor, visitor: RecordVisitor): void {
  while (cursor.remaining > 0) {
    const ref = cursor.int64();
    const flat: string[] = [];
    for (let left = cursor.count(); left > 0; left--) {
      const name = cursor.text();
      const value = cursor.text();
      if (value !== '') flat.push(name, value);
    }
    visitor.series(ref, Labels.fromSortedFlat(flat));
  }
}

function readTombstones(cursor: Cursor, visitor: RecordVisitor): void {
  while (cursor.remaining > 0) {
    const ref = cursor.int64();
    const range = { minMs: cursor.varint(), maxMs: cursor.varint() };
    if (range.minMs === -(2 ** 63) && range.maxMs === 2 ** 63) visitor.eviction(ref);
    else visitor.deletion(ref, range);
  }
}

function readSamples(cursor: Cursor, visitor: RecordVisitor, readValue: ReadValue): void {
  const firstRef = cursor.int64();
  const firstMs = cursor.int64();
  const sample = new RecordSample();
  while (cursor.remaining > 0) {
    sample.ref = firstRef + cursor.varint();
    sample.timeMs = firstMs + cursor.varint();
    readValue(cursor, sample);
    visitor.sample(sample);
  }
}

const StartMarker = { none: 0, same: 1 } as const;

function readSamplesWithStartTimes(cursor: Cursor, visitor: RecordVisitor, readValue: ReadValue): void {
  const sample = new RecordSample();
  sample.ref = cursor.varint();
  sample.timeMs = cursor.varint();
  sample.startMs = cursor.varint();
  const { timeMs: firstMs, startMs: firstStartMs } = sample;
  while (cursor.remaining > 0) {
    readValue(cursor, sample);
    visitor.sample(sample);
    if (cursor.remaining === 0) return;
    sample.ref += cursor.varint();
    sample.timeMs = firstMs + cursor.varint();
    const marker = cursor.byte();
    if (marker !== StartMarker.same)
      sample.startMs = marker === StartMarker.none ? 0 : firstStartMs + cursor.varint();
  }
}

function readFloat(cursor: Cursor, into: RecordSample): void {
  into.high = cursor.word();
  into.low = cursor.word();
}

function readHistogram(cursor: Cursor, into: RecordSample, isInteger: boolean): void {
  const isGauge = cursor.byte() === CounterResetHint.Gauge;
  const schema = cursor.varint();
  const zeroThreshold = cursor.float64();
  const zeroCount = isInteger ? cursor.uvarint() : cursor.float64();
  const count = isInteger ? cursor.uvarint() : cursor.float64();
  const high = cursor.word();
  const low = cursor.word();
  const fields = {
    schema,
    zeroThreshold,
    zeroCount,
    count,
    isInteger,
    sum: floatOf(high, low),
    positiveSpans: readSpans(cursor),
    negativeSpans: readSpans(cursor),
    positiveBuckets: readNumbers(cursor, isInteger),
    negativeBuckets: readNumbers(cursor, isInteger),
    customValues: schema === customBucketsSchema ? readNumbers(cursor, false) : noNumbers,
  };
  into.histogram = isStaleMarker(high, low) ? FloatHistogram.stale : storedHistogram(fields, isGauge);
}

function readSpans(cursor: Cursor): Span[] {
  return Array.from({ length: cursor.count() }, () => ({
    offset: cursor.varint(),
    length: cursor.uvarint(),
  }));
}

const noNumbers = new Float64Array(0);

/** Floats, or integers that are each stored as the difference from the one before. */
function readNumbers(cursor: Cursor, isInteger: boolean): Float64Array {
  const count = cursor.count();
  const numbers = count === 0 ? noNumbers : new Float64Array(count);
  for (let i = 0; i < count; i++)
    numbers[i] = isInteger ? (numbers[i - 1] ?? 0) + cursor.varint() : cursor.float64();
  return numbers;
}
