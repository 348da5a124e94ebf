/** The dashboards of the web UI. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import { ApiError, needs, Params, sendJson } from '../../server/api/index.ts';
import type { DashboardCatalog } from '../../server/web/index.ts';
import { dashboardMetrics, type MetricKey, namedMetrics } from '../../services/usage/index.ts';
import type { NodeApi } from './node_api.ts';

const metricsByJson = new WeakMap<Buffer, ReadonlySet<MetricKey>>();

/** By UID. Each dashboard is parsed once per reload. */
export async function metricsOfCatalog(
  catalog: DashboardCatalog,
): Promise<Map<string, ReadonlySet<MetricKey>>> {
  const metrics = new Map<string, ReadonlySet<MetricKey>>();
  for (const { uid } of (await catalog.list()).dashboards) {
    const json = await catalog.json(uid);
    if (json === undefined) continue;
    if (!metricsByJson.has(json)) {
      metricsByJson.set(json, dashboardMetrics(String(json)));
      await nextTurn();
    }
    metrics.set(uid, metricsByJson.get(json) as ReadonlySet<MetricKey>);
  }
  return metrics;
}

/** With a query, only the dashboards that use one of its metrics. */
async function list(catalog: DashboardCatalog, query: string | undefined): Promise<object> {
  const all = await catalog.list();
  if (query === undefined) return all;
  const [wanted, metrics] = [[...namedMetrics(query)], await metricsOfCatalog(catalog)];
  return {
    ...all,
    dashboards: all.dashboards.filter(({ uid }) => wanted.some((key) => metrics.get(uid)?.has(key))),
  };
}

export function dashboardRoutes(api: FastifyInstance, { dashboards }: NodeApi): void {
  api.get('/dashboards', needs.viewer, async (request, reply) => {
    const data = await list(dashboards, Params.of(request).text('query'));
    return sendJson(reply, JSON.stringify({ status: 'success', data }));
  });
  api.get<{ Params: { id: string } }>('/dashboards/:id', needs.viewer, async ({ params }, reply) => {
    const json = await dashboards.json(params.id);
    if (json === undefined) throw new ApiError('not_found', `no dashboard has the UID "${params.id}"`);
    return sendJson(reply, `{"status":"success","data":${json}}`);
  });
}
