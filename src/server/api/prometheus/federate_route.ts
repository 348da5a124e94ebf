/** Federation: another Prometheus scrapes the newest samples of the series that it selects. */

import type { FastifyInstance } from 'fastify';
import { needs, permitOf } from '../access.ts';
import { queuedAs } from '../admission.ts';
import { sendParts } from '../compression.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { plainError } from '../refusals.ts';
import type { RemoteBackend } from '../remote_backend.ts';
import { clientSignal } from '../respond.ts';
import { partialResponseOf } from './query_routes.ts';

/** GET /federate?match[]=SELECTOR: 400 for a selector that can't be read, else the samples as the client accepts them. */
export function registerFederateRoute(app: FastifyInstance, backend: RemoteBackend): void {
  app.get('/federate', queuedAs('federations', needs.viewer), async (request, reply) => {
    const params = Params.of(request);
    let partial: ReturnType<typeof partialResponseOf>;
    try {
      params.checkForm();
      partial = partialResponseOf(params);
    } catch (error) {
      if (error instanceof ApiError) return plainError(reply, 400, error.message);
      throw error;
    }
    const response = await backend.federate(
      params.all('match[]'),
      request.headers.accept ?? '',
      { ...permitOf(request), ...partial },
      clientSignal(request, reply),
    );
    if (response.status !== 200) return plainError(reply, response.status, response.message);
    return sendParts(reply.header('content-type', response.contentType), [response.body]);
  });
}
