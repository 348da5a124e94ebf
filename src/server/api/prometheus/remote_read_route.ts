/** Remote read. The request goes to a worker unchanged; a streamed response is sent with backpressure. */

import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { needs, permitOf } from '../access.ts';
import { sendParts } from '../compression.ts';
import { plainError, plainErrorHandler } from '../refusals.ts';
import type { RemoteBackend } from '../remote_backend.ts';
import { consumerOf } from '../request_pool.ts';
import { clientSignal } from '../respond.ts';

/** Bytes of a request, compressed. */
const bodyBytesMax = 32 * 1024 * 1024;
const chunksType = 'application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse';

/** POST /read: 200 with the answer in one piece or in frames, else a line of text with what is wrong. */
export function registerRemoteReadRoute(app: FastifyInstance, backend: RemoteBackend): void {
  // As in Prometheus, the body is protobuf whatever its type. curl calls every body a form.
  const onRequest = async ({ raw }: FastifyRequest): Promise<void> => {
    delete raw.headers['content-type'];
  };
  const options = { ...needs.viewer, bodyLimit: bodyBytesMax, errorHandler: plainErrorHandler, onRequest };
  app.post('/read', options, async (request, reply) => {
    const body = request.body instanceof Uint8Array ? request.body : new Uint8Array(0);
    const response = await backend.read(
      body,
      clientSignal(request, reply),
      permitOf(request),
      consumerOf(request),
    );
    // The protocol has no field for warnings. A node's ID may have characters that a header cannot.
    if ('warning' in response) reply.header('x-torchring-warning', response.warning.replace(/[^ -~]/g, '?'));
    switch (response.type) {
      case 'samples':
        reply.headers({ 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' });
        return sendParts(reply, [response.body]);
      case 'chunks':
        app.endIfUnread?.(reply, () => backend.hasWaitingReads === true);
        return reply
          .header('content-type', chunksType)
          .send(Readable.from(response.pieces, { objectMode: false, highWaterMark: 1 }));
      case 'refused':
        return plainError(reply, response.status, response.message);
    }
  });
}
