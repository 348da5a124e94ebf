import type { FastifyInstance } from 'fastify';
import type { Labels, SeriesScope } from '../../../lib/model/index.ts';
import { needs, permitOf } from '../access.ts';
import { parseLabelsParam } from '../labels_param.ts';
import { Params } from '../params.ts';
import { sendValue } from './respond.ts';

export interface RoutingBackend {
  /** The routing tree, with the routes marked that an alert with these labels would take. */
  routingTree(labels: Labels | undefined, scope: SeriesScope | undefined): unknown;
}

export function registerRoutingRoute(app: FastifyInstance, backend: RoutingBackend): void {
  app.get('/routes', needs.viewer, async (request, reply) => {
    const labels = Params.of(request).text('labels');
    return sendValue(
      reply,
      backend.routingTree(
        labels === undefined ? undefined : parseLabelsParam(labels),
        permitOf(request).scope,
      ),
    );
  });
}
