/** The OTLP metrics receiver. The body goes to a worker unchanged; only the headers are checked here. */

import type { FastifyInstance, RouteHandlerMethod } from 'fastify';
import { ByteBudget } from '../../base/index.ts';
import { needs, permitOf } from '../access.ts';
import { limitBodies } from '../body_budget.ts';
import { plainError, plainErrorHandler } from '../refusals.ts';
import type { RemoteBackend } from '../remote_backend.ts';
import { clientSignal } from '../respond.ts';
import { sendWriteResponse } from './remote_write_route.ts';

/** Maximum size of a request as received. */
const bodyBytesMax = 32 * 1024 * 1024;
/** Total over all concurrent requests. */
const bodiesBytesMax = 128 * 1024 * 1024;
const protobufType = 'application/x-protobuf';
const jsonType = 'application/json';

export interface OtlpOptions {
  /** --web.enable-otlp-receiver */
  readonly isEnabled: boolean;
}

/** POST /otlp/v1/metrics: 404 where the receiver is not enabled, 400 for what can't be read, 200 when all is stored. */
export async function registerOtlpRoute(
  app: FastifyInstance,
  backend: RemoteBackend,
  { isEnabled }: OtlpOptions,
): Promise<void> {
  await app.register(async (route) => {
    limitBodies(route, new ByteBudget(bodiesBytesMax), bodyBytesMax);
    const options = { ...needs.writer, bodyLimit: bodyBytesMax, errorHandler: plainErrorHandler };
    const receive: RouteHandlerMethod = async (request, reply) => {
      if (!isEnabled) {
        const hint = 'otlp write receiver needs to be enabled with --web.enable-otlp-receiver';
        return plainError(reply, 404, hint);
      }
      const contentType = request.headers['content-type'] ?? '';
      const encoding = request.headers['content-encoding'] ?? '';
      if (contentType !== protobufType && contentType !== jsonType) {
        const message = `unsupported content type: ${contentType}, supported: [${jsonType}, ${protobufType}]`;
        return plainError(reply, 400, message);
      }
      if (encoding !== '' && encoding !== 'gzip') {
        const message = `unsupported compression: ${encoding}. Only "gzip" or no compression supported`;
        return plainError(reply, 400, message);
      }
      const bytes = request.body instanceof Uint8Array ? request.body : new Uint8Array(0);
      const body = { bytes, isGzip: encoding === 'gzip', isJson: contentType === jsonType };
      return sendWriteResponse(
        reply,
        await backend.otlp(body, clientSignal(request, reply), permitOf(request)),
        200,
      );
    };
    // The second is Mimir's path.
    for (const url of ['/api/v1/otlp/v1/metrics', '/otlp/v1/metrics']) route.post(url, options, receive);
  });
}
