/** Decodes the parts of a request that have texts. All functions throw InputLimitError, and RemoteRequestError: `message_malformed`. */
import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import * as otlp from '../../../../proto/gen/otlp/metrics_pb.ts';
import { errorText, InputBudget } from '../../../lib/base/index.ts';
import { type BatchExemplar, exemplarLabels, isExemplarTooLong } from '../../../lib/model/index.ts';
import {
  type Attributes,
  malformed,
  messageDepthMax,
  type OtlpMetric,
  type OtlpScope,
  Temporality,
} from './model.ts';
import { valueText } from './value_text.ts';

/** Two bytes may be a message, which becomes several objects. */
const expansionMax = 100;

export function decodeResource(bytes: Uint8Array): Attributes {
  return attributesOf(decode(otlp.ResourceMetricsSchema, bytes).resource?.attributes);
}

export function decodeScope(bytes: Uint8Array): OtlpScope {
  const { scope, schemaUrl } = decode(otlp.ScopeMetricsSchema, bytes);
  return {
    name: scope?.name ?? '',
    version: scope?.version ?? '',
    schemaUrl,
    attributes: attributesOf(scope?.attributes),
  };
}

export function decodeMetric(bytes: Uint8Array): OtlpMetric {
  const { name, description, unit, data } = decode(otlp.MetricSchema, bytes);
  const { case: kind, value } = data;
  return {
    name,
    description,
    unit,
    kind,
    temporality:
      value && 'aggregationTemporality' in value ? value.aggregationTemporality : Temporality.Cumulative,
    isMonotonic: kind === 'sum' && value.isMonotonic,
  };
}

export function decodeAttributes(bytes: Uint8Array): Attributes {
  return attributesOf(decode(otlp.KeyValueListSchema, bytes).values);
}

/** Undefined if the exemplar cannot be stored. One that is too long keeps only its IDs. */
export function decodeExemplar(bytes: Uint8Array): Omit<BatchExemplar, 'ref'> | undefined {
  const { traceId, spanId, filteredAttributes, value, timeUnixNano } = decode(otlp.ExemplarSchema, bytes);
  const ids = [...idLabel('trace_id', traceId), ...idLabel('span_id', spanId)];
  const others = attributesOf(filteredAttributes).filter(([name]) => name !== ids[0] && name !== ids[2]);
  const all = ids.concat(others.flat());
  const labels = exemplarLabels(isExemplarTooLong(all) ? ids : all);
  return (
    labels && { labels, value: Number(value.value ?? 0), timestampMs: Number(timeUnixNano / 1_000_000n) }
  );
}

function decode<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  new InputBudget('a list of attributes').take(bytes.length * expansionMax);
  try {
    return fromBinary(schema, bytes, { readUnknownFields: false, recursionLimit: messageDepthMax });
  } catch (error) {
    throw malformed(errorText(error));
  }
}

const attributesOf = (list: readonly otlp.KeyValue[] = []): Attributes =>
  list.map(({ key, value }) => [key, valueText(value)]);

/** An ID of all zeros means that there is none. */
const idLabel = (name: string, id: Uint8Array): string[] =>
  id.every((byte) => byte === 0) ? [] : [name, Buffer.from(id).toString('hex')];
