/** Federated samples in the text format, version 0.0.4 (prometheus.io/docs/instrumenting/exposition_formats). */
import {
  type EscapingScheme,
  escapeName,
  formatFloatG,
  isValidLabelName,
  isValidMetricName,
} from '../../../lib/model/index.ts';
import { classicBuckets, type Family, type FamilyKind } from './families.ts';

const special = /[\\"\n]/g;
const escapes: Readonly<Record<string, string>> = { '\\': '\\\\', '"': '\\"', '\n': '\\n' };

function quoted(text: string): string {
  return `"${text.replace(special, (char) => escapes[char] as string)}"`;
}

/** Go's %g for what Prometheus exposes. */
function valueText(value: number): string {
  if (value === 0) return '0';
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  if (value === Number.NEGATIVE_INFINITY) return '-Inf';
  return Number.isNaN(value) ? 'NaN' : formatFloatG(value);
}

export function textHeader(name: string, kind: FamilyKind, escaping: EscapingScheme): string {
  const metric = escapeName(name, escaping);
  const type = kind === 'untyped' ? kind : 'histogram';
  return `# TYPE ${isValidMetricName(metric, 'legacy') ? metric : quoted(metric)} ${type}\n`;
}

export function textSamples({ name, samples }: Family, escaping: EscapingScheme): string {
  const lines: string[] = [];
  const metric = escapeName(name, escaping);
  const isClassic = isValidMetricName(metric, 'legacy');
  const add = (suffix: string, labels: readonly string[], value: number, timestampMs: number): void => {
    const pairs = isClassic ? [] : [quoted(metric + suffix)];
    for (let i = 0; i < labels.length; i += 2) {
      const label = escapeName(labels[i] as string, escaping);
      const labelText = isValidLabelName(label, 'legacy') ? label : quoted(label);
      pairs.push(`${labelText}=${quoted(labels[i + 1] as string)}`);
    }
    const braces = pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
    lines.push(`${isClassic ? metric + suffix : ''}${braces} ${valueText(value)} ${timestampMs}\n`);
  };
  for (const { labels, timestampMs, value, histogram } of samples) {
    if (histogram === undefined) {
      add('', labels, value, timestampMs);
      continue;
    }
    for (const { bound, cumulativeCount } of classicBuckets(histogram))
      add('_bucket', [...labels, 'le', valueText(bound)], cumulativeCount, timestampMs);
    add('_bucket', [...labels, 'le', '+Inf'], histogram.count, timestampMs);
    add('_sum', labels, histogram.sum, timestampMs);
    add('_count', labels, histogram.count, timestampMs);
  }
  return lines.join('');
}
