/** What becomes of a metric's points under the rules in force. */
import type { BatchMetadata } from '../../../lib/model/index.ts';
import type { LabelRules } from './labels.ts';
import { type MetricKind, type OtlpMetric, Temporality } from './model.ts';
import { metricName, unitName } from './names.ts';

export interface OtlpRules extends LabelRules {
  readonly keepIdentifyingAttributes: boolean;
  /** Histograms become native ones with custom buckets. */
  readonly convertToNhcb: boolean;
  /** Delta metrics are added up to `totals`, or stored as they are (otlp-native-delta-ingestion). */
  readonly deltas: 'totals' | 'native';
  /** A cumulative point is preceded by a zero at its start time (created-timestamp-zero-ingestion). */
  readonly zeroSamples?: boolean;
  readonly typeAndUnitLabels?: boolean;
  /** `target_info` is repeated at half of this. */
  readonly lookbackMs?: number;
}

export interface Family {
  readonly kind: MetricKind | undefined;
  readonly metadata: BatchMetadata;
  /** Why its points are dropped, if they are. */
  readonly refusal: string | undefined;
  /** Its points are deltas, which the shards add to totals. */
  readonly isSummed: boolean;
  /** Its points are deltas, and are stored as such. */
  readonly isDelta: boolean;
  /** Its series get a zero at a point's start time. That would be a false value in a gauge, and reset a total of deltas. */
  readonly startsAtZero: boolean;
}

export function familyOf(metric: OtlpMetric, rules: OtlpRules): Family {
  const { kind, temporality, description: help, unit } = metric;
  const isSummed = temporality === Temporality.Delta && rules.deltas !== 'native';
  const isDelta = temporality === Temporality.Delta && !isSummed;
  // Prometheus has no type for deltas.
  const metadata = {
    metric: metricName(metric, rules),
    type: isDelta ? 'unknown' : typeOf(metric),
    help,
    unit: unitName(unit),
  };
  const startsAtZero =
    rules.zeroSamples === true && kind !== 'gauge' && temporality === Temporality.Cumulative;
  return { kind, metadata, refusal: refusalOf(metric), isSummed, isDelta, startsAtZero };
}

function typeOf({ kind, isMonotonic }: OtlpMetric): string {
  if (kind === 'sum') return isMonotonic ? 'counter' : 'gauge';
  return kind === 'exponentialHistogram' ? 'histogram' : (kind ?? 'unknown');
}

function refusalOf({ name, kind, temporality }: OtlpMetric): string | undefined {
  if (kind === undefined) return `metric ${JSON.stringify(name)} has an unsupported type`;
  if (temporality === Temporality.Cumulative || temporality === Temporality.Delta) return undefined;
  return `invalid temporality and type combination for metric ${JSON.stringify(name)}`;
}
