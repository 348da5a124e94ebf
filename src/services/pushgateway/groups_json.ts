/** Renders all groups for /api/v1/metrics. */
import type { Histogram, Metric } from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import { type Bucket, formatFloat, formatFloatG } from '../../lib/model/index.ts';
import { decodeValues, exposedFamilies, exposedLabels, type Group, type MetricType } from './group.ts';
import { bucketsOf, countOf, nativeHistogram } from './samples.ts';
import type { Steps } from './steps.ts';

export function* renderGroupsJson(groups: Iterable<Group>): Steps<Uint8Array[]> {
  const parts = [];
  for (const group of groups) {
    const fields = new Map<string, unknown>();
    for (const { name, help, type, metrics: stored, pushedMs } of exposedFamilies(group)) {
      const metrics = [];
      for (const [pushed, values] of stored) {
        const labels = Object.fromEntries(exposedLabels(group, pushed));
        metrics.push({ labels, ...valuesJson(type, decodeValues(values)) });
        yield;
      }
      fields.set(name, {
        time_stamp: new Date(pushedMs),
        type: type.toUpperCase(),
        help: help || undefined,
        metrics,
      });
    }
    // Set last, so that a metric with one of these names cannot hide its group.
    fields.set('labels', Object.fromEntries(group.labels));
    fields.set('last_push_successful', group.failedMs <= group.pushedMs);
    const separator: string = parts.length === 0 ? '' : ',';
    parts.push(Buffer.from(separator + JSON.stringify(Object.fromEntries(fields))));
  }
  return [Buffer.from('{"status":"success","data":['), Buffer.concat(parts), Buffer.from(']}')];
}

function valuesJson(type: MetricType, values: Metric): object | undefined {
  if (type === 'histogram') return values.histogram && histogramJson(values.histogram);
  if (type !== 'summary') return { value: formatFloatG(values[type]?.value ?? 0) };
  const { quantile = [], sampleCount = 0n, sampleSum = 0 } = values.summary ?? {};
  const quantiles = Object.fromEntries(
    quantile.map((each) => [formatFloatG(each.quantile), formatFloatG(each.value)]),
  );
  return { quantiles, count: String(sampleCount), sum: formatFloatG(sampleSum) };
}

function histogramJson(histogram: Histogram): object {
  const native = nativeHistogram(histogram)
    ?.allBuckets()
    .filter(({ count }) => count !== 0);
  const classic = bucketsOf(histogram).map(([bound, count]) => [formatFloatG(bound), formatFloat(count)]);
  return {
    buckets: native?.map(bucketJson) ?? Object.fromEntries(classic),
    count: formatFloat(countOf(histogram)),
    sum: formatFloatG(histogram.sampleSum),
  };
}

/** The first element says which bounds are inclusive, as in the query API. */
function bucketJson({ lower, upper, lowerInclusive, upperInclusive, count }: Bucket): unknown[] {
  const rule = lowerInclusive ? (upperInclusive ? 3 : 1) : 0;
  return [rule, formatFloatG(lower), formatFloatG(upper), formatFloat(count)];
}
