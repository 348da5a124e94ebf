/** The Prometheus HTTP API as one fastify plugin. */

import type { FastifyInstance, FastifyPluginAsync } from 'fastify';
import { type Clock, errorText, type Registry } from '../../../lib/base/index.ts';
import { needs } from '../access.ts';
import type { PrometheusBackend } from '../backend.ts';
import { ApiError } from '../errors.ts';
import { parseFormBody } from '../form.ts';
import { countRequests } from '../http_metrics.ts';
import { plainError, plainErrorHandler, plainRefusal, refuseOtherMethods, statusOf } from '../refusals.ts';
import { sendError } from '../respond.ts';
import type { RulesBackend } from '../rules_backend.ts';
import { type AdminOptions, registerAdminRoutes } from './admin_routes.ts';
import { refuseServerRoutes } from './agent_mode.ts';
import { registerBucketRoutes } from './bucket_routes.ts';
import { registerFederateRoute } from './federate_route.ts';
import { type ManagementOptions, registerManagementRoutes } from './management_routes.ts';
import { registerNotificationRoutes } from './notification_routes.ts';
import { type OtlpOptions, registerOtlpRoute } from './otlp_route.ts';
import { registerQueryRoutes } from './query_routes.ts';
import { registerRemoteReadRoute } from './remote_read_route.ts';
import { type RemoteWriteOptions, registerRemoteWriteRoute } from './remote_write_route.ts';
import { rulerRoutes } from './ruler_routes.ts';
import { registerStatusRoutes } from './status_routes.ts';
import { redirectMimirtool, type TeamOptions, teamRoutes } from './team_routes.ts';
import { registerTransferRoute, type TransferOptions } from './transfer_route.ts';

/** Bytes of a form body. */
const formBytesMax = 10 * 1024 * 1024;

/** Mimir's, and Cortex's two. Below `/mimir` are the paths that mean something else in Prometheus. */
const rulerPrefixes = ['/prometheus/config/v1', '/api/prom']
  .flatMap((path) => [path, `/mimir${path}`])
  .concat('/mimir/api/v1');

export interface PrometheusApiOptions extends ManagementOptions, AdminOptions, TransferOptions {
  readonly backend: PrometheusBackend;
  readonly rules?: () => RulesBackend;
  readonly teams?: TeamOptions;
  readonly isRulesApiEnabled?: boolean;
  /** Adds routes under `/api/v1`. */
  readonly registerRoutes?: (api: FastifyInstance) => void;
  /** Adds `/` and the other pages of the web UI. */
  readonly registerPages?: (app: FastifyInstance) => void;
  readonly clock: Clock;
  readonly isAgent?: boolean;
  readonly remoteWrite: RemoteWriteOptions;
  readonly otlp: OtlpOptions;
  /** --web.cors.origin, anchored at both ends. */
  readonly corsOrigin: { test(origin: string): boolean };
  /** Where prometheus_http_* are counted. */
  readonly registry: Registry;
}

/** Parses forms into Form, and leaves other bodies as bytes. */
function registerBodyParsers(app: FastifyInstance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser(
    ['application/x-www-form-urlencoded', 'multipart/form-data'],
    { parseAs: 'buffer', bodyLimit: formBytesMax },
    parseFormBody,
  );
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
}

const corsHeaders: Readonly<Record<string, string>> = {
  'access-control-allow-headers': 'Accept, Authorization, Content-Type, Origin',
  'access-control-allow-methods': 'GET, POST, OPTIONS',
  'access-control-expose-headers': 'Date',
};

function registerCors(app: FastifyInstance, origin: PrometheusApiOptions['corsOrigin']): void {
  app.addHook('onRequest', (request, reply, done) => {
    reply.header('vary', 'Origin');
    const from = request.headers.origin;
    if (from === undefined) return done();
    reply.headers(corsHeaders);
    if (origin.test(from)) reply.header('access-control-allow-origin', from);
    done();
  });
  app.options('/*', needs.nothing, (_request, reply) => reply.code(204).send());
}

/**
 * Mounts `/api/v1`, `/-/...`, `/metrics` and `/`, and responds 404 for the rest of its prefix. The server
 * must have been created with httpServerOptions.
 */
export const prometheusApi: FastifyPluginAsync<PrometheusApiOptions> = async (app, options) => {
  const { backend, clock, remoteWrite, otlp, corsOrigin, registry, rules } = options;
  const isEnabled = options.isRulesApiEnabled ?? false;
  registerBodyParsers(app);
  countRequests(app, registry);
  if (options.isAgent === true) refuseServerRoutes(app);
  const refuseTheRest = refuseOtherMethods(app, plainRefusal);
  app.setNotFoundHandler((_request, reply) => plainError(reply, 404, '404 page not found'));
  app.setErrorHandler(plainErrorHandler);
  registerManagementRoutes(app, backend, options);
  options.registerPages?.(app);
  registerFederateRoute(app, backend.remote);
  await app.register(
    async (api) => {
      api.setErrorHandler((error, _request, reply) => sendError(reply, asApiError(error)));
      registerRemoteWriteRoute(api, backend.remote, remoteWrite);
      registerRemoteReadRoute(api, backend.remote);
      await registerTransferRoute(api, options);
      await api.register(async (readable) => {
        registerCors(readable, corsOrigin);
        if (options.teams?.isEnabled) readable.addHook('onRequest', redirectMimirtool);
        registerQueryRoutes(readable, backend, clock);
        registerStatusRoutes(readable, backend);
        options.registerRoutes?.(readable);
        registerAdminRoutes(readable, backend, options);
        registerBucketRoutes(readable, backend, options);
        registerNotificationRoutes(readable, backend);
      });
    },
    { prefix: '/api/v1' },
  );
  registerOtlpRoute(app, backend.remote, otlp);
  // Clients of Mimir and Cortex read under this prefix.
  await app.register(
    async (api) => {
      api.setErrorHandler((error, _request, reply) => sendError(reply, asApiError(error)));
      registerRemoteReadRoute(api, backend.remote);
      registerCors(api, corsOrigin);
      registerQueryRoutes(api, backend, clock);
      // Grafana offers its rule editor if it finds this, as a string.
      registerStatusRoutes(api, backend, isEnabled ? { features: { ruler_config_api: 'true' } } : {});
    },
    { prefix: '/prometheus/api/v1' },
  );
  if (rules !== undefined)
    for (const prefix of rulerPrefixes)
      await app.register(rulerRoutes, {
        backend: rules,
        running: (filter, signal) => backend.rules(filter, signal),
        isEnabled,
        clock,
        prefix,
      });
  if (options.teams !== undefined) await app.register(teamRoutes, options.teams);
  refuseTheRest();
};

/** A request that fastify itself refuses, such as a body that is too large, is a client error. */
function asApiError(error: unknown): unknown {
  return statusOf(error) === 500 ? error : new ApiError('bad_data', errorText(error), { cause: error });
}
