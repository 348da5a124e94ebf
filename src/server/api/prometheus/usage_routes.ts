/** The use of limits by groups, users and tenants, and the cancellation of a query. */
import type { FastifyInstance } from 'fastify';
import { auditNotes, needs, type Permit, permitOf } from '../access.ts';
import type { Reply } from '../backend.ts';
import { assertSameOrigin } from '../cross_origin.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { clientSignal, sendResponse } from '../respond.ts';

export interface UsageBackend {
  usage(permit: Permit, signal: AbortSignal): Promise<Reply>;
  /** Rejects with CodedError `not_found` if no node runs the query. */
  cancelQuery(id: string, signal: AbortSignal): Promise<{ readonly query: string; readonly user: string }>;
}

export function registerUsageRoutes(app: FastifyInstance, backend: UsageBackend, canCancel: boolean): void {
  app.get('/status/usage', needs.viewer, async (request, reply) => {
    await sendResponse(reply, await backend.usage(permitOf(request), clientSignal(request, reply)));
  });
  app.post('/admin/queries/cancel', needs.admin('cancel_query'), async (request, reply) => {
    assertSameOrigin(request);
    if (!canCancel) {
      const message = 'admin APIs disabled; start the node with --web.enable-admin-api or --web.access.file';
      throw new ApiError('unavailable', message, { status: 500 });
    }
    const id = Params.of(request).text('id') ?? '';
    if (id === '') throw new ApiError('bad_data', 'no id parameter provided');
    const { query, user } = await backend.cancelQuery(id, clientSignal(request, reply));
    auditNotes.set(request, { subject: `${user}: ${query}` });
    return reply.code(204).send();
  });
}
