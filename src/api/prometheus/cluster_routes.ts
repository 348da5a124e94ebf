/** /api/v1/cluster: one node's view of the cluster, and operator actions, which any node accepts. */
import type { FastifyInstance } from 'fastify';
import { clusterActions, type PrometheusBackend } from '../backend.ts';
import { assertSameOrigin } from '../cross_origin.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { sendData } from '../respond.ts';

/** Changes return 204 once the Raft group has committed them, and 400 if it refused. */
export function registerClusterRoutes(app: FastifyInstance, backend: PrometheusBackend): void {
  app.addHook('onRequest', async (request) => {
    if (request.routeOptions.url?.startsWith(`${app.prefix}/cluster/`) === true) assertSameOrigin(request);
  });
  app.get('/cluster', async (_request, reply) => sendData(reply, await backend.cluster()));
  app.route({
    method: ['GET', 'POST'],
    url: '/cluster/verify',
    handler: async ({ method }, reply) =>
      sendData(reply, { nodes: await backend.verifyCluster(method === 'POST') }),
  });
  for (const action of clusterActions) {
    app.route({
      method: ['POST', 'PUT'],
      url: `/cluster/${action}`,
      handler: async (request, reply) => {
        const params = Params.of(request);
        params.checkForm();
        const id = params.text('id');
        if (id === undefined || id === '') throw new ApiError('bad_data', 'no id parameter provided');
        await backend.changeCluster(action, id);
        return reply.code(204).send();
      },
    });
  }
}
