/**
 * The Alertmanager API v2 as one fastify plugin, mounted on a port of its own and under a prefix of the main one. Clients
 * are Prometheus, Grafana and amtool, so that statuses and bodies are the real Alertmanager's.
 */

import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from 'fastify';
import { errorText } from '../../../lib/base/index.ts';
import { needs } from '../access.ts';
import type { AlertmanagerBackend } from '../backend.ts';
import {
  plainError,
  plainErrorHandler,
  plainRefusal,
  type Refusal,
  refuseOtherMethods,
} from '../refusals.ts';
import { sendJson, sendText } from '../respond.ts';
import { registerApiRoutes } from './api_routes.ts';
import { sendFailure, sendSchemaError } from './respond.ts';
import { type RoutingBackend, registerRoutingRoute } from './routing_route.ts';

/** Bytes of a posted body. */
const bodyBytesMax = 32 * 1024 * 1024;

export interface AlertmanagerApiOptions {
  readonly backend: AlertmanagerBackend;
  readonly isReady: () => boolean;
  /** The origins that may read, if not all. */
  readonly corsOrigin?: { test(origin: string): boolean } | undefined;
  /** Default true. */
  readonly isReloadEnabled?: boolean;
  readonly routing?: RoutingBackend;
  /** Adds `/` and the other pages of the web UI. */
  readonly registerPages?: (app: FastifyInstance) => void;
  /** /metrics is served where this is given. */
  readonly metrics?: () => Promise<{ readonly contentType: string; readonly body: string }>;
}

const preflightMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'POST', 'DELETE']);

/**
 * The allowed origins may read, without the user's login. A preflight is answered before routing looks at the method; that of
 * a change gets here only from an origin that `refuseCrossOriginChanges` trusts.
 */
async function allowOrigins(
  request: FastifyRequest,
  reply: FastifyReply,
  { corsOrigin }: AlertmanagerApiOptions,
): Promise<FastifyReply | undefined> {
  const { origin, 'access-control-request-method': asked } = request.headers;
  const isAllowed = origin !== undefined && (corsOrigin?.test(origin) ?? true);
  const allowed = { 'access-control-allow-origin': corsOrigin ? origin : '*' };
  reply.headers({ 'cache-control': 'no-store', vary: 'Origin' });
  if (request.method !== 'OPTIONS' || asked === undefined) {
    if (isAllowed) reply.headers(allowed);
    return undefined;
  }
  reply.removeHeader('cache-control');
  reply.header('vary', 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers');
  if (isAllowed && preflightMethods.has(asked)) {
    reply.headers({ ...allowed, 'access-control-allow-methods': asked });
    // A browser would reuse the headers that it was granted for a GET for a POST.
    reply.header('access-control-max-age', '0');
    const { 'access-control-request-headers': headers } = request.headers;
    if (headers !== undefined) reply.header('access-control-allow-headers', headers);
  }
  return reply.code(204).send();
}

/** The path below the plugin's prefix, without the query. */
function pathOf(app: FastifyInstance, request: FastifyRequest): string {
  const path = request.url.replace(/\?.*$/s, '').replace(/\/{2,}/g, '/');
  return path.slice(app.prefix.length);
}

const isApiPath = (path: string): boolean => path.startsWith('/api/v2/');

/** Errors under /api/v2 have go-openapi's format; others are plain text. */
function refusal(app: FastifyInstance): Refusal {
  return (request, reply, allowed) => {
    if (!isApiPath(pathOf(app, request))) return plainRefusal(request, reply, allowed);
    const methods = allowed.join(',');
    reply.header('allow', methods);
    const message = `method ${request.method} is not allowed, but [${methods}] are`;
    return sendSchemaError(reply, 405, 405, message);
  };
}

function registerManagement(
  app: FastifyInstance,
  { backend, isReady, metrics, isReloadEnabled = true }: AlertmanagerApiOptions,
): void {
  for (const url of ['/-/healthy', '/-/ready']) {
    app.route({
      ...needs.nothing,
      method: ['GET', 'HEAD'],
      url,
      handler: (_request, reply) =>
        url === '/-/ready' && !isReady()
          ? plainError(reply, 503, 'Service Unavailable')
          : reply.type(text).send('OK'),
    });
  }
  app.post('/-/reload', needs.admin('reload'), async (_request, reply) => {
    if (!isReloadEnabled) return plainError(reply, 403, 'Lifecycle API is not enabled.');
    try {
      const notes = await backend.reload();
      return notes === '' ? reply.send() : reply.type(text).send(notes);
    } catch (error) {
      return plainError(reply, 500, `failed to reload config: ${errorText(error)}`);
    }
  });
  if (metrics !== undefined) {
    app.get('/metrics', needs.fullViewer, async (_request, reply) => {
      const { contentType, body } = await metrics();
      return sendText(reply, body, contentType);
    });
  }
}

const text = 'text/plain; charset=utf-8';

const version1Paths = ['alerts', 'alerts/groups', 'receivers', 'silence/:id', 'silences', 'status'];
const version1IsGone = {
  status: 'deprecated',
  error:
    'The Alertmanager v1 API was deprecated in version 0.16.0 and is removed as of version 0.27.0 - please use the equivalent route in the v2 API',
};

/** Mounts `/api/v2`, `/-/...` and `/`. The server is one with httpServerOptions. */
export const alertmanagerApi: FastifyPluginAsync<AlertmanagerApiOptions> = async (app, options) => {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer', bodyLimit: bodyBytesMax }, (_request, body, done) =>
    done(null, body),
  );
  app.setErrorHandler(plainErrorHandler);
  app.setNotFoundHandler((request, reply) => {
    const path = pathOf(app, request);
    if (!isApiPath(path)) return plainError(reply, 404, '404 page not found');
    return sendSchemaError(reply, 404, 404, `path ${path} was not found`);
  });
  // Here and not below, so that it runs for refused methods and unknown paths of the API too.
  app.addHook('onRequest', async (request, reply) =>
    isApiPath(pathOf(app, request)) ? allowOrigins(request, reply, options) : undefined,
  );
  const refuseTheRest = refuseOtherMethods(app, refusal(app));
  registerManagement(app, options);
  options.registerPages?.(app);
  for (const path of version1Paths) {
    app.all(`/api/v1/${path}`, needs.nothing, (_request, reply) =>
      sendJson(reply.code(410), `${JSON.stringify(version1IsGone)}\n`),
    );
  }
  await app.register(
    async (api) => {
      api.setErrorHandler((error, _request, reply) => sendFailure(reply, error));
      if (options.routing !== undefined) registerRoutingRoute(api, options.routing);
      registerApiRoutes(api, options.backend);
    },
    { prefix: '/api/v2' },
  );
  refuseTheRest();
};
