/** From results to the JSON of the HTTP API, exactly as Prometheus prints it. */

import { assert, ChargedBytes, type Steps } from '../../lib/base/index.ts';
import {
  BucketList,
  type FloatHistogram,
  formatFloat,
  formatTimestamp,
  HistogramRow,
  type Labels,
  RowBuilder,
} from '../../lib/model/index.ts';
import type { Charge } from '../../lib/promql/index.ts';
import { JsonBytes, type PointTexts, wordSlack } from './json_bytes.ts';
import type { MatrixSeries, QueryResult } from './types.ts';

/** Bytes that are handed out at once, or a series more. */
const blockBytes = 1 << 16;
/**
 * Most answers are small: a whole block for each would keep the garbage collector busy. From 1 KB on glibc puts together all small
 * pieces of memory that were given back, before it looks for a larger one.
 */
const firstBytes = 1000;

/** `{"resultType":...,"result":...` without its closing brace, in UTF-8 blocks: the whole may be too large for a string. */
export function* resultBlocks(
  { value }: Pick<QueryResult, 'value'>,
  instant: boolean,
): Generator<Uint8Array<ArrayBuffer>> {
  assert(instant || value.type === 'matrix', 'a range query gives a matrix');
  const out = new JsonBytes(firstBytes);
  out.raw(`{"resultType":"${value.type}","result":[`);
  switch (value.type) {
    case 'scalar':
      out.raw(`${value.timestampMs / 1000},"${formatFloat(value.value)}"`);
      break;
    case 'string':
      out.raw(`${value.timestampMs / 1000},`);
      out.string(value.text);
      break;
    case 'vector': {
      const metrics = new MetricWriter(out);
      // Without decimals or with three: not as a scalar's, which has as many as it needs.
      const time = formatTimestamp(value.timestampMs);
      for (let i = 0; i < value.labels.length; i++) {
        metrics.write(value.labels[i] as Labels, i > 0);
        writeSample(out, time, value.values[i] as number, value.histograms?.[i] ?? null);
        if (out.length >= blockBytes) yield metrics.take();
      }
      break;
    }
    case 'matrix': {
      const metrics = new MetricWriter(out);
      let texts: PointTexts | undefined;
      for (const [i, series] of value.series.entries()) {
        if (texts === undefined || series.timestamps !== value.series[i - 1]?.timestamps)
          texts = pointTimes.of(series.timestamps);
        metrics.write(series.labels, i > 0);
        writePoints(out, series, texts);
        if (out.length >= blockBytes) yield metrics.take();
      }
    }
  }
  out.raw(']');
  yield out.take();
}

/** A JSON list of label sets. */
export function* labelSetsJson(sets: readonly Labels[], charge: Charge): Steps<Uint8Array<ArrayBuffer>> {
  const bytes = new ChargedBytes(charge);
  const out = new JsonBytes(firstBytes);
  const metrics = new MetricWriter(out);
  out.raw('[');
  for (let i = 0; i < sets.length; i++) {
    metrics.write(sets[i] as Labels, i > 0, '{');
    if (out.length < blockBytes) continue;
    bytes.add(metrics.take());
    yield;
  }
  out.raw(']');
  bytes.add(out.take());
  return yield* bytes.join();
}

/** Enough for most; V8 has arrays up to this size in its heap, where they cost next to nothing. */
const placesMin = 16;

/** Writes label sets. Those of an answer come in order, so that most labels are where they were in the set before: copied. */
class MetricWriter {
  readonly #out: JsonBytes;
  /** What was written since the last block. */
  #flat: readonly string[] = [];
  /** Where each of its labels begins, and where the last ends. */
  #places = new Int32Array(placesMin);
  #nextPlaces = new Int32Array(placesMin);

  constructor(out: JsonBytes) {
    this.#out = out;
  }

  /** Returns the written bytes, which the caller may keep. */
  take(): Uint8Array<ArrayBuffer> {
    this.#flat = [];
    return this.#out.take();
  }

  /** `opening` ends with the label set's left brace. */
  write({ flat }: Labels, isBehind: boolean, opening = '{"metric":{'): void {
    const out = this.#out;
    if (isBehind) out.raw(',');
    out.raw(opening);
    const before = this.#flat;
    const from = this.#places;
    const places = this.#nextPlaces.length > flat.length / 2 ? this.#nextPlaces : new Int32Array(flat.length);
    for (let i = 0; i < flat.length;) {
      let end = i;
      while (end < flat.length && flat[end] === before[end] && flat[end + 1] === before[end + 1]) end += 2;
      const start = out.length;
      if (end > i) {
        const first = from[i >> 1] as number;
        out.again(first, from[end >> 1] as number);
        // It may have been the last one.
        out.replaceLast(',');
        for (; i < end; i += 2) places[i >> 1] = start + (from[i >> 1] as number) - first;
      } else {
        places[i >> 1] = start;
        out.string(flat[i] as string);
        out.raw(':');
        out.string(flat[i + 1] as string);
        out.raw(',');
        i += 2;
      }
    }
    places[flat.length >> 1] = out.length;
    // The comma behind the last one makes all alike.
    if (flat.length > 0) out.replaceLast('}');
    else out.raw('}');
    this.#flat = flat;
    this.#nextPlaces = from;
    this.#places = places;
  }
}

/** Behind the series' labels. */
function writeSample(out: JsonBytes, time: string, value: number, histogram: FloatHistogram | null): void {
  out.raw(histogram === null ? ',"value":[' : ',"histogram":[');
  out.raw(time);
  out.raw(',');
  if (histogram === null) out.value(value);
  else writeHistogram(out, builder.load(histogram));
  out.raw(']}');
}

/** The beginning of each point, for all series that have the same times, as the panels of a dashboard do. */
class PointTimes {
  #timestamps: Float64Array = new Float64Array(0);
  #texts: PointTexts = { bytes: new Uint8Array(0), ends: new Int32Array(0) };

  of(timestamps: Float64Array): PointTexts {
    if (areEqual(timestamps, this.#timestamps)) return this.#texts;
    const out = new JsonBytes(timestamps.length * 16);
    const ends = new Int32Array(timestamps.length);
    for (let i = 0; i < timestamps.length; i++) {
      out.raw('[');
      out.time(timestamps[i] as number);
      out.raw(',');
      ends[i] = out.length;
    }
    out.raw(' '.repeat(wordSlack));
    const texts = { bytes: out.take(), ends };
    if (timestamps.length <= keptPointsMax) {
      // A copy, since the column may be a view of a query's much larger memory.
      this.#timestamps = timestamps.slice();
      this.#texts = texts;
    }
    return texts;
  }
}

/** The most steps that a range query can have. */
const keptPointsMax = 11_001;
const pointTimes = new PointTimes();

const bytesOf = ({ buffer, byteOffset, byteLength }: Float64Array): Uint8Array =>
  new Uint8Array(buffer, byteOffset, byteLength);

const areEqual = (a: Float64Array, b: Float64Array): boolean =>
  a.length === b.length && Buffer.compare(bytesOf(a), bytesOf(b)) === 0;

/** Floats and histograms of a series are listed apart. */
function writePoints(out: JsonBytes, { values, histograms }: MatrixSeries, texts: PointTexts): void {
  const { bytes, ends } = texts;
  if (histograms === undefined && ends.length > 0) {
    out.raw(',"values":[');
    out.points(values, texts);
    out.raw(']}');
    return;
  }
  const list = (name: string, isListed: (i: number) => boolean, write: (i: number) => void): void => {
    out.raw(`,"${name}":[`);
    let isFirst = true;
    for (let i = 0; i < ends.length; i++) {
      if (!isListed(i)) continue;
      if (!isFirst) out.raw(',');
      isFirst = false;
      out.copy(bytes, i === 0 ? 0 : (ends[i - 1] as number), ends[i] as number);
      write(i);
      out.raw(']');
    }
    out.raw(']');
  };
  const isHistogram = (i: number): boolean => histograms?.has(i) === true;
  const hasHistogram = histograms?.isEmpty === false;
  if (!hasHistogram || histograms.matrices.includes(null)) {
    list(
      'values',
      (i) => !isHistogram(i),
      (i) => out.value(values[i] as number),
    );
  }
  if (hasHistogram) list('histograms', isHistogram, (i) => writeHistogram(out, histograms.row(i, row)));
  out.raw('}');
}

/** Which bounds belong to a bucket, as the HTTP API numbers it. */
const boundaries = { upper: '0,', lower: '1,', neither: '2,', both: '3,' } as const;

const builder = new RowBuilder();
const row = new HistogramRow();
const buckets = new BucketList();

/** Empty buckets are left out, and so is the list when there are no others. */
function writeHistogram(out: JsonBytes, histogram: HistogramRow): void {
  out.raw('{"count":');
  out.value(histogram.count);
  out.raw(',"sum":');
  out.value(histogram.sum);
  let isFirst = true;
  for (let at = 0, { length } = buckets.load(histogram); at < length; at++) {
    if (buckets.count(at) === 0) continue;
    out.raw(isFirst ? ',"buckets":[[' : '],[');
    isFirst = false;
    out.raw(boundaryOf(at));
    out.value(buckets.lower(at));
    out.raw(',');
    out.value(buckets.upper(at));
    out.raw(',');
    out.value(buckets.count(at));
  }
  out.raw(isFirst ? '}' : ']]}');
}

function boundaryOf(bucket: number): string {
  if (buckets.includesLower(bucket))
    return buckets.includesUpper(bucket) ? boundaries.both : boundaries.lower;
  return buckets.includesUpper(bucket) ? boundaries.upper : boundaries.neither;
}
