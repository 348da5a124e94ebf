/** The use of limits and disks by groups, users and tenants, and the cancellation of a query. */
import type { FastifyInstance } from 'fastify';
import {
  type Callers,
  type CallerUse,
  callersCall,
  cancelQueryCall,
  seriesGroupsCall,
} from '../../actors/index.ts';
import { isSubscope, metricNameLabel } from '../../lib/model/index.ts';
import {
  ApiError,
  auditNotes,
  needs,
  Params,
  type Permit,
  permitOf,
  sendResponse,
} from '../../server/api/index.ts';
import { policyInForce, policyUsage } from '../../services/limits/index.ts';
import { diskUseCall } from '../../storage/shards/index.ts';
import { largest, summed } from '../backends/tsdb_status.ts';
import { type NodeApi, onBehalfOf, replyOf, started } from './node_api.ts';

const diskEntriesMax = 500;

export function usageRoutes(app: FastifyInstance, node: NodeApi): void {
  app.get('/status/usage', needs.viewer, async (request, reply) => {
    const { cluster, calls } = started(node);
    const options = onBehalfOf(request, reply);
    const [groups, callers] = await Promise.all([
      calls.all(seriesGroupsCall, undefined, options),
      calls.all(callersCall, undefined, options),
    ]);
    const data = {
      ...policyUsage(policyInForce(cluster.raft)?.policy ?? {}, groups.results, options.scope),
      ...callersFor(permitOf(request), callers.results),
    };
    await sendResponse(reply, replyOf(data, [...groups.warnings, ...callers.warnings]));
  });
  app.get('/status/tsdb/disk', needs.fullViewer, async (request, reply) => {
    const label = Params.of(request).text('label') ?? metricNameLabel;
    const { results, warnings } = await started(node).calls.all(
      diskUseCall,
      { label },
      onBehalfOf(request, reply),
    );
    await sendResponse(reply, replyOf(largest(summed([results]), diskEntriesMax), warnings));
  });
  app.post('/admin/queries/cancel', needs.admin('cancel_query'), async (request, reply) => {
    if (!node.flags.webEnableAdminApi && node.flags.webAccessFile === '') {
      const message = 'admin APIs disabled; start the node with --web.enable-admin-api or --web.access.file';
      throw new ApiError('unavailable', message, { status: 500 });
    }
    const id = Params.of(request).text('id') ?? '';
    if (id === '') throw new ApiError('bad_data', 'no id parameter provided');
    const { calls } = started(node);
    const { results, warnings } = await calls.all(
      cancelQueryCall,
      { queryId: id },
      onBehalfOf(request, reply),
    );
    const [found] = results.flatMap(({ canceled }) => canceled ?? []);
    if (found === undefined) {
      if (warnings.length > 0) throw new ApiError('unavailable', warnings.join('; '));
      throw new ApiError('not_found', 'no running query has this id; it may have finished');
    }
    auditNotes.set(request, { subject: `${found.user}: ${found.query}` });
    return reply.code(204).send();
  });
}

/** A restricted reader sees their own queries, and the users whose series are all in their scope. */
function callersFor({ scope, caller }: Permit, reports: readonly Callers[]): object {
  // A name alone proves nothing: users of an OpenID Connect provider may be able to choose theirs.
  const isInScope = (use: Pick<CallerUse, 'scope'>): boolean =>
    scope === undefined || (use.scope !== undefined && isSubscope(use.scope, scope));
  const visible = reports.flatMap(({ users }) => users).filter(isInScope);
  const users = Array.from(
    Map.groupBy(visible, ({ name }) => name),
    ([name, uses]) => {
      const total = (count: Exclude<keyof CallerUse, 'name' | 'scope' | 'collidingSeries'>): number =>
        uses.reduce((sum, use) => sum + use[count], 0);
      return {
        name,
        samplesPerSecond: total('samplesPerSecond'),
        queries: total('queries'),
        querySeconds: total('querySeconds'),
        droppedSamples: total('droppedSamples'),
        collidingSamples: total('collidingSamples'),
        collidingSeries: uses.find((use) => use.collidingSeries)?.collidingSeries,
        blockedQueries: total('blockedQueries'),
      };
    },
  );
  return {
    users: users.sort((a, b) => b.samplesPerSecond - a.samplesPerSecond || b.querySeconds - a.querySeconds),
    running: reports
      .flatMap(({ running }) => running)
      .filter(({ user }) => scope === undefined || user === caller)
      .filter(isInScope)
      .map(({ scope: _, ...query }) => query)
      .sort((a, b) => b.elapsedSeconds - a.elapsedSeconds),
  };
}
