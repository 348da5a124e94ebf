/** The samples that a pushed metric stands for. */
import type { Histogram, Metric } from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import { countsFromDeltas, type FloatHistogram, soundHistogram } from '../../lib/model/index.ts';
import type { MetricType } from './group.ts';

export interface Sample<Value = number> {
  readonly suffix: string;
  readonly bound?: readonly ['le' | 'quantile', number];
  readonly value: Value;
}

/** A count is in one of two fields. The float may be NaN. */
const eitherCount = (float: number, integer: bigint): number => (float === 0 ? Number(integer) : float);

export const countOf = (histogram: Histogram): number =>
  eitherCount(histogram.sampleCountFloat, histogram.sampleCount);

export const bucketsOf = ({ bucket }: Histogram): [bound: number, count: number][] =>
  bucket.map((each) => [each.upperBound, eitherCount(each.cumulativeCountFloat, each.cumulativeCount)]);

/** The lines of the text format. */
export function classicSamples(type: MetricType, values: Metric): Sample[] {
  if (type !== 'summary' && type !== 'histogram') return [{ suffix: '', value: values[type]?.value ?? 0 }];
  const whole = values[type];
  if (whole === undefined) return [];
  const count = 'quantile' in whole ? Number(whole.sampleCount) : countOf(whole);
  const totals = [
    { suffix: '_sum', value: whole.sampleSum },
    { suffix: '_count', value: count },
  ];
  if ('quantile' in whole) {
    return whole.quantile
      .map(({ quantile, value }): Sample => ({ suffix: '', bound: ['quantile', quantile], value }))
      .concat(totals);
  }
  const buckets = bucketsOf(whole);
  if (!buckets.some(([bound]) => bound === Infinity)) buckets.push([Infinity, count]);
  return buckets
    .map(([bound, value]): Sample => ({ suffix: '_bucket', bound: ['le', bound], value }))
    .concat(totals);
}

/** Undefined for a classic histogram. Throws HistogramError. */
export function nativeHistogram(pushed: Histogram): FloatHistogram | undefined {
  const { schema, zeroThreshold, positiveSpan, negativeSpan } = pushed;
  const zeroCount = eitherCount(pushed.zeroCountFloat, pushed.zeroCount);
  if (positiveSpan.length + negativeSpan.length === 0 && zeroThreshold === 0 && zeroCount === 0)
    return undefined;
  const isInteger = pushed.sampleCountFloat === 0 && pushed.zeroCountFloat === 0;
  const counts = (deltas: bigint[], floats: number[]): Float64Array =>
    isInteger ? countsFromDeltas(deltas.map(Number)) : Float64Array.from(floats);
  return soundHistogram({
    schema,
    zeroThreshold,
    zeroCount,
    isInteger,
    count: countOf(pushed),
    sum: pushed.sampleSum,
    positiveSpans: positiveSpan,
    negativeSpans: negativeSpan,
    positiveBuckets: counts(pushed.positiveDelta, pushed.positiveCount),
    negativeBuckets: counts(pushed.negativeDelta, pushed.negativeCount),
  }).compact();
}

/** What is written to storage. A histogram that was pushed in both forms is stored in both. */
export function storedSamples(type: MetricType, values: Metric): Sample<number | FloatHistogram>[] {
  const histogram = type === 'histogram' ? values.histogram : undefined;
  const native = histogram && nativeHistogram(histogram);
  if (native === undefined) return classicSamples(type, values);
  return [{ suffix: '', value: native }, ...(histogram?.bucket.length ? classicSamples(type, values) : [])];
}
