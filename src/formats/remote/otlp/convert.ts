/** Converts decoded OTLP messages to the model that translation works on: numbers, milliseconds and attribute texts. */
import type * as otlp from '../../../../proto/gen/otlp/metrics_pb.ts';
import type {
  Attributes,
  Buckets,
  ExponentialPoint,
  HistogramPoint,
  NumberPoint,
  OtlpData,
  OtlpExemplar,
  OtlpResource,
  SummaryPoint,
} from './model.ts';
import { valueText } from './value_text.ts';

/** The flag of a point that has no value. */
const noRecordedValue = 1;

export function resourcesOf({ resourceMetrics }: otlp.MetricsRequest): OtlpResource[] {
  return resourceMetrics.map(({ resource, scopeMetrics }) => ({
    attributes: attributesOf(resource?.attributes),
    scopes: scopeMetrics.map(({ scope, schemaUrl, metrics }) => ({
      name: scope?.name ?? '',
      version: scope?.version ?? '',
      schemaUrl,
      attributes: attributesOf(scope?.attributes),
      metrics: metrics.map(({ name, description, unit, data }) => ({
        name,
        description,
        unit,
        data: dataOf(data),
      })),
    })),
  }));
}

function dataOf({ case: kind, value }: otlp.Metric['data']): OtlpData | undefined {
  switch (kind) {
    case 'gauge':
      return { kind, points: value.dataPoints.map(numberPoint) };
    case 'sum':
      return {
        kind,
        points: value.dataPoints.map(numberPoint),
        temporality: value.aggregationTemporality,
        isMonotonic: value.isMonotonic,
      };
    case 'histogram':
      return {
        kind,
        points: value.dataPoints.map(histogramPoint),
        temporality: value.aggregationTemporality,
      };
    case 'exponentialHistogram':
      return {
        kind: 'exponential',
        points: value.dataPoints.map(exponentialPoint),
        temporality: value.aggregationTemporality,
      };
    case 'summary':
      return { kind, points: value.dataPoints.map(summaryPoint) };
    default:
      return undefined;
  }
}

const attributesOf = (list: readonly otlp.KeyValue[] = []): Attributes =>
  list.map(({ key, value }) => [key, valueText(value)]);

const millisOf = (nanos: bigint): number => Number(nanos / 1_000_000n);

const pointBase = (point: Pick<otlp.NumberPoint, 'attributes' | 'timeUnixNano' | 'flags'>) => ({
  attributes: attributesOf(point.attributes),
  timestampMs: millisOf(point.timeUnixNano),
  isStale: (point.flags & noRecordedValue) !== 0,
});

const numberPoint = (point: otlp.NumberPoint): NumberPoint => ({
  value: Number(point.value.value ?? 0),
  exemplars: point.exemplars.map(exemplarOf),
  ...pointBase(point),
});

const histogramPoint = (point: otlp.HistogramPoint): HistogramPoint => ({
  count: Number(point.count),
  sum: point.sum,
  bucketCounts: point.bucketCounts.map(Number),
  explicitBounds: point.explicitBounds,
  exemplars: point.exemplars.map(exemplarOf),
  ...pointBase(point),
});

const exponentialPoint = (point: otlp.ExponentialPoint): ExponentialPoint => ({
  count: Number(point.count),
  sum: point.sum,
  scale: point.scale,
  zeroCount: Number(point.zeroCount),
  positive: bucketsOf(point.positive),
  negative: bucketsOf(point.negative),
  exemplars: point.exemplars.map(exemplarOf),
  ...pointBase(point),
});

const bucketsOf = (buckets: otlp.Buckets | undefined): Buckets => ({
  offset: buckets?.offset ?? 0,
  counts: buckets?.bucketCounts.map(Number) ?? [],
});

const summaryPoint = (point: otlp.SummaryPoint): SummaryPoint => ({
  count: Number(point.count),
  sum: point.sum,
  quantiles: point.quantileValues,
  ...pointBase(point),
});

const exemplarOf = (exemplar: otlp.Exemplar): OtlpExemplar => ({
  timestampMs: millisOf(exemplar.timeUnixNano),
  value: Number(exemplar.value.value ?? 0),
  traceId: idText(exemplar.traceId),
  spanId: idText(exemplar.spanId),
  attributes: attributesOf(exemplar.filteredAttributes),
});

/** An ID of all zeros means that there is none. */
const idText = (bytes: Uint8Array): string =>
  bytes.every((byte) => byte === 0) ? '' : Buffer.from(bytes).toString('hex');
