/** The dashboards of the web UI. */

import type { FastifyInstance } from 'fastify';
import { needs } from '../access.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { sendJson } from '../respond.ts';

export interface DashboardBackend {
  /** With a query, only the dashboards that use one of its metrics. */
  list(query?: string): Promise<unknown>;
  /** The dashboard's JSON text, or undefined for an unknown UID. */
  json(uid: string): Promise<Buffer | undefined>;
}

export function registerDashboardRoutes(api: FastifyInstance, dashboards: DashboardBackend): void {
  api.get('/dashboards', needs.viewer, async (request, reply) =>
    sendJson(
      reply,
      JSON.stringify({ status: 'success', data: await dashboards.list(Params.of(request).text('query')) }),
    ),
  );
  api.get<{ Params: { id: string } }>('/dashboards/:id', needs.viewer, async ({ params }, reply) => {
    const json = await dashboards.json(params.id);
    if (json === undefined) throw new ApiError('not_found', `no dashboard has the UID "${params.id}"`);
    return sendJson(reply, `{"status":"success","data":${json}}`);
  });
}
