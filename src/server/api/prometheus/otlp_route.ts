/** The OTLP metrics receiver. The body goes to a worker unchanged; only the headers are checked here. */

import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { FastifyInstance, RouteHandlerMethod } from 'fastify';
import { wellFormedJson } from '../../../lib/base/index.ts';
import { needs, permitOf } from '../access.ts';
import { senderOf } from '../admission.ts';
import { plainError, plainErrorHandler } from '../refusals.ts';
import type { RemoteBackend, WriteResponse } from '../remote_backend.ts';
import { clientSignal } from '../respond.ts';
import { sendWriteResponse } from './remote_write_route.ts';

/** Maximum size of a request as received. */
const bodyBytesMax = 32 * 1024 * 1024;
const protobufType = 'application/x-protobuf';
const jsonType = 'application/json';

export interface OtlpOptions {
  /** --web.enable-otlp-receiver */
  readonly isEnabled: boolean;
}

/** POST /otlp/v1/metrics: 404 where the receiver is not enabled, 400 for what can't be read, 200 with the number of dropped points. */
export function registerOtlpRoute(
  app: FastifyInstance,
  backend: RemoteBackend,
  { isEnabled }: OtlpOptions,
): void {
  const options = { ...needs.writer, bodyLimit: bodyBytesMax, errorHandler: plainErrorHandler };
  const receive: RouteHandlerMethod = async (request, reply) => {
    if (!isEnabled) {
      const hint = 'otlp write receiver needs to be enabled with --web.enable-otlp-receiver';
      return plainError(reply, 404, hint);
    }
    const contentType = request.headers['content-type'] ?? '';
    const encoding = request.headers['content-encoding']?.toLowerCase() ?? '';
    const type = contentType.split(';', 1)[0]?.trim().toLowerCase();
    if (type !== protobufType && type !== jsonType) {
      const message = `unsupported content type: ${contentType}, supported: [${jsonType}, ${protobufType}]`;
      return plainError(reply, 400, message);
    }
    if (!['', 'identity', 'gzip'].includes(encoding)) {
      const message = `unsupported compression: ${encoding}. Only "gzip" or no compression supported`;
      return plainError(reply, 400, message);
    }
    const bytes = request.body instanceof Uint8Array ? request.body : new Uint8Array(0);
    const body = { bytes, isGzip: encoding === 'gzip', isJson: type === jsonType };
    const response = await backend.otlp(
      body,
      clientSignal(request, reply),
      permitOf(request),
      senderOf(request),
    );
    if (response.status !== 204) return sendWriteResponse(reply, response, 200);
    return reply.type(type).send(Buffer.from(exportResponse(response, body.isJson)));
  };
  // The second is Mimir's path.
  for (const url of ['/api/v1/otlp/v1/metrics', '/otlp/v1/metrics']) app.post(url, options, receive);
}

/** An ExportMetricsServiceResponse, in the encoding of the request. */
function exportResponse({ dropped }: WriteResponse, isJson: boolean): Uint8Array {
  if (isJson) {
    const partialSuccess = dropped && {
      rejectedDataPoints: String(dropped.points),
      errorMessage: dropped.reason,
    };
    return Buffer.from(wellFormedJson(JSON.stringify({ partialSuccess })));
  }
  if (dropped === undefined) return new Uint8Array(0);
  const writer = new BinaryWriter().tag(1, WireType.LengthDelimited).fork();
  writer
    .tag(1, WireType.Varint)
    .int64(dropped.points)
    .tag(2, WireType.LengthDelimited)
    .string(dropped.reason);
  return writer.join().finish();
}
