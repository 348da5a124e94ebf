/** Only `failed_request_logging` needs the generated messages, so this file is loaded on first use. */
import { fromBinary, type JsonValue, toJson } from '@bufbuild/protobuf';
import { RequestSchema } from '../../../proto/gen/io/prometheus/write/v2/types_pb.ts';
import { snappyUncompress } from '../../lib/base/index.ts';

/** The compressed body of a 2.0 request that this node has encoded, as JSON. */
export const requestJson = (body: Uint8Array): JsonValue =>
  toJson(RequestSchema, fromBinary(RequestSchema, snappyUncompress(body, Number.POSITIVE_INFINITY)));
