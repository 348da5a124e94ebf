/** The data of /api/v1/status/self_metrics: metric families in the JSON form of their protobuf message. */
import type { Registry } from '../../lib/base/index.ts';

type Family = Awaited<ReturnType<Registry['getMetricsAsJSON']>>[number];
/** A histogram's or summary's values have the name of their series. The library omits some empty `labels`. */
type Value = Family['values'][number] & { readonly metricName?: string };

/** That form has texts for 64-bit integers, NaN and the infinities. */
const float = (value: number): number | string => (Number.isFinite(value) ? value : String(value));

function distribution(type: string, values: readonly Value[]): object {
  const total = (suffix: string): number =>
    values.find(({ metricName }) => metricName?.endsWith(suffix))?.value ?? 0;
  const totals = { sampleCount: String(total('_count')), sampleSum: float(total('_sum')) };
  const label = type === 'summary' ? 'quantile' : 'le';
  const parts = values
    .map(({ labels = {}, value }) => [Number(labels[label]), value] as const)
    .filter(([bound]) => Number.isFinite(bound));
  return type === 'summary'
    ? { ...totals, quantile: parts.map(([quantile, value]) => ({ quantile, value: float(value) })) }
    : {
        ...totals,
        bucket: parts.map(([upperBound, count]) => ({ cumulativeCount: String(count), upperBound })),
      };
}

function familyJson({ name, help, type: kind, values }: Family): object {
  const type = String(kind);
  const isDistribution = type === 'histogram' || type === 'summary';
  const labelsOf = ({ labels = {} }: Value): object[] =>
    Object.keys(labels)
      .filter((label) => !isDistribution || (label !== 'le' && label !== 'quantile'))
      .sort()
      .map((label) => ({ name: label, value: String(labels[label]) }));
  const metric = Array.from(
    Map.groupBy(values, (value) => JSON.stringify(labelsOf(value))).values(),
    (same) => {
      const first = same[0] as Value;
      const label = labelsOf(first);
      return {
        ...(label.length > 0 && { label }),
        [type]: isDistribution ? distribution(type, same) : { value: float(first.value) },
      };
    },
  );
  return { name, help, type: type.toUpperCase(), metric };
}

export async function selfMetrics(
  registry: Registry,
  isWanted: (name: string) => boolean,
): Promise<object[]> {
  return (await registry.getMetricsAsJSON())
    .filter(({ name, values }) => values.length > 0 && isWanted(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(familyJson);
}
