import type { FastifyInstance } from 'fastify';
import type { Labels } from '../../../lib/model/index.ts';
import { needs } from '../access.ts';
import { parseLabelsParam } from '../labels_param.ts';
import { Params } from '../params.ts';
import { sendValue } from './respond.ts';

export interface RoutingBackend {
  /** The routing tree, with the routes marked that an alert with these labels would take. */
  routingTree(labels: Labels | undefined): unknown;
}

export function registerRoutingRoute(app: FastifyInstance, backend: RoutingBackend): void {
  app.get('/routes', needs.fullViewer, async (request, reply) => {
    const labels = Params.of(request).text('labels');
    return sendValue(reply, backend.routingTree(labels === undefined ? undefined : parseLabelsParam(labels)));
  });
}
