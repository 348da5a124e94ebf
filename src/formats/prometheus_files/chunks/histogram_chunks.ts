/** The integer and float histogram chunk encodings, with and without start timestamps. */
import { customBucketsSchema, FloatHistogram, type Span } from '../../../lib/model/index.ts';
import { DamageError } from '../errors.ts';
import { storedHistogram } from '../histogram.ts';
import type { Samples } from '../samples.ts';
import type { BitReader } from './bit_reader.ts';
import { StartTimes } from './start_times.ts';
import { floatOf, XorFloat } from './xor_float.ts';

const gaugeHeader = 3;

/** What all samples of a chunk share. */
interface Layout {
  readonly zeroThreshold: number;
  readonly schema: number;
  readonly positiveSpans: readonly Span[];
  readonly negativeSpans: readonly Span[];
  readonly customValues: Float64Array;
}

/** A sequence of counts that advances by one sample with each read. */
type Count = (reader: BitReader, isFirst: boolean) => number;

export function readHistogramChunk(
  reader: BitReader,
  into: Samples,
  isInteger: boolean,
  hasStartTimes: boolean,
): void {
  const head = reader.bits(16);
  const flags = reader.bits(8);
  const samples = hasStartTimes ? head & 0x3fff : head;
  if (samples === 0) return;
  const isGauge = (hasStartTimes ? head >>> 14 : flags >>> 6) === gaugeHeader;
  const startTimes = new StartTimes(hasStartTimes ? flags : 0);
  const layout = readLayout(reader);
  const total = isInteger ? (): Count => integerCount(false) : floatCount;
  const bucket = isInteger ? (): Count => integerCount(true) : floatCount;
  const [nextCount, nextZeroCount] = [total(), total()];
  const positive = Array.from({ length: bucketCount(layout.positiveSpans, reader) }, bucket);
  const negative = Array.from({ length: bucketCount(layout.negativeSpans, reader) }, bucket);
  const nextTime = integerCount(true);
  const sum = new XorFloat();
  for (let i = 0; i < samples; i++) {
    const isFirst = i === 0;
    const timeMs = nextTime(reader, isFirst);
    const count = nextCount(reader, isFirst);
    const zeroCount = nextZeroCount(reader, isFirst);
    if (isFirst) sum.readWhole(reader);
    else sum.readNext(reader);
    let histogram = FloatHistogram.stale;
    if (isFirst || !sum.isStale) {
      const positiveBuckets = readBuckets(reader, positive, isFirst, isInteger);
      const negativeBuckets = readBuckets(reader, negative, isFirst, isInteger);
      const fields = {
        ...layout,
        count,
        zeroCount,
        sum: sum.value,
        positiveBuckets,
        negativeBuckets,
        isInteger,
      };
      if (!sum.isStale) histogram = storedHistogram(fields, isGauge);
    }
    into.addHistogram(timeMs, histogram, startTimes.read(reader, i, timeMs));
    reader.checkEnd();
  }
}

function integerCount(isSigned: boolean): Count {
  let value = 0;
  let delta = 0;
  return (reader, isFirst) => {
    if (isFirst) value = isSigned ? reader.varbitInt() : reader.varbitUint();
    else delta += reader.varbitInt();
    value += delta;
    return value;
  };
}

function floatCount(): Count {
  const value = new XorFloat();
  return (reader, isFirst) => {
    if (isFirst) value.readWhole(reader);
    else value.readNext(reader);
    return value.value;
  };
}

const noBuckets = new Float64Array(0);

/** Integer buckets are stored as differences from the bucket before. */
function readBuckets(
  reader: BitReader,
  counts: readonly Count[],
  isFirst: boolean,
  isInteger: boolean,
): Float64Array {
  if (counts.length === 0) return noBuckets;
  const buckets = new Float64Array(counts.length);
  let running = 0;
  for (let i = 0; i < counts.length; i++) {
    const value = (counts[i] as Count)(reader, isFirst);
    running = isInteger ? running + value : value;
    buckets[i] = running;
  }
  return buckets;
}

function readLayout(reader: BitReader): Layout {
  const code = reader.bits(8);
  const zeroThreshold = code === 0 ? 0 : code === 255 ? readFloat(reader) : 2 ** (code - 244);
  const schema = reader.varbitInt();
  const positiveSpans = readSpans(reader);
  const negativeSpans = readSpans(reader);
  const length = schema === customBucketsSchema ? plausible(reader.varbitUint(), reader) : 0;
  const customValues = Float64Array.from({ length }, () => {
    const thousandths = reader.varbitUint();
    return thousandths === 0 ? readFloat(reader) : (thousandths - 1) / 1000;
  });
  return { zeroThreshold, schema, positiveSpans, negativeSpans, customValues };
}

function readSpans(reader: BitReader): Span[] {
  return Array.from({ length: plausible(reader.varbitUint(), reader) }, () => {
    const length = reader.varbitUint();
    return { offset: reader.varbitInt(), length };
  });
}

function bucketCount(spans: readonly Span[], reader: BitReader): number {
  const count = spans.reduce((sum, span) => sum + span.length, 0);
  return plausible(count, reader);
}

/** Every element of a list takes at least one bit. */
function plausible(length: number, reader: BitReader): number {
  if (length > reader.remainingBits) throw new DamageError('a list is longer than the chunk that holds it');
  return length;
}

function readFloat(reader: BitReader): number {
  return floatOf(reader.bits(32), reader.bits(32));
}
