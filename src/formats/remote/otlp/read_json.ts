/**
 * Converts an OTLP request from JSON to protobuf. The mapping is protobuf's, except that trace and span IDs are hexadecimal.
 * It also accepts what the collector's decoder, which Prometheus uses, accepts beyond that mapping.
 */
import { fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf';
import { MetricsRequestSchema } from '../../../../proto/gen/otlp/metrics_pb.ts';
import { CodedError, errorText, jsonText, parseFirstValue } from '../../../lib/base/index.ts';
import { parseFloatText } from '../../../lib/model/index.ts';
import { malformed, messageDepthMax, PartCounter } from './model.ts';

const idFields = new Set(['traceId', 'spanId', 'trace_id', 'span_id']);
const floatFields = new Set([
  'asDouble',
  'as_double',
  'doubleValue',
  'double_value',
  'sum',
  'value',
  'explicitBounds',
  'explicit_bounds',
]);
/** JSON.parse would round these, which can move a sample to the millisecond before. */
const longIntegers = /((?:Nano|_nano|intValue|int_value)"\s*:\s*)(-?\d{16,19})(?=\s*[,}])/g;

/** The JSON's values, the messages made of them, and the pieces of their encoding. */
const copies = 3;

/** Throws InputLimitError, and RemoteRequestError: `message_malformed`, `request_too_large`. */
export function readOtlpJson(bytes: Uint8Array): Uint8Array {
  try {
    const text = jsonText(bytes, { copies }).replace(longIntegers, '$1"$2"');
    const json = (parseFirstValue(text) ?? {}) as JsonValue;
    prepare(json, new PartCounter());
    return toBinary(
      MetricsRequestSchema,
      fromJson(MetricsRequestSchema, json, { ignoreUnknownFields: true, recursionLimit: messageDepthMax }),
    );
  } catch (error) {
    throw error instanceof CodedError ? error : malformed(errorText(error));
  }
}

/** Counts list elements against the limit, and converts IDs, floats in strings and `null` in lists in place. */
function prepare(json: JsonValue, parts: PartCounter): void {
  if (typeof json !== 'object' || json === null) return;
  if (Array.isArray(json)) {
    for (let at = 0; at < json.length; at++) {
      parts.add();
      json[at] ??= {};
      prepare(json[at] as JsonValue, parts);
    }
    return;
  }
  for (const [name, value] of Object.entries(json)) {
    if (floatFields.has(name)) json[name] = Array.isArray(value) ? value.map(floatOf) : floatOf(value);
    if (typeof value !== 'string' || !idFields.has(name)) prepare(value, parts);
    else if (/^([0-9a-f]{2})*$/i.test(value)) json[name] = Buffer.from(value, 'hex').toString('base64');
    else throw malformed(`${name} is not hexadecimal`);
  }
}

/** Go also reads strings such as `+Inf` and `nan`. */
const floatOf = (value: JsonValue): JsonValue =>
  typeof value === 'string' ? String(parseFloatText(value) ?? value) : value;
