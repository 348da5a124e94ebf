/** /api/v1/cluster: one node's view of the cluster, and operator actions, which any node accepts. */

import type { FastifyInstance } from 'fastify';
import { parseDuration } from '../../../lib/model/index.ts';
import { auditNotes, needs, permitOf } from '../access.ts';
import { clusterActions, type PrometheusBackend } from '../backend.ts';
import { assertSameOrigin } from '../cross_origin.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { sendData } from '../respond.ts';

const maintenanceMsMax = 30 * 86_400_000;

function nodeIdOf(params: Params): string {
  const id = params.text('id');
  if (id === undefined || id === '') throw new ApiError('bad_data', 'no id parameter provided');
  return id;
}

function maintenanceMs(text: string): number {
  try {
    const ms = parseDuration(text);
    if (ms <= maintenanceMsMax) return ms;
  } catch {
    // Reported below.
  }
  throw new ApiError(
    'bad_data',
    'invalid parameter "for": must be a duration of at most 30d, or 0s to end the maintenance',
  );
}

/** Changes return 204 once the Raft group has committed them, and 400 if it refused. */
export function registerClusterRoutes(app: FastifyInstance, backend: PrometheusBackend): void {
  app.addHook('onRequest', async (request) => {
    if (request.routeOptions.url?.startsWith(`${app.prefix}/cluster/`) === true) assertSameOrigin(request);
  });
  app.get('/cluster', needs.fullViewer, async (_request, reply) => sendData(reply, await backend.cluster()));
  app.get('/cluster/verify', needs.fullViewer, async (_request, reply) =>
    sendData(reply, { nodes: await backend.verifyCluster(false) }),
  );
  app.post('/cluster/verify', needs.admin('verify'), async (_request, reply) =>
    sendData(reply, { nodes: await backend.verifyCluster(true) }),
  );
  app.post('/cluster/recover', needs.admin('recover'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const isConfirmed = params.flag('confirm');
    if (!isConfirmed) auditNotes.set(request, { action: 'plan_recovery' });
    const plan = await backend.recoverCluster(params.all('gone'), isConfirmed);
    return sendData(reply, { recovered: isConfirmed, ...plan });
  });
  app.get('/cluster/split', needs.fullViewer, async (_request, reply) =>
    sendData(reply, await backend.planSplit()),
  );
  app.post('/cluster/split', needs.admin('split'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const shards = params.text('shards') ?? '';
    if (!/^[1-9]\d*$/.test(shards))
      throw new ApiError(
        'bad_data',
        'invalid parameter "shards": must be the number of shards after the split',
      );
    await backend.startSplit(Number(shards));
    return reply.code(204).send();
  });
  app.post('/cluster/maintenance', needs.admin('maintenance'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    await backend.setMaintenance(nodeIdOf(params), maintenanceMs(params.text('for') ?? ''));
    return reply.code(204).send();
  });
  registerGapRoutes(app, backend);
  for (const action of clusterActions) {
    app.route({
      ...needs.admin(action),
      method: ['POST', 'PUT'],
      url: `/cluster/${action}`,
      handler: async (request, reply) => {
        const params = Params.of(request);
        params.checkForm();
        await backend.changeCluster(action, nodeIdOf(params));
        return reply.code(204).send();
      },
    });
  }
}

function registerGapRoutes(app: FastifyInstance, backend: PrometheusBackend): void {
  app.get('/cluster/gaps', needs.viewer, async (request, reply) => {
    const gaps = backend.gaps().list();
    const isRestricted = permitOf(request).scope !== undefined;
    // Hide the series from a restricted user, because they may belong to other users.
    return sendData(reply, isRestricted ? gaps.map((gap) => ({ ...gap, series: null })) : gaps);
  });
  app.post('/cluster/gaps/accept', needs.admin('accept_gaps'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const ids = params.all('id');
    if (ids.length === 0) throw new ApiError('bad_data', 'no id parameter provided');
    await backend.gaps().accept(ids);
    return reply.code(204).send();
  });
  app.post('/cluster/gaps/filled', needs.admin('fill_gaps'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const [fromMs, toMs] = [params.requiredTimeMs('start'), params.requiredTimeMs('end')];
    if (fromMs > toMs) throw new ApiError('bad_data', 'end timestamp must not be before start time');
    await backend.gaps().fill({ fromMs, toMs, metric: params.text('metric') });
    return reply.code(204).send();
  });
}
