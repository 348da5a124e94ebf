/** Parses a push of length-delimited MetricFamily messages. */
import { fromBinary } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { MetricFamilySchema, MetricSchema } from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import { errorText, InputBudget, InputLimitError } from '../../lib/base/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import { PushError } from './errors.ts';
import { metricTypes, type ParsedFamily } from './group.ts';
import { bytesOf, linesMax } from './parse_text.ts';
import type { Steps } from './steps.ts';

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Pushgateway's text format shows such a family as a histogram too. */
const gaugeHistogramType = 5;
/** A metric is decoded without a pause. */
const metricBytesMax = 256 * 1024;

export function isDelimitedProtobuf(contentType: string): boolean {
  const [type, ...parameters] = contentType.toLowerCase().replace(/[\s"]/g, '').split(';');
  return (
    type === 'application/vnd.google.protobuf' &&
    parameters.includes('encoding=delimited') &&
    parameters.includes('proto=io.prometheus.client.metricfamily')
  );
}

export function* parseProtobuf(body: Buffer): Steps<ParsedFamily[]> {
  const families = new Map<string, ParsedFamily>();
  const budget = new InputBudget('the push');
  let count = 0;
  try {
    for (const reader = new BinaryReader(body); reader.pos < reader.len;) {
      const bytes = reader.bytes();
      budget.take(fieldCount(bytes) * bytesOf.metric + 2 * bytes.length * bytesOf.byte);
      const family = fromBinary(MetricFamilySchema, bytes);
      count += 1 + family.metric.length;
      if (count > linesMax) throw new Error(`more than ${linesMax} metrics`);
      const type = family.type === gaugeHistogramType ? 'histogram' : metricTypes[family.type];
      if (type === undefined)
        throw new Error(`${quoteGo(family.name)} has the unsupported type ${family.type}`);
      const help = Object.hasOwn(family, 'help') ? family.help : undefined;
      families.set(family.name, {
        name: family.name,
        help,
        type,
        metrics: yield* readMetrics(family.metric),
      });
      yield;
    }
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    throw new PushError(400, `cannot parse the protobuf body: ${errorText(error)}`);
  }
  return [...families.values()];
}

function fieldCount(message: Uint8Array): number {
  let count = 0;
  for (const reader = new BinaryReader(message); reader.pos < reader.len; count++) {
    const [field, wireType] = reader.tag();
    reader.skip(wireType, field);
  }
  return count;
}

function* readMetrics(encoded: readonly Uint8Array[]): Steps<ParsedFamily['metrics']> {
  const metrics = [];
  for (const bytes of encoded) {
    if (bytes.length > metricBytesMax) throw new Error(`a metric is larger than ${metricBytesMax} bytes`);
    const values = fromBinary(MetricSchema, bytes);
    const labels = values.label
      .splice(0)
      .map(({ name, value }) => [utf8.decode(name), utf8.decode(value)] as const);
    metrics.push({ labels, values });
    yield;
  }
  return metrics;
}
