/** /api/v1/admin/tsdb/...: deletes series, cleans tombstones and takes snapshots, on all nodes. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { errorText } from '../../../lib/base/index.ts';
import { needs } from '../access.ts';
import type { PrometheusBackend } from '../backend.ts';
import { ApiError, errorTypeOf } from '../errors.ts';
import { badParam, Params } from '../params.ts';
import { sendData } from '../respond.ts';
import { maxTimeMs, minTimeMs } from './times.ts';

export interface AdminOptions {
  /** --web.enable-admin-api */
  readonly isAdminEnabled: boolean;
}

type Act = (params: Params, reply: FastifyReply) => Promise<FastifyReply>;

/** Responds with 204, or with 500 and Prometheus' message if the admin API is disabled. */
export function registerAdminRoutes(
  app: FastifyInstance,
  backend: PrometheusBackend,
  { isAdminEnabled }: AdminOptions,
): void {
  const route = (name: string, act: Act): void => {
    app.route({
      ...needs.admin(name),
      method: ['POST', 'PUT'],
      url: `/admin/tsdb/${name}`,
      handler: async (request: FastifyRequest, reply: FastifyReply) => {
        if (!isAdminEnabled) throw new ApiError('unavailable', 'admin APIs disabled', { status: 500 });
        await act(Params.of(request), reply);
        return reply;
      },
    });
  };
  route('delete_series', async (params, reply) => {
    params.checkForm();
    const selectors = params.all('match[]');
    if (selectors.length === 0) throw new ApiError('bad_data', 'no match[] parameter provided');
    const fromMs = params.timeMs('start', minTimeMs);
    const toMs = params.timeMs('end', maxTimeMs);
    try {
      const warning = await backend.admin.deleteSeries(selectors, fromMs, toMs);
      // A 204 has no body.
      if (warning !== undefined) reply.header('warning', `299 - ${JSON.stringify(warning)}`);
    } catch (error) {
      throw errorTypeOf(error) === 'bad_data' ? badParam('match[]', errorText(error)) : error;
    }
    return reply.code(204).send();
  });
  route('clean_tombstones', async (_params, reply) => {
    await backend.admin.cleanTombstones();
    return reply.code(204).send();
  });
  route('snapshot', async (params, reply) => {
    // The head is also in the WAL, which is copied either way.
    params.flag('skip_head', 'unable to parse boolean');
    return sendData(reply, { name: await backend.admin.snapshot() });
  });
}
