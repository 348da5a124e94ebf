/** The status of the bucket that holds old blocks, and the operator's actions on it. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { BucketAction } from '../../../lib/model/index.ts';
import { auditNotes, needs } from '../access.ts';
import type { PrometheusBackend } from '../backend.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { clientSignal, sendData, sendResponse } from '../respond.ts';
import type { AdminOptions } from './admin_routes.ts';

export function registerBucketRoutes(
  app: FastifyInstance,
  backend: PrometheusBackend,
  { isAdminEnabled }: AdminOptions,
): void {
  app.get('/cluster/bucket', needs.fullViewer, async (request, reply) => {
    await sendResponse(reply, await backend.bucketStatus(clientSignal(request, reply)));
    return reply;
  });
  const flag = { name: '--web.enable-admin-api', isSet: () => isAdminEnabled };
  for (const type of ['adopt', 'recall', 'resume', 'discard'] as const) {
    app.post(
      `/admin/bucket/${type}`,
      needs.command(flag, { action: `bucket_${type}` }),
      async (request, reply) => {
        return sendData(reply, await backend.admin.bucket(actionOf(type, request)));
      },
    );
  }
}

function actionOf(type: BucketAction['type'], request: FastifyRequest): BucketAction {
  const params = Params.of(request);
  params.checkForm();
  switch (type) {
    case 'adopt': {
      const isConfirmed = params.flag('confirm');
      if (!isConfirmed) auditNotes.set(request, { action: 'plan_bucket_adopt' });
      return { type, isConfirmed };
    }
    case 'discard': {
      const object = params.text('object');
      if (!object) throw new ApiError('bad_data', 'no object parameter provided');
      return { type, object };
    }
    default:
      return { type };
  }
}
