/** An agent keeps samples only until they are sent, so it refuses the routes that read or manage them. */
import type { FastifyInstance } from 'fastify';
import { ApiError } from '../errors.ts';
import { sendError } from '../respond.ts';

const serverRoute =
  /(\/federate|\/config\/v1\/rules.*|\/api\/v1\/(query|query_range|query_exemplars|explore\/.*|series|labels|label\/.*|read|rules(\/.*)?|alerts(\/.*)?|alertmanagers|status\/tsdb\/blocks|admin\/(tsdb|bucket)\/.*))$/;

export function refuseServerRoutes(app: FastifyInstance): void {
  app.addHook('onRequest', async (request, reply) => {
    if (!serverRoute.test(request.routeOptions.url ?? '')) return undefined;
    return sendError(reply, new ApiError('execution', 'unavailable with Prometheus Agent'));
  });
}
