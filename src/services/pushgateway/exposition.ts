/** Renders all groups for /metrics, in Pushgateway's order. */
import { create, toBinary } from '@bufbuild/protobuf';
import { sizeDelimitedEncode } from '@bufbuild/protobuf/wire';
import { MetricFamilySchema, MetricSchema } from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import type { FederateFormat } from '../../formats/remote/settings.ts';
import {
  compareBytes,
  type EscapingScheme,
  escapeName,
  formatFloatG,
  isValidLabelName,
  isValidMetricName,
} from '../../lib/model/index.ts';
import {
  decodeValues,
  exposedFamilies,
  exposedLabels,
  type Family,
  type Group,
  type LabelPairs,
  metricTypes,
} from './group.ts';
import { classicSamples } from './samples.ts';
import type { Steps } from './steps.ts';

interface Row {
  readonly labelCount: number;
  readonly sortKey: string;
  readonly bytes: Uint8Array;
}
type Header = Omit<Family, 'metrics'>;

export function* renderExposition(groups: Iterable<Group>, format: FederateFormat): Steps<Uint8Array[]> {
  const families = new Map<string, { header: Header; rows: Row[] }>();
  for (const group of groups) {
    for (const { name, help, type, metrics } of exposedFamilies(group)) {
      const family = families.get(name) ?? {
        header: { name: escaped(name, format.escaping), help, type },
        rows: [],
      };
      families.set(name, family);
      for (const [labels, values] of metrics) {
        family.rows.push(renderRow(family.header, exposedLabels(group, labels), values, format));
        yield;
      }
    }
  }
  const parts = [];
  for (const [, { header, rows }] of [...families].sort(([a], [b]) => compareBytes(a, b))) {
    rows.sort((a, b) => a.labelCount - b.labelCount || (a.sortKey < b.sortKey ? -1 : 1));
    yield;
    const metrics = rows.map(({ bytes }) => bytes);
    parts.push(format.type === 'text' ? textFamily(header, metrics) : protobufFamily(header, metrics));
  }
  return parts;
}

const escaped = (name: string, scheme: EscapingScheme): string =>
  isValidMetricName(name, 'legacy') ? name : escapeName(name, scheme);

function renderRow(header: Header, exposed: LabelPairs, values: string, format: FederateFormat): Row {
  const labels = exposed.map(([name, value]) => [escaped(name, format.escaping), value] as const);
  return {
    labelCount: labels.length,
    sortKey: labels.map(([, value]) => value).join('\0'),
    bytes: format.type === 'text' ? textMetric(header, labels, values) : protobufMetric(labels, values),
  };
}

function protobufMetric(labels: LabelPairs, values: string): Uint8Array {
  const label = labels.map(([name, value]) => ({ name: Buffer.from(name), value: Buffer.from(value) }));
  return Buffer.concat([
    toBinary(MetricSchema, create(MetricSchema, { label })),
    Buffer.from(values, 'base64'),
  ]);
}

function protobufFamily({ name, help, type }: Header, metric: Uint8Array[]): Uint8Array {
  const fields = { name, type: metricTypes.indexOf(type), metric, ...(help !== undefined && { help }) };
  return sizeDelimitedEncode(MetricFamilySchema, create(MetricFamilySchema, fields));
}

const escapeHelp = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
const quote = (text: string): string => `"${escapeHelp(text).replaceAll('"', '\\"')}"`;
const numberText = (value: number): string => (value === 0 ? '0' : formatFloatG(value));

function textMetric({ name, type }: Header, labels: LabelPairs, values: string): Uint8Array {
  const pairs = labels
    .map(([label, value]) => `${isValidLabelName(label, 'legacy') ? label : quote(label)}=${quote(value)}`)
    .join(',');
  const lines = classicSamples(type, decodeValues(values)).map(({ suffix, bound, value }) => {
    const opening = isValidMetricName(name, 'legacy') ? `${name}${suffix}{` : `{${quote(name + suffix)},`;
    const boundPair = bound === undefined ? '' : `,${bound[0]}="${numberText(bound[1])}"`;
    return `${opening}${pairs}${boundPair}} ${numberText(value)}\n`;
  });
  return Buffer.from(lines.join(''));
}

function textFamily({ name, help, type }: Header, metrics: Uint8Array[]): Uint8Array {
  const shown = isValidMetricName(name, 'legacy') ? name : quote(name);
  const helpLine = help === undefined ? '' : `# HELP ${shown} ${escapeHelp(help)}\n`;
  return Buffer.concat([Buffer.from(`${helpLine}# TYPE ${shown} ${type}\n`), ...metrics]);
}
