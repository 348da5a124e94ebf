/**
 * Converts OTLP histograms to native histograms. Exponential bucket 0 is (1, base] in OTLP and (1/base, 1] in
 * Prometheus, so indices shift by one. A scale finer than the finest schema is merged down. Explicit buckets become
 * custom bounds. A histogram takes over the memory of its point, so it is valid until the next point is read.
 */
import {
  CounterResetHint,
  customBucketsSchema,
  FloatHistogram,
  HistogramError,
  type Span,
} from '../../../lib/model/index.ts';
import type { Buckets, Point } from './point.ts';

const schemaMin = -4;
const schemaMax = 8;
/** For a point without a threshold. Stored series have this one, and a smaller one would look like a counter reset. */
const zeroThresholdDefault = 1e-128;
/** A gap up to here is bridged by empty buckets, which cost less than a span. */
const gapMax = 2;
const indexMax = 2 ** 31 - 1;

interface Side {
  readonly spans: readonly Span[];
  readonly counts: Float64Array;
}

const hintOf = (isDelta: boolean): CounterResetHint =>
  isDelta ? CounterResetHint.Gauge : CounterResetHint.Unknown;

/** Throws HistogramError for a scale or for counts that make no histogram. */
export function fromExponential(point: Point, isDelta: boolean): FloatHistogram {
  if (point.scale < schemaMin) {
    throw new HistogramError(
      'histogram_schema',
      `cannot convert exponential to native histogram. Scale must be >= -4, was ${point.scale}`,
    );
  }
  if (point.isStale) return FloatHistogram.stale;
  const scaleDown = Math.max(0, point.scale - schemaMax);
  const positive = sideOf(point.positive, scaleDown, 1);
  const negative = sideOf(point.negative, scaleDown, 1);
  return checked({
    schema: Math.min(point.scale, schemaMax),
    zeroThreshold: point.zeroThreshold === 0 ? zeroThresholdDefault : point.zeroThreshold,
    zeroCount: point.zeroCount,
    count: point.count,
    sum: point.sum,
    positiveSpans: positive.spans,
    positiveBuckets: positive.counts,
    negativeSpans: negative.spans,
    negativeBuckets: negative.counts,
    counterResetHint: hintOf(isDelta),
    isInteger: true,
  });
}

/** Throws HistogramError. */
export function fromExplicit(point: Point, isDelta: boolean): FloatHistogram {
  if (point.isStale) return FloatHistogram.stale;
  const { spans, counts } = sideOf({ offset: 0, counts: point.values }, 0, 0);
  return checked({
    schema: customBucketsSchema,
    count: point.count,
    sum: point.sum,
    positiveSpans: spans,
    positiveBuckets: counts,
    customValues: point.bounds.view(),
    counterResetHint: hintOf(isDelta),
    isInteger: true,
  });
}

function checked(fields: ConstructorParameters<typeof FloatHistogram>[0]): FloatHistogram {
  const histogram = new FloatHistogram(fields);
  histogram.validate();
  return histogram;
}

/** Converts dense counts that start at `offset` to sparse spans in place, merging 2^scaleDown buckets into one. */
function sideOf({ offset, counts }: Buckets, scaleDown: number, shift: number): Side {
  if (Math.abs(offset) + counts.length > indexMax) {
    throw new HistogramError('histogram_span', `bucket index ${offset} is out of bounds`);
  }
  const cells = counts.view();
  const merged = 2 ** scaleDown;
  const spans: { offset: number; length: number }[] = [];
  let span: (typeof spans)[number] | undefined;
  let kept = 0;
  let next = 0;
  for (let i = 0; i < cells.length; i++) {
    const count = cells[i] as number;
    if (count === 0) continue;
    cells[i] = 0;
    const gap = Math.floor((offset + i) / merged) + shift - next;
    if (span === undefined || gap > gapMax) {
      span = { offset: gap, length: 1 };
      spans.push(span);
      kept++;
    } else {
      // The gap is -1 for a bucket that is merged into the previous one.
      span.length += gap + 1;
      kept += gap + 1;
    }
    cells[kept - 1] = (cells[kept - 1] as number) + count;
    next += gap + 1;
  }
  return { spans, counts: kept === cells.length ? cells : cells.subarray(0, kept) };
}
