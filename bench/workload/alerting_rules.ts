/** Alerting rules for the targets of `small_exporters.ts`. */
const groups = 50;
const rulesPerGroup = 20;
export const alertingRuleCount: number = groups * rulesPerGroup;

/** Shapes that are common in published rule sets. `n` makes each text different. */
const shapes: readonly ((prefix: string, n: number) => string)[] = [
  (m, n) => `${m}_gauge_1 > ${1000 + n}`,
  (m, n) => `rate(${m}_errors_total{handler="/v1/items/1"}[5m]) > ${1000 + n}`,
  (m, n) => `${m}_gauge_2 / (${m}_gauge_3 + 1) * 100 > ${100_000 + n}`,
  (m, n) =>
    `sum by (instance) (rate(${m}_errors_total[5m])) / sum by (instance) (rate(${m}_requests_total[5m])) > ${n + 2}`,
  (m, n) => `histogram_quantile(0.99, sum by (le) (rate(${m}_latency_seconds_bucket[5m]))) > ${n + 10}`,
  (m, n) => `avg_over_time(${m}_gauge_4[10m]) > ${1000 + n}`,
  (m, n) => `changes(${m}_gauge_5[15m]) > ${1000 + n} and ${m}_gauge_6 > 0`,
];

/** 1,000 rules in 50 groups. Nine in ten select metrics that do not exist, and five fire. */
export function alertingRuleFile(): string {
  const rule = (n: number): object => ({
    alert: `Alert${n}`,
    expr:
      n % 200 === 0
        ? `topk(1, up) > 0.${n}`
        : shapes[n % shapes.length]?.(n % 10 === 0 ? 'app' : `absent${n}`, n),
    for: '15s',
    labels: { severity: 'warning' },
    annotations: { summary: '{{ $labels.instance }} is at {{ $value }}' },
  });
  return JSON.stringify({
    groups: Array.from({ length: groups }, (_, group) => ({
      name: `group-${group}`,
      rules: Array.from({ length: rulesPerGroup }, (_, i) => rule(group * rulesPerGroup + i)),
    })),
  });
}
