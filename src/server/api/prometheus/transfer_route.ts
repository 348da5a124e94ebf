/** /api/v1/admin/transfer: the binary protocol that the import, export, backup and restore commands use. */

import type { FastifyInstance } from 'fastify';
import { bodyDigest, bodyDigestParameter } from '../../../lib/http/index.ts';
import { auditNotes, needs, permitOf } from '../access.ts';
import { queuedAs } from '../admission.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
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
    const flag = { name: '--web.enable-admin-api', isSet: () => isAdminEnabled };
    const access = needs.command(flag, { takesSignature: 'body' });
    route.post(
      '/admin/transfer',
      { ...access, ...queuedAs('transfers', access), bodyLimit: bodyBytesMax },
      async (request, reply) => {
        const body = request.body instanceof Uint8Array ? request.body : new Uint8Array();
        if (permitOf(request).isSigned && Params.of(request).text(bodyDigestParameter) !== bodyDigest(body))
          throw new ApiError('bad_data', 'the signature is not for this body', { status: 403 });
        const response = await transfer(body, (action) =>
          auditNotes.set(request, { action, isRepeated: true }),
        );
        return reply.type('application/octet-stream').send(response);
      },
    );
  });
}
