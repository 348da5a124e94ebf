/** /api/v1/admin/transfer: the binary protocol that the import, export, backup and restore commands use. */

import type { FastifyInstance } from 'fastify';
import { auditNotes, needs } from '../access.ts';
import { queuedAs } from '../admission.ts';
import { ApiError } from '../errors.ts';
import type { AdminOptions } from './admin_routes.ts';

const bodyBytesMax = 50 << 20;

export interface TransferOptions {
  /** Calls `audit` with the name of the job that the request is part of. */
  readonly transfer?: (request: Uint8Array, audit: (action: string) => void) => Promise<Uint8Array>;
}

export async function registerTransferRoute(
  app: FastifyInstance,
  { transfer, isAdminEnabled }: TransferOptions & AdminOptions,
): Promise<void> {
  if (transfer === undefined) return;
  await app.register(async (route) => {
    route.addHook('onRequest', async () => {
      const message = 'admin APIs disabled; start the node with --web.enable-admin-api';
      if (!isAdminEnabled) throw new ApiError('unavailable', message, { status: 500 });
    });
    route.post(
      '/admin/transfer',
      { ...queuedAs('transfers', needs.admin()), bodyLimit: bodyBytesMax },
      async (request, reply) => {
        const body = request.body instanceof Uint8Array ? request.body : new Uint8Array();
        const response = await transfer(body, (action) =>
          auditNotes.set(request, { action, isRepeated: true }),
        );
        return reply.type('application/octet-stream').send(response);
      },
    );
  });
}
