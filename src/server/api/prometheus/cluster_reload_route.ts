/** `POST /api/v1/cluster/reload`: reloads every node. The status is 200 even if some fail; the body reports on each. */

import type { FastifyInstance } from 'fastify';
import { auditNotes, needs } from '../access.ts';
import type { PrometheusBackend } from '../backend.ts';
import { ApiError } from '../errors.ts';
import { sendData } from '../respond.ts';

export function registerClusterReloadRoute(
  app: FastifyInstance,
  backend: PrometheusBackend,
  isLifecycleEnabled: boolean,
): void {
  app.post('/cluster/reload', needs.admin('reload_cluster'), async (request, reply) => {
    if (!isLifecycleEnabled) {
      throw new ApiError(
        'unavailable',
        'the lifecycle API is not enabled; start this node with --web.enable-lifecycle',
        { status: 403 },
      );
    }
    const nodes = await backend.reloadCluster();
    const missed = nodes.filter(({ status }) => status !== 'reloaded');
    const subject = missed.map(({ node, status }) => `${node}: ${status}`).join(', ');
    auditNotes.set(request, { subject, hasFailed: missed.length > 0 });
    return sendData(reply, { nodes });
  });
}
