/**
 * `/version`, `/-/...` and `/metrics`: for operators, load balancers and scrapers. Texts are Prometheus' own where
 * scripts may look for them.
 */

import type { FastifyInstance, FastifyReply } from 'fastify';
import { errorText } from '../../../lib/base/index.ts';
import { needs } from '../access.ts';
import type { PrometheusBackend } from '../backend.ts';
import { sendParts } from '../compression.ts';
import { goJson } from '../go_json.ts';
import { plainError } from '../refusals.ts';

export interface ManagementOptions {
  /** --web.enable-lifecycle: whether /-/reload and /-/quit do anything. */
  readonly isLifecycleEnabled: boolean;
  /** For /-/in-sync: what the node is still waiting for, if anything. */
  readonly pendingSync?: () => Promise<string | undefined>;
}

function sendText(reply: FastifyReply, text: string): FastifyReply {
  return reply.type('text/plain; charset=utf-8').send(text);
}

function registerHealth(app: FastifyInstance, url: string, isWell: () => boolean, text: string): void {
  app.route({
    ...needs.nothing,
    method: ['GET', 'HEAD'],
    url,
    handler: (_request, reply) =>
      isWell() ? sendText(reply, text) : sendText(reply.code(503), 'Service Unavailable'),
  });
}

/**
 * Health (200, or 503 while unwell) and, where the lifecycle is enabled, reload and quit: 403 where not, 405 for a
 * GET, 500 with the reason when the configuration cannot be loaded. All in plain text.
 */
export function registerManagementRoutes(
  app: FastifyInstance,
  backend: PrometheusBackend,
  { isLifecycleEnabled, pendingSync }: ManagementOptions,
): void {
  registerHealth(app, '/-/healthy', () => backend.healthy(), 'Prometheus Server is Healthy.\n');
  registerHealth(app, '/-/ready', () => backend.ready(), 'Prometheus Server is Ready.\n');
  app.get('/-/in-sync', needs.nothing, async (_request, reply) => {
    if (!backend.ready()) return sendText(reply.code(503), 'Service Unavailable');
    const pending = await pendingSync?.();
    if (pending === undefined) return sendText(reply, 'Torchring is in sync.\n');
    return sendText(reply.code(503), `Waiting for ${pending}.\n`);
  });
  const lifecycle = (url: string, act: (reply: FastifyReply) => Promise<FastifyReply>): void => {
    app.route({
      ...needs.admin(url.slice('/-/'.length)),
      method: ['POST', 'PUT'],
      url,
      handler: async (_request, reply) =>
        isLifecycleEnabled ? act(reply) : sendText(reply.code(403), 'Lifecycle API is not enabled.'),
    });
    app.get(url, needs.nothing, (_request, reply) =>
      sendText(reply.code(405), 'Only POST or PUT requests allowed'),
    );
  };
  lifecycle('/-/reload', async (reply) => {
    try {
      const notes = await backend.reload();
      return notes === '' ? reply.send() : sendText(reply, notes);
    } catch (error) {
      return plainError(reply, 500, `failed to reload config: ${errorText(error)}`);
    }
  });
  lifecycle('/-/quit', async (reply) => {
    // After the response is sent, because quitting closes this connection too.
    reply.raw.once('finish', () => backend.quit());
    return sendText(reply, 'Requesting termination... Goodbye!');
  });
  app.get('/metrics', needs.fullViewer, async (_request, reply) => {
    const { contentType, body } = await backend.metrics();
    return sendParts(reply.header('content-type', contentType), [Buffer.from(body)]);
  });
  app.get('/version', needs.viewer, (_request, reply) => sendText(reply, `${goJson(backend.buildInfo())}\n`));
}
