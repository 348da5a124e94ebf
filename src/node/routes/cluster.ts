/** /api/v1/cluster: one node's view of the cluster, and operator actions, which any node accepts. */

import type { FastifyInstance } from 'fastify';
import {
  describeGap,
  gapId,
  hasShard,
  isLoss,
  type KnownGap,
  parseDuration,
  withoutFilled,
} from '../../lib/model/index.ts';
import {
  ApiError,
  auditNotes,
  clusterActions,
  type GapView,
  needs,
  Params,
  permitOf,
  sendData,
} from '../../server/api/index.ts';
import { changeCluster, changeMaintenance, committed } from '../backends/cluster_changes.ts';
import { verifyCluster } from '../backends/cluster_scrub.ts';
import { planSplit, startSplit } from '../backends/cluster_split.ts';
import { type NodeApi, started } from './node_api.ts';

const maintenanceMsMax = 30 * 86_400_000;
const addedNodesMax = 100;

function nodeIdOf(params: Params): string {
  const id = params.text('id');
  if (id === undefined || id === '') throw new ApiError('bad_data', 'no id parameter provided');
  return id;
}

function whatIfOf(params: Params): { add: number; without: readonly string[] } {
  const add = params.text('add') ?? '0';
  if (!/^\d+$/.test(add) || Number(add) > addedNodesMax)
    throw new ApiError(
      'bad_data',
      `invalid parameter "add": must be a number of nodes from 0 to ${addedNodesMax}`,
    );
  return { add: Number(add), without: params.all('without') };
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
export function clusterRoutes(app: FastifyInstance, node: NodeApi): void {
  app.get('/cluster', needs.fullViewer, async (_request, reply) =>
    sendData(reply, await started(node).status.view()),
  );
  app.get('/cluster/capacity', needs.fullViewer, async (request, reply) =>
    sendData(reply, await started(node).capacity.view(whatIfOf(Params.of(request)))),
  );
  app.get('/cluster/targets', needs.fullViewer, async () => started(node).status.targets());
  app.get('/cluster/verify', needs.fullViewer, async (_request, reply) =>
    sendData(reply, { nodes: await verifyCluster(started(node), false) }),
  );
  app.post('/cluster/verify', needs.clusterAdmin('verify'), async (_request, reply) =>
    sendData(reply, { nodes: await verifyCluster(started(node), true) }),
  );
  app.post('/cluster/recover', needs.clusterAdmin('recover'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const isConfirmed = params.flag('confirm');
    if (!isConfirmed) auditNotes.set(request, { action: 'plan_recovery' });
    const plan = await started(node).recovery.run(params.all('gone'), isConfirmed);
    return sendData(reply, { recovered: isConfirmed, ...plan });
  });
  app.get('/cluster/split', needs.fullViewer, async (_request, reply) =>
    sendData(reply, await planSplit(started(node))),
  );
  app.post('/cluster/split', needs.clusterAdmin('split'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const shards = params.text('shards') ?? '';
    if (!/^[1-9]\d*$/.test(shards))
      throw new ApiError(
        'bad_data',
        'invalid parameter "shards": must be the number of shards after the split',
      );
    await startSplit(started(node), Number(shards));
    return reply.code(204).send();
  });
  app.post('/cluster/maintenance', needs.clusterAdmin('maintenance'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const [id, forMs] = [nodeIdOf(params), maintenanceMs(params.text('for') ?? '')];
    const untilMs = forMs === 0 ? undefined : Math.ceil(node.clock.nowMs() + forMs);
    await changeMaintenance(started(node).cluster, id, untilMs);
    return reply.code(204).send();
  });
  const lifecycle = { name: '--web.enable-lifecycle', isSet: () => node.flags.webEnableLifecycle };
  app.post(
    '/cluster/reload',
    needs.command(lifecycle, { action: 'reload_cluster' }),
    async (request, reply) => {
      const nodes = await node.reloadCluster();
      const missed = nodes.filter(({ status }) => status !== 'reloaded');
      const subject = missed.map(({ node, status }) => `${node}: ${status}`).join(', ');
      auditNotes.set(request, { subject, hasFailed: missed.length > 0 });
      return sendData(reply, { nodes });
    },
  );
  registerGapRoutes(app, node);
  registerTakeoverRoute(app, node);
  for (const action of clusterActions) {
    app.route({
      ...needs.clusterAdmin(action),
      method: ['POST', 'PUT'],
      url: `/cluster/${action}`,
      handler: async (request, reply) => {
        const params = Params.of(request);
        params.checkForm();
        await changeCluster(started(node).cluster, action, nodeIdOf(params), params.flag('confirm'));
        return reply.code(204).send();
      },
    });
  }
}

function registerTakeoverRoute(app: FastifyInstance, node: NodeApi): void {
  app.post('/cluster/take-over', needs.clusterAdmin('take_over'), async (_request, reply) => {
    const { takeover } = started(node);
    if (takeover === undefined) throw new ApiError('bad_data', 'this node runs without --take-over');
    await committed(takeover.force());
    return sendData(reply, takeover.view());
  });
}

function registerGapRoutes(app: FastifyInstance, node: NodeApi): void {
  app.get('/cluster/gaps', needs.viewer, async (request, reply) => {
    const { gaps, cluster } = started(node);
    const shardCount = cluster.shards.table()?.shards.length ?? 0;
    const viewOf = (gap: KnownGap): GapView => ({
      id: gapId(gap),
      cause: gap.cause,
      description: describeGap(gap),
      lost: isLoss(gap),
      minTime: gap.fromMs,
      maxTime: gap.toMs,
      nodes: gap.nodes ?? [],
      shards: gap.shards ? [...Array(shardCount).keys()].filter((shard) => hasShard(gap, shard)) : null,
      // Hidden from a restricted user, because the series may belong to other users.
      series: permitOf(request).scope === undefined ? (gap.series ?? null) : null,
    });
    return sendData(reply, gaps.list.map(viewOf));
  });
  app.post('/cluster/gaps/accept', needs.clusterAdmin('accept_gaps'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const ids = params.all('id');
    if (ids.length === 0) throw new ApiError('bad_data', 'no id parameter provided');
    const change = started(node).gaps.change((gaps) => {
      const unknown = ids.find((id) => !gaps.some((gap) => gapId(gap) === id));
      if (unknown !== undefined)
        throw new ApiError('bad_data', `there is no gap ${unknown}; a gap gets a new ID when it changes`);
      return gaps.filter((gap) => !ids.includes(gapId(gap)));
    });
    await committed(change);
    return reply.code(204).send();
  });
  app.post('/cluster/gaps/filled', needs.clusterAdmin('fill_gaps'), async (request, reply) => {
    const params = Params.of(request);
    params.checkForm();
    const [fromMs, toMs] = [params.requiredTimeMs('start'), params.requiredTimeMs('end')];
    if (fromMs > toMs) throw new ApiError('bad_data', 'end timestamp must not be before start time');
    const range = {
      fromMs,
      toMs,
      metric: params.text('metric'),
      labels: params.all('label'),
      keepsDoubts: params.text('doubts') !== 'clear',
    };
    await committed(started(node).gaps.change((gaps) => withoutFilled(gaps, range)));
    return reply.code(204).send();
  });
}
