/** Converts an OTLP request from JSON to protobuf. The mapping is protobuf's, except that trace and span IDs are hexadecimal. */
import { fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf';
import { MetricsRequestSchema } from '../../../../proto/gen/otlp/metrics_pb.ts';
import { errorText } from '../../../lib/base/index.ts';
import { RemoteRequestError } from '../errors.ts';
import { malformed, messageDepthMax, PartCounter } from './model.ts';

const decoder = new TextDecoder('utf-8', { fatal: true });
const idFields = new Set(['traceId', 'spanId', 'trace_id', 'span_id']);

/** Throws RemoteRequestError: `message_malformed`, `request_too_large`. */
export function readOtlpJson(bytes: Uint8Array): Uint8Array {
  try {
    const json = JSON.parse(decoder.decode(bytes)) as JsonValue;
    prepare(json, new PartCounter());
    return toBinary(
      MetricsRequestSchema,
      fromJson(MetricsRequestSchema, json, { ignoreUnknownFields: true, recursionLimit: messageDepthMax }),
    );
  } catch (error) {
    throw error instanceof RemoteRequestError ? error : malformed(errorText(error));
  }
}

/** Counts list elements against the limit, and converts IDs to base64 in place. */
function prepare(json: JsonValue, parts: PartCounter): void {
  if (typeof json !== 'object' || json === null) return;
  if (Array.isArray(json)) {
    for (const item of json) {
      parts.add();
      prepare(item, parts);
    }
    return;
  }
  for (const [name, value] of Object.entries(json)) {
    if (typeof value !== 'string' || !idFields.has(name)) prepare(value, parts);
    else if (/^([0-9a-f]{2})*$/i.test(value)) json[name] = Buffer.from(value, 'hex').toString('base64');
    else throw malformed(`${name} is not hexadecimal`);
  }
}
